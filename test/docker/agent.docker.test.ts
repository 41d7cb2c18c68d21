// Containers of a real agent: the job that this project started from, how soon they run, and what a killed agent leaves.
import { execFileSync } from "node:child_process";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { SEED_JOB } from "@steppe/model/internal";
import { afterAll, afterEach, beforeAll, beforeEach, expect, test } from "vitest";
import { call, eventually, type Json, watchUntil } from "../kit/api.ts";
import { mockTaskJob } from "../kit/jobs.ts";
import { percentile } from "../kit/samples.ts";
import { type Agent, startAgent } from "../kit/steppe.ts";
import { findEngine } from "./engine.ts";
import { importSmallImage } from "./small-image.ts";

const IMAGE = "steppe-test/agent:1";
/** As the seed document names them; with a tag, so that no registry is asked. */
const SEED_IMAGES = ["hashicorp/binstore:1", "hashicorp/storagelocker:1"];
/** The first process of a container hears SIGTERM only by a trap. */
const SLEEP = ["sh", "-c", "trap exit TERM; sleep 100000 & wait"];

const docker = (...args: readonly string[]) => execFileSync("docker", args, { encoding: "utf8" }).trim();
/** An allocation is said to run when one of its tasks does. */
const runs = ({ ClientStatus, TaskStates }: Json) =>
  ClientStatus === "running" && Object.values<Json>(TaskStates).every(({ State }) => State === "running");
const allRunning = (count: number) => (list: Json[]) => list.length === count && list.every(runs);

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
  const jobs: Json[] = (await call("GET", `${agent.http}/v1/jobs`)).body;
  for (const { ID } of jobs) await call("DELETE", `${agent.http}/v1/job/${ID}?purge=true`);
  await eventually("the containers are gone", 60_000, async () => expect(containers()).toEqual([]));
  await agent.process.stop(30_000);
  rmSync(folder, { recursive: true });
});

function argumentsOf(): readonly string[] {
  return ["-dev", "-dc", "us2", "-data-dir", join(folder, "data"), "-config", join(folder, "agent.hcl")];
}

/** IDs of what runs of this test's agents. */
const containers = () => docker("ps", "-q", "--filter", "label=steppe.node_id").split("\n").filter(Boolean).sort();
const startsOf = (ids: readonly string[]) => docker("inspect", "-f", "{{.State.StartedAt}}", ...ids).split("\n");

function sleeping(id: string, count: number): object {
  const [command, ...args] = SLEEP;
  return mockTaskJob(id, { driver: "docker", count, config: { image: IMAGE, command, args } });
}

test("the seed document's job, its constraints set to this machine's own values: both drivers' tasks run", async () => {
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
  const { body } = await watchUntil(`${url}/allocations`, allRunning(group.Count), 60_000);
  for (const { TaskStates } of body) expect(Object.keys(TaskStates).sort()).toEqual(["binstore", "storagelocker"]);
  expect(containers()).toHaveLength(2 * group.Count);
});

test("a container with a whole core runs on the one that its allocation has, and is told which", async () => {
  const job: Json = sleeping("pinned", 1);
  job.TaskGroups[0].Tasks[0].Resources = { Cores: 1, MemoryMB: 20 };
  await call("PUT", `${agent.http}/v1/jobs`, { Job: job });
  const { body } = await watchUntil(`${agent.http}/v1/job/pinned/allocations`, allRunning(1), 30_000);
  const { AllocatedResources } = (await call("GET", `${agent.http}/v1/allocation/${body[0].ID}`)).body;
  const [core] = AllocatedResources.Tasks.task.Cpu.ReservedCores;
  const look = "grep Cpus_allowed_list /proc/self/status; echo $NOMAD_CPU_CORES";
  expect(docker("exec", ...containers(), "sh", "-c", look)).toBe(`Cpus_allowed_list:\t${core}\n${core}`);
});

test("a registered container starts and is removed, ten times; prints its start time beside `docker run`'s", {
  tags: ["slow"],
}, async () => {
  const laterBy = { engine: [] as number[], steppe: [] as number[] };
  for (let n = 0; n < 10; n += 1) {
    const runAt = Date.now();
    const id = docker("run", "-d", IMAGE, ...SLEEP);
    laterBy.engine.push(startOf(id) - runAt);
    docker("rm", "-f", id);
    const registeredAt = Date.now();
    await call("PUT", `${agent.http}/v1/jobs`, { Job: sleeping(`soon-${n}`, 1) });
    await watchUntil(`${agent.http}/v1/job/soon-${n}/allocations`, allRunning(1), 30_000);
    laterBy.steppe.push(startOf(...containers()) - registeredAt);
    await call("DELETE", `${agent.http}/v1/job/soon-${n}?purge=true`);
    await eventually("the container is gone", 30_000, async () => expect(containers()).toEqual([]));
  }
  const [engine, steppe] = [percentile(laterBy.engine, 0.5), percentile(laterBy.steppe, 0.5)];
  console.log(
    `from the command to the container's start: docker run ${engine} ms, steppe ${steppe} ms (medians of 10)`,
  );
});

const startOf = (...ids: readonly string[]) => Date.parse(startsOf(ids)[0] ?? "");

test("50 containers of an agent that is killed (-9) run on, and the next one has them all", {
  tags: ["slow"],
}, async () => {
  await call("PUT", `${agent.http}/v1/jobs`, { Job: sleeping("many", 50) });
  const { body } = await watchUntil(`${agent.http}/v1/job/many/allocations`, allRunning(50), 300_000);
  const before = containers();
  const starts = startsOf(before);
  expect(before).toHaveLength(50);
  await agent.process.kill();
  const began = performance.now();
  agent = await startAgent(...argumentsOf());
  // Only an agent that has a task at hand knows what it takes.
  const known = async ({ ID }: Json) =>
    expect((await call("GET", `${agent.http}/v1/client/allocation/${ID}/stats`)).status).toBe(200);
  await eventually("all are back", 60_000, () => Promise.all(body.map(known)));
  const took = Math.round(performance.now() - began);
  console.log(`50 containers: back ${took} ms after the agent's start`);
  expect([containers(), startsOf(before)]).toEqual([before, starts]);
  const after = (await call("GET", `${agent.http}/v1/job/many/allocations`)).body;
  expect(after.map((it: Json) => [it.ID, it.ClientStatus]).sort()).toEqual(
    body.map((it: Json) => [it.ID, "running"]).sort(),
  );
});
