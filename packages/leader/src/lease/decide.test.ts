import { Lease } from "@steppe/proto";
import { describe, expect, test } from "vitest";
import {
  claimAtMs,
  decideHolder,
  type SeenLease,
  safeUntilMs,
  see,
  seeAtStart,
  stretchedTtlMs,
  timingOf,
} from "./decide.ts";

const timing = timingOf(3_000);
const S = 1e9;
const lease = (fields: Partial<Lease>) => Lease.create({ Term: 4, Holder: "a", Index: 7, ...fields });

describe("lease, seen by others", () => {
  test.each([
    ["never claimed", undefined, 100 * S, { term: 0, holder: "", index: 0, free: true, runsOutMs: 500 }],
    [
      "just renewed",
      lease({ Expires: 103 * S }),
      100 * S,
      { term: 4, holder: "a", index: 7, free: false, runsOutMs: 3_500 },
    ],
    ["released", lease({ Expires: 100 * S }), 100 * S, { term: 4, holder: "a", index: 7, free: true, runsOutMs: 500 }],
    [
      "expired in log time",
      lease({ Expires: 90 * S }),
      100 * S,
      { term: 4, holder: "a", index: 7, free: true, runsOutMs: 500 },
    ],
  ])("%s", (_, given, logTime, expected) => {
    expect(see(given, logTime, 500)).toEqual(expected);
  });

  test.each([
    ["the wait is halved after a long outage", 200 * S, 1_500],
    ["a recently expired lease is waited out", 104 * S, 3_000],
    ["a slow local clock does not extend the wait", 50 * S, 3_000],
  ])("at start, %s", (_, wallNs, runsOutMs) => {
    const view = { lease: lease({ Expires: 103 * S }), index: 7, time: 100 * S };
    expect(seeAtStart(view, "b", wallNs, 0, timing).runsOutMs).toBe(runsOutMs);
  });

  test.each([
    ["another server's lease is waited out if log time may have jumped past it", "b", 8, 160 * S, 3_000],
    ["a lease is waited out in full if log time may have jumped to near its end", "b", 8, 102 * S, 3_000],
    ["a lease that the last entry released is free", "b", 7, 103 * S, 0],
    ["the server's own expired lease is free", "a", 8, 160 * S, 0],
  ])("at start, %s", (_, self, index, time, runsOutMs) => {
    const view = { lease: lease({ Expires: 103 * S }), index, time };
    expect(seeAtStart(view, self, 101 * S, 0, timing).runsOutMs).toBe(runsOutMs);
  });

  test("claim jitter is a tenth of the TTL, and much less for a free lease", () => {
    const seen: SeenLease = { term: 4, holder: "a", index: 7, free: false, runsOutMs: 3_000 };
    expect([claimAtMs(seen, 0, timing), claimAtMs(seen, 1, timing)]).toEqual([3_000, 3_300]);
    expect(claimAtMs({ ...seen, free: true }, 1, timing)).toBe(3_030);
  });
});

describe("the lease holder's next action", () => {
  const held = { term: 4, endMs: safeUntilMs(1_000, timing.ttlMs), renewing: false, renewAtMs: 2_000 };
  const seen: SeenLease = { term: 4, holder: "me", index: 7, free: false, runsOutMs: 4_000 };
  test.each([
    ["waits while the lease is fresh", 1_500, held, seen, { kind: "wait", ms: 500 }],
    ["renews after a third of the TTL", 2_000, held, seen, { kind: "renew" }],
    ["waits for a renewal in flight", 2_000, { ...held, renewing: true }, seen, { kind: "wait", ms: 1_700 }],
    [
      "resigns if the renewal is too late",
      3_700,
      { ...held, renewing: true },
      seen,
      { kind: "resign", reason: "term 4 was not renewed in time" },
    ],
    [
      "resigns if another server holds a later term",
      1_001,
      held,
      { ...seen, term: 5, holder: "b" },
      { kind: "resign", reason: "term 5 is held by b" },
    ],
    ["waits if its own claim is not applied yet", 1_001, held, { ...seen, term: 3 }, { kind: "wait", ms: 999 }],
  ])("%s", (_, nowMs, holding, seeing, expected) => {
    expect(decideHolder(holding, seeing, nowMs)).toEqual(expected);
  });

  // The worst case: the claim was seen at once, the holder's clock runs slow and the other's fast.
  test.each([0, 0.001, 0.05])("with a clock drift of %d, the holder stops before the next starts", (off) => {
    const endsAtMs = safeUntilMs(0, timing.ttlMs) / (1 - off);
    const beginsAtMs = claimAtMs(see(lease({ Expires: 3 * S }), 0, 0), 0, timing) / (1 + off);
    expect(endsAtMs).toBeLessThan(beginsAtMs);
  });
});

test.each([
  ["a fast log", 20, 3_000, 3_000],
  ["a log that turns slow", 2_000, 3_000, 12_000],
  ["a slow log with less load", 700, 12_000, 11_400],
  ["a log that has recovered", 20, 60_000, 3_000],
  ["a log that hardly moves", 30_000, 3_000, 60_000],
])("the TTL on %s", (_, latencyMs, lastMs, ttlMs) => {
  expect(stretchedTtlMs(timingOf(3_000), latencyMs, lastMs)).toBe(ttlMs);
});
