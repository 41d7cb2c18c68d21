// What a region does by its time: periodic launches, deadlines, and the memory of request IDs.
import { eventually } from "@steppe/runtime/internal";
import { expect } from "vitest";
import { call, type Json } from "../support/api.ts";
import { mockTaskJob } from "../support/jobs.ts";
import { ok } from "../support/leader.ts";

export const HOUR_MS = 3_600_000;
export const YEAR_MS = 365 * 24 * HOUR_MS;
export const LOCK_MS = 10_000;
/** The region's time may lag by as much as a server's start, or a stalled machine, has cost it. */
const LAG_MS = 60_000;

export async function registerJobs(http: string): Promise<void> {
  const Periodic = { Enabled: true, SpecType: "cron", Spec: "*/2 * * * * * *" };
  const batch = { type: "batch", config: { run_for: "1ms" } };
  await ok("PUT", `${http}/v1/jobs`, { Job: mockTaskJob("cron", { ...batch, count: 0, job: { Periodic } }) });
  await ok("PUT", `${http}/v1/jobs`, { Job: mockTaskJob("task", { ...batch, job: { ParameterizedJob: {} } }) });
}

/** Resolves with the child's ID. */
export function dispatch(http: string, key: string): Promise<string> {
  return eventually(async () => {
    const { status, body } = await call(
      "PUT",
      `${http}/v1/job/task/dispatch`,
      {},
      { headers: { "Idempotency-Key": key } },
    );
    expect(status).toBe(200);
    return body.DispatchedJobID;
  });
}

export async function lock(http: string, path: string): Promise<void> {
  await ok("PUT", `${http}/v1/var/${path}?lock-acquire`, { Items: { a: "b" }, Lock: { TTL: `${LOCK_MS}ms` } });
}

export function untilUnlocked(http: string, path: string): Promise<void> {
  return eventually(async () => expect((await ok<Json>("GET", `${http}/v1/var/${path}`)).Lock).toBeFalsy());
}

/** The launched times, in Unix milliseconds. */
export async function launches(http: string): Promise<number[]> {
  const children = await ok<Json[]>("GET", `${http}/v1/jobs?prefix=cron/`);
  return children.map(({ ID }) => Number(ID.split("-").at(-1)) * 1000);
}

/** Waits for the launch of a time that is still to come, on a clock that is `offsetMs` ahead. */
export async function untilLaunch(http: string, offsetMs = 0): Promise<void> {
  const fromMs = Date.now() + offsetMs;
  const isNew = (ms: number) => ms > fromMs && ms <= Date.now() + offsetMs;
  await eventually(async () => expect((await launches(http)).filter(isNew)).not.toEqual([]));
}

/** The time that the API gives as `text` lies `aheadMs` after some moment since `sinceMs`. */
export function expectTime(text: string, sinceMs: number, aheadMs: number): void {
  expect(Date.parse(text) - aheadMs).toBeGreaterThan(sinceMs - LAG_MS);
  expect(Date.parse(text) - aheadMs).toBeLessThan(Date.now() + LAG_MS);
}
