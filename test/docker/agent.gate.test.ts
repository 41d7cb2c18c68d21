// Containers of a real agent.
import { join } from "node:path";
import { afterAll, afterEach, expect, test } from "vitest";
import { call, type Json, watchUntil } from "../support/api.ts";
import { HostFolder } from "../support/host-folder.ts";
import { mockTaskJob } from "../support/jobs.ts";
import { expectToSurviveKill, startDevAgent } from "./dev-agent.ts";
import { allRunning, containers, docker, IMAGE, purgeJobs, sleeping } from "./sleepers.ts";

const agent = await startDevAgent();
afterEach(() => purgeJobs(agent.http));
afterAll(() => agent.close());

test("a container with a reserved core is pinned to that core, and gets NOMAD_CPU_CORES", async () => {
  const job: Json = sleeping("pinned", 1);
  job.TaskGroups[0].Tasks[0].Resources = { Cores: 1, MemoryMB: 20 };
  await call("PUT", `${agent.http}/v1/jobs`, { Job: job });
  const { body } = await watchUntil(`${agent.http}/v1/job/pinned/allocations`, allRunning(1));
  const { AllocatedResources } = (await call("GET", `${agent.http}/v1/allocation/${body[0].ID}`)).body;
  const [core] = AllocatedResources.Tasks.task.Cpu.ReservedCores;
  const look = "grep Cpus_allowed_list /proc/self/status; echo $NOMAD_CPU_CORES";
  expect(docker("exec", ...containers(), "sh", "-c", look)).toBe(`Cpus_allowed_list:\t${core}\n${core}`);
});

test("the agent does not follow a symlink that a container puts in its allocation's directory", async () => {
  const host = new HostFolder(join(agent.folder, "host"));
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

test("3 containers survive kill -9 of their agent, and the restarted agent reattaches them", () =>
  expectToSurviveKill(agent, 3));
