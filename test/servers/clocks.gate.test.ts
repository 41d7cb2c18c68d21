// Promise 1 and the region's timers hold under any wall clocks. Catches: a time that one server's clock can move.
import { readFileSync } from "node:fs";
import { Cluster, type ClusterProcess } from "@steppe/cluster";
import { eventually } from "@steppe/runtime/internal";
import { expect, test } from "vitest";
import { call, type Json } from "../support/api.ts";
import { mockTaskJob } from "../support/jobs.ts";
import { ok } from "../support/leader.ts";
import { WrongClock } from "../support/wrong-clock.ts";
import {
  dispatch,
  expectTime,
  HOUR_MS,
  LOCK_MS,
  launches,
  lock,
  registerJobs,
  untilLaunch,
  untilUnlocked,
  YEAR_MS,
} from "./clocks.ts";

/** Whether the server leads, its clock's error, and how that is reported. */
const CASES = [
  [false, 3 * HOUR_MS, "3h0m0s ahead of"],
  [true, YEAR_MS, "8760h0m0s ahead of"],
  [true, -3 * HOUR_MS, "3h0m0s behind"],
  [false, -YEAR_MS, "8760h0m0s behind"],
] as const;
/** The deployment waits for a person, so its deadline stays. */
const Update = { HealthCheck: "manual", HealthyDeadline: HOUR_MS * 1e6, ProgressDeadline: 2 * HOUR_MS * 1e6 };

test("one wrong clock is named and changes nothing, and a region recovers from three", async () => {
  using stack = new DisposableStack();
  const clocks = new Map([1, 2, 3].map((n) => [`us/server-${n}`, stack.use(new WrongClock())]));
  const env = ({ id }: { id: string }) => clocks.get(id)?.env ?? {};
  await using cluster = await Cluster.start({ regions: ["us"], servers: 3, workers: 0, clients: 1, env });
  const { servers } = cluster.region("us");
  const { http } = servers[0] as ClusterProcess;
  const health = async (it: ClusterProcess) => (await call("GET", `${it.http}/v1/agent/health`)).body.server.message;
  const untilHealth = (pattern: RegExp) =>
    eventually(async () => {
      for (const server of servers) expect(await health(server)).toMatch(pattern);
    });
  const find = (leads: boolean) =>
    eventually(async () => {
      const stats = await Promise.all(servers.map((it) => ok<Json>("GET", `${it.http}/v1/agent/self`)));
      return servers[stats.findIndex((it) => it.stats.nomad.leader === String(leads))] ?? expect.unreachable();
    });
  const progressDeadline = (job: string) =>
    eventually(async () => {
      const { Status, TaskGroups } = await ok<Json>("GET", `${http}/v1/job/${job}/deployment`);
      const [{ RequireProgressBy, PlacedAllocs }] = Object.values(TaskGroups) as [Json];
      expect([Status, PlacedAllocs > 0]).toEqual(["running", true]);
      return RequireProgressBy;
    });
  const startMs = Date.now() - 2000;
  await registerJobs(http);
  const child = await dispatch(http, "once");
  const sinceMs = Date.now();
  const expiries: Promise<number>[] = [];

  for (const [n, [leads, offsetMs, words]] of CASES.entries()) {
    const wrong = await find(leads);
    const sentence = `${wrong.id.slice("us/".length)}.us is ${words} the region's time`;
    clocks.get(wrong.id)?.set(offsetMs);
    await untilHealth(new RegExp(sentence));
    const { Gauges } = await ok<Json>("GET", `${wrong.http}/v1/metrics`);
    const { Value } = Gauges.find(({ Name }: Json) => Name === "steppe.clock.skew_seconds");
    expect(Value * 1000).toBeCloseTo(offsetMs, -4);

    const lockedMs = performance.now();
    await lock(wrong.http, `lock-${n}`);
    expiries.push(untilUnlocked(http, `lock-${n}`).then(() => performance.now() - lockedMs));
    await ok("PUT", `${wrong.http}/v1/jobs`, { Job: mockTaskJob(`web-${n}`, { count: 2, group: { Update } }) });
    expect(await dispatch(wrong.http, "once")).toBe(child);
    await untilLaunch(http);
    expectTime(await progressDeadline(`web-${n}`), sinceMs, 2 * HOUR_MS);

    clocks.get(wrong.id)?.set(0);
    await untilHealth(/^(?!.*clock)/);
    expect(readFileSync(wrong.logFile, "utf8").split(sentence)).toHaveLength(2);
  }
  // A second launch of a time would take the next, odd second.
  expect((await launches(http)).filter((ms) => ms % 2000 !== 0 || ms < startMs || ms > Date.now())).toEqual([]);

  // No other node can take the allocations, so the drain lasts until its deadline.
  const [{ ID: node }] = await ok<[Json]>("GET", `${http}/v1/nodes`);
  await ok("PUT", `${http}/v1/node/${node}/drain`, { DrainSpec: { Deadline: HOUR_MS * 1e6 } });
  for (const offsetMs of [YEAR_MS, 0]) {
    for (const clock of clocks.values()) clock.set(offsetMs);
    await untilLaunch(http, offsetMs);
    expect(await dispatch(http, "once")).toBe(child);
    expectTime(await progressDeadline("web-0"), sinceMs, offsetMs + 2 * HOUR_MS);
    const { DrainStrategy } = await ok<Json>("GET", `${http}/v1/node/${node}`);
    expectTime(DrainStrategy.ForceDeadline, sinceMs, offsetMs + HOUR_MS);
  }
  for (const ms of await Promise.all(expiries)) expect(ms).toBeGreaterThan(LOCK_MS - 1000);
});
