// An operator's command that no simulated operator gives has never met a fault. So a new write method has to be played in
// the simulations of failover and singletons, or be listed here with the reason.
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { METHODS } from "@steppe/api";
import { expect, test } from "vitest";

const SIM = join(import.meta.dirname, "../../packages/sim/src");

/** By reason. `service.*` stands for the service's methods that are not played. */
const UNPLAYED: Record<string, string[]> = {
  "it changes no state": ["jobs.plan", "jobs.validate"],
  "only servers call it, and they do so in every run": ["jobs.takeCopy", "federation.vote"],
  "it overrules the rule that the checks would hold the job to": [
    "jobs.stable",
    "deployments.unblock",
    "deployments.pause",
    "deployments.setAllocHealth",
    "evaluations.delete",
    "services.deregister",
  ],
  "a job that moves between regions cannot be dispatched": ["jobs.dispatch"],
  "its launch has no time of the schedule, which the checks go by": ["jobs.periodicForce"],
  "no plan reads what it changes": [
    "jobs.tag",
    "system.reconcileSummaries",
    "hostVolumes.*",
    "variables.*",
    "keyring.*",
    "acl.*",
    "operator.setSchedulerConfiguration",
    "operator.setAutopilotConfiguration",
  ],
  "it only delays a command that is played": [
    "federation.removeQueuedWrite",
    "federation.takeQueuedWrite",
    "federation.takeVariable",
  ],
  "a fault has its effect: a leader or a node is lost": [
    "operator.transferLeadership",
    "operator.removePeer",
    "nodes.eligibility",
    "nodes.purge",
  ],
  "simulated machines are set up by hand": ["machines.*"],
  "it has the effect of jobs.evaluate": ["nodes.evaluate"],
  "the job stays in the default namespace and node pool": ["namespaces.*", "nodePools.*"],
  "the checks read past allocations and deployments, which it would delete": ["system.garbageCollect"],
};

test("the simulated operators play every write method of the API, or it is listed with the reason", () => {
  const source = ["failover", "singleton"]
    .flatMap((folder) => readdirSync(join(SIM, folder)).map((name) => join(SIM, folder, name)))
    .filter((path) => /(operator|commands)\.ts$/.test(path))
    .map((path) => readFileSync(path, "utf8"))
    .join("\n");
  const isPlayed = (name: string) => new RegExp(`"${name.replace(".", '",\\s*"')}"`).test(source);
  const writes = [...METHODS].flatMap(([name, { kind }]) => (kind === "write" ? name : []));
  const listed = Object.values(UNPLAYED).flat();
  const matches = (pattern: string, name: string) => pattern === name || pattern === name.replace(/\..*/, ".*");
  const unplayed = writes.filter((name) => !isPlayed(name));
  expect(unplayed.filter((name) => !listed.some((pattern) => matches(pattern, name)))).toEqual([]);
  expect(listed.filter((pattern) => !unplayed.some((name) => matches(pattern, name)))).toEqual([]);
});
