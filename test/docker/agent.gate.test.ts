// Containers of a real agent: the job that this project started from, and what a killed agent leaves.
import { mkdtempSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { SEED_JOB } from "@steppe/model/internal";
import { removeTreeSync } from "@steppe/runtime/remove-tree";
import { afterAll, afterEach, beforeAll, beforeEach, expect, test } from "vitest";
import { call, type Json, watchUntil } from "../support/api.ts";
import { HostFolder } from "../support/host-folder.ts";
import { mockTaskJob } from "../support/jobs.ts";
import { type Agent, startAgent } from "../support/steppe.ts";
import { findEngine } from "./engine.ts";
import {
  allRunning,
  containers,
  docker,
  IMAGE,
  purgeJobs,
  reattached,
  runSleepers,
  sleeping,
  startsOf,
} from "./sleepers.ts";
import { importSmallImage } from "./small-image.ts";

/** As the seed document names them; with a tag, so that no registry is asked. */
const SEED_IMAGES = ["hashicorp/binstore:1", "hashicorp/storagelocker:1"];

let folder: string;
let agent: Agent;

beforeAll(() => {
  process.env.DOCKER_HOST = findEngine();
  importSmallImage(IMAGE);
  for (const image of SEED_IMAGES) docker("tag", IMAGE, image);
});
afterAll(() => void docker("rmi", IMAGE, ...SEED_IMAGES));
beforeEach(async () => {
  folder = mkdtempSync(join(tmpdir(), "steppe-docker-agent-"));
  // The seed document's job wants more than a machine of two cores has.
  writeFileSync(join(folder, "agent.hcl"), "client {\n  cpu_total_compute = 10000\n}\n");
  agent = await startAgent(...argumentsOf());
});
afterEach(async () => {
  await purgeJobs(agent.http);
  await agent.process.stop(30_000);
  removeTreeSync(folder);
});

function argumentsOf(): readonly string[] {
  return ["-dev", "-dc", "us2", "-data-dir", join(folder, "data"), "-config", join(folder, "agent.hcl")];
}

test("the seed document's job, its constraints set to this machine's own values: both drivers' tasks run", {
  tags: ["slow"],
}, async () => {
  const [{ ID }] = (await call("GET", `${agent.http}/v1/nodes`)).body;
  const { Attributes } = (await call("GET", `${agent.http}/v1/node/${ID}`)).body;
  const here = (constraints: Json) =>
    (constraints ?? []).map((it: Json) => ({ ...it, RTarget: Attributes[it.LTarget.slice("${attr.".length, -1)] }));
  const job: Json = { ...structuredClone(SEED_JOB), Constraints: here(SEED_JOB.Constraints) };
  const [group] = job.TaskGroups;
  group.Constraints = here(group.Constraints);
  for (const task of group.Tasks) {
    Object.assign(task, { Constraints: here(task.Constraints), Config: { image: `${task.Config.image}:1` } });
  }
  const url = `${agent.http}/v1/job/${job.ID}`;
  expect((await call("PUT", url, { Job: job })).status).toBe(200);
  const { body } = await watchUntil(`${url}/allocations`, allRunning(group.Count));
  for (const { TaskStates } of body) expect(Object.keys(TaskStates).sort()).toEqual(["binstore", "storagelocker"]);
  expect(containers()).toHaveLength(2 * group.Count);
});

test("a container with a whole core runs on the one that its allocation has, and is told which", async () => {
  const job: Json = sleeping("pinned", 1);
  job.TaskGroups[0].Tasks[0].Resources = { Cores: 1, MemoryMB: 20 };
  await call("PUT", `${agent.http}/v1/jobs`, { Job: job });
  const { body } = await watchUntil(`${agent.http}/v1/job/pinned/allocations`, allRunning(1));
  const { AllocatedResources } = (await call("GET", `${agent.http}/v1/allocation/${body[0].ID}`)).body;
  const [core] = AllocatedResources.Tasks.task.Cpu.ReservedCores;
  const look = "grep Cpus_allowed_list /proc/self/status; echo $NOMAD_CPU_CORES";
  expect(docker("exec", ...containers(), "sh", "-c", look)).toBe(`Cpus_allowed_list:\t${core}\n${core}`);
});

test("a container that mounts its allocation's directory cannot lead the agent out of it", async () => {
  const host = new HostFolder(join(folder, "host"));
  const untouched = host.state();
  const script = `echo ran; rm -rf /up/.supervisor; ln -s ${host.path} /up/.supervisor; exit 1`;
  const config = { image: IMAGE, network_mode: "none", command: "sh", args: ["-c", script], volumes: ["..:/up"] };
  const group = { RestartPolicy: { Attempts: 1, Delay: 1e6, Mode: "fail" }, ReschedulePolicy: { Attempts: 0 } };
  await call("PUT", `${agent.http}/v1/jobs`, {
    Job: mockTaskJob("up", { type: "batch", driver: "docker", config, group }),
  });
  const { body } = await watchUntil(`${agent.http}/v1/job/up/allocations`, ([it]) => it?.ClientStatus === "failed");
  const logs = await call("GET", `${agent.http}/v1/client/fs/logs/${body[0].ID}?task=task&type=stdout&plain=true`);
  expect([logs.text, host.state()]).toEqual(["ran\nran\n", untouched]);
});

async function survivesKill(count: number): Promise<void> {
  const allocations = await runSleepers(agent.http, "many", count);
  const before = containers();
  const starts = startsOf(before);
  expect(before).toHaveLength(count);
  await agent.process.kill();
  agent = await startAgent(...argumentsOf());
  await reattached(agent.http, allocations);
  expect([containers(), startsOf(before)]).toEqual([before, starts]);
  const after = (await call("GET", `${agent.http}/v1/job/many/allocations`)).body;
  expect(after.map((it: Json) => [it.ID, it.ClientStatus]).sort()).toEqual(
    allocations.map((it: Json) => [it.ID, "running"]).sort(),
  );
}

test("3 containers run on after kill -9 of their agent, and the next one reattaches them", () => survivesKill(3));
test("50 containers do, too", { tags: ["slow"] }, () => survivesKill(50));
