// `job restart` keeps a service up. test/nomad-parity has the cases in which Nomad's command promises the same.
import { afterAll, beforeAll, expect, test } from "vitest";
import { call, type Json, watchUntil } from "../support/api.ts";
import { fewestRunning } from "../support/fewest-running.ts";
import { mockTaskJob } from "../support/jobs.ts";
import { type Agent, startAgent, startSteppe } from "../support/steppe.ts";

let agent: Agent;

beforeAll(async () => {
  agent = await startAgent("-dev");
});
afterAll(() => agent.process.stop());

/** Three allocations that are slow to start, and count as running before their main task does. */
async function runService(id: string): Promise<Json[]> {
  const config = { run_for: "1h", start_block_for: "300ms" };
  const Job: Json = mockTaskJob(id, { count: 3, config, group: { Update: { MaxParallel: 0 } } });
  const { Tasks } = Job.TaskGroups[0];
  Tasks.push({ ...Tasks[0], Name: "proxy", Config: { run_for: "1h" }, Lifecycle: { Hook: "prestart", Sidecar: true } });
  await call("PUT", `${agent.http}/v1/jobs`, { Job });
  return await untilRunning(id, 3);
}

async function untilRunning(id: string, count: number): Promise<Json[]> {
  const runs = (it: Json) => it.DesiredStatus === "run" && it.TaskStates?.task.State === "running";
  const url = `${agent.http}/v1/job/${id}/allocations`;
  return (await watchUntil<Json[]>(url, (all) => all.filter(runs).length === count)).body;
}

async function restart(...args: readonly string[]): Promise<{ code: number | null; output: string }> {
  const command = await startSteppe(["job", "restart", "-address", agent.http, "-yes", ...args]);
  await command.ended;
  return { code: command.child.exitCode, output: command.lines.map(({ msg }) => msg).join("\n") };
}

test.concurrent.each([
  ["in-place", [], 2],
  ["one-task", ["-task", "task"], 2],
  ["rescheduled", ["-reschedule"], 2],
  ["two-at-a-time", ["-reschedule", "-batch-size", "2"], 1],
])("%s: a batch waits until the one before runs again", async (id, flags, fewest) => {
  await runService(id);
  expect(await restart(...flags, id)).toMatchObject({ code: 0 });
  const allocations = await untilRunning(id, 3);
  expect(fewestRunning(allocations, "task")).toBeGreaterThanOrEqual(fewest);
  const starts = allocations.flatMap((it) => it.TaskStates.task.Events).filter(({ Type }) => Type === "Started");
  expect(starts).toHaveLength(6);
});

test("a replacement that finds no node ends the restart, even with -yes", async () => {
  const [{ NodeID }] = await runService("no-room");
  await call("PUT", `${agent.http}/v1/node/${NodeID}/eligibility`, { Eligibility: "ineligible" });
  const { code, output } = await restart("-reschedule", "no-room");
  expect(output).toMatch(
    /no replacement was placed for allocation.*failed to place.*2 of 3 allocations were not restarted/s,
  );
  expect(code).toBe(1);
  await untilRunning("no-room", 2);
});
