import { pause } from "@steppe/concurrency";
import { SteppeError } from "@steppe/model";
import { Allocation, type AllocationGetRequest, QueryMeta } from "@steppe/proto";
import { expect, test } from "vitest";
import { jobOf } from "../../testing/fixtures.ts";
import { createStepClock } from "../../testing/step-clock.ts";
import { awaitRemoteEnd } from "./previous.ts";

/** Whether the wait is over just before `ms`, and at `ms`. If `error` is given, every read fails with it. */
async function isOverAround(
  ms: number,
  error?: Error,
  fields: Partial<Allocation> = {},
  mayRun = false,
): Promise<boolean[]> {
  const [clock, { signal }] = [createStepClock(), new AbortController()];
  const Job = jobOf([{ KillTimeout: 20e9, ShutdownDelay: 2e9 }], {}, { Name: "g", ShutdownDelay: 3e9 });
  const get = async ({ Query }: AllocationGetRequest) => {
    if (error !== undefined) throw error;
    if (Query?.MinQueryIndex) await pause(clock, Query.MaxQueryTime / 1e6, signal);
    const running = Allocation.create({ Job, TaskGroup: "g", ClientStatus: "running", ...fields });
    return { Meta: QueryMeta.create({ Index: 1 }), Allocation: running };
  };
  let isOver = false;
  void awaitRemoteEnd({ id: "a", token: "", mayRun }, { get }, clock, signal).then(() => {
    isOver = true;
  });
  await clock.advance(ms - 1);
  const before = isOver;
  await clock.advance(1);
  return [before, isOver];
}

test("a predecessor whose node reports nothing is waited for until it should have stopped", async () => {
  expect(await isOverAround(40_000)).toEqual([false, true]);
});

test("a predecessor that is itself waiting is waited for without a limit", async () => {
  expect(await isOverAround(600_000, undefined, { ClientStatus: "pending" })).toEqual([false, false]);
});

test("a predecessor that may be running is waited for as long as no server answers", async () => {
  expect(await isOverAround(60_000, new SteppeError("no-leader", "no leader"), {}, true)).toEqual([false, false]);
});

test("servers that do not answer are tried for 15 s, and a denial is final", async () => {
  expect(await isOverAround(15_000, new SteppeError("no-leader", "no leader"))).toEqual([false, true]);
  expect(await isOverAround(1, new SteppeError("permission-denied", "denied"))).toEqual([true, true]);
});
