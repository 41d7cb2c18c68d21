// Quick updates, and a node agent that is paused or killed. `agent-restarts.release.test.ts` has all phases.
// Catches: two versions at once, a lost sticky disk, a stop or a restart that the returning agent has forgotten.
import { until } from "@steppe/runtime/internal";
import { describe, expect, test } from "vitest";
import { PHASES, testPhases } from "./agent-restarts.ts";
import { caughtUp, expectHandover, ScriptedJob, updateQuickly, useCluster } from "./scripted-job.ts";

const cluster = useCluster({ clients: 2, acl: true });

test.each([
  ["one node", [1, 1, 1]],
  ["two nodes", [1, 2, 1, 1, 2]],
])("quick updates on %s run one version at a time, and keep the disk", async (_, nodes) => {
  const job = new ScriptedJob(cluster(), `chain-${nodes.join("")}`);
  const last = await updateQuickly(job, nodes);
  await Promise.all([...new Set(nodes)].map((node) => caughtUp(cluster(), node)));
  await expectHandover(job, last);
});

test.each([
  ["paused", "pause", "resume"],
  ["down", "kill", "restart"],
] as const)("a task that crashes while its agent is %s does not become healthy", async (state, stop, start) => {
  const minHealthyMs = 4000;
  const job = new ScriptedJob(cluster(), `crash-while-${state}`);
  await job.run({ group: { Update: { MinHealthyTime: minHealthyMs * 1e6 } } });
  await job.newest({ ClientStatus: "running" });
  await cluster()[stop]("us/client-1");
  const stoppedMs = Date.now();
  await job.exit("main", 1);
  await until("min_healthy_time has passed", async () => Date.now() > stoppedMs + minHealthyMs);
  await cluster()[start]("us/client-1");
  const { DeploymentStatus } = await job.newest({ ClientStatus: "failed" });
  // On a slow machine, the task is healthy before the agent stops.
  expect(DeploymentStatus.Healthy).toBe(Date.parse(DeploymentStatus.Timestamp) <= stoppedMs);
});

describe("a killed node agent returns without servers", () => {
  const phases = PHASES.filter(({ isInGate }) => isInGate);
  testPhases(phases, cluster, false);
});
