import type { Operation } from "@steppe/checkers";
import { expect, test } from "vitest";
import type { Expectations, ProbeLimits } from "../schema/scenario.ts";
import { isUndecided, judgeProbe, limitsOf, probeResult, selectProbe } from "./probes.ts";
import { judgeWrites } from "./writes.ts";

function attempt(start: number, latencyMs: number, isOk: boolean): Operation {
  return { client: "c", key: "shop", call: {}, start, end: start + latencyMs, outcome: isOk ? "ok" : "failed" };
}

/** One attempt a second: `.` passes, `s` passes slowly, `x` fails. A fault lasts from 1 s to 3 s. */
function judge(trace: string, given: ProbeLimits, isComplete = true) {
  const history = [...trace].map((it, n) => attempt(n * 1_000, it === "s" ? 900 : 0, it !== "x"));
  const faults = [{ text: "crash eu", startMs: 1_000, endMs: 3_000 }];
  return judgeProbe(
    selectProbe({ name: "shop" }, { expect: given }, { history, faults, durationMs: trace.length * 1_000, isComplete }),
  );
}

test.each<[string, ProbeLimits, ...string[]]>([
  ["....", {}, "held: no outage"],
  [".xxxxx.", {}, "held: longest outage 5s"],
  [".xxxxxx.", {}, "violated: longest outage 6s"],
  ["...x", {}, "violated: longest outage 1s"],
  [".", {}, "held: no outage"],
  [".", { maxOutageMs: 500 }, 'unchecked: no attempt during "crash eu": shorten the interval'],
  [".", { minAvailability: 1 }, 'unchecked: no attempt during "crash eu": shorten the interval'],
  [".", { maxRecoveryMs: 9_000 }, 'unchecked: no attempt during "crash eu": shorten the interval'],
  [".", { maxLatencyMs: 100 }, "held: no outage", 'unchecked: no attempt during "crash eu": shorten the interval'],
  ["", {}, "unchecked: not measured"],
  [".xxx", { maxOutageMs: Infinity }],
  [".s.", { maxOutageMs: 0 }, "held: no outage"],
  [".x.", { maxOutageMs: 0 }, "violated: longest outage 1s"],
  [".s.", { maxOutageMs: 500 }, "violated: longest outage 900ms"],
  [".x..", { minAvailability: 0.75 }, "held: 75%"],
  [".x.x", { minAvailability: 0.75 }, "violated: 50%"],
  [".xxx.", { maxRecoveryMs: 1_000 }, "held: slowest recovery 1s"],
  [".xxxx.", { maxRecoveryMs: 1_000 }, "violated: slowest recovery 2s"],
  [".x", { maxRecoveryMs: 9_000 }, "violated: did not recover"],
  [".s.", { maxLatencyMs: 100 }, "held: no outage", "violated: p99 900ms"],
  [`s${".".repeat(99)}`, { maxLatencyMs: 100 }, "held: no outage", "held: p99 0ms"],
  ["xx", { maxLatencyMs: 100, maxOutageMs: Infinity }, "violated: no response"],
])("the probe trace %s is judged against the limits %j", (trace, limits, ...expected) => {
  expect(judge(trace, limits).map(({ status, observed }) => `${status}: ${observed}`)).toEqual(expected);
});

test.each<[ProbeLimits, boolean]>([
  [{ maxOutageMs: 60_000 }, true],
  [{ maxOutageMs: 30_000 }, false],
  [{ maxOutageMs: 30_000, maxRecoveryMs: 30_000 }, true],
  [{ maxRecoveryMs: 29_000 }, false],
  [{ maxOutageMs: Infinity, minAvailability: 0.5 }, false],
])("under %j, an outage of 40 s whose fault ended 30 s ago is waited for: %s", (limits, expected) => {
  const faults = [{ text: "crash eu", startMs: 0, endMs: 10_000 }];
  const recording = { history: [attempt(0, 0, false)], faults, durationMs: 40_000, isComplete: false };
  expect(isUndecided(selectProbe({ name: "shop" }, { expect: limits }, recording))).toBe(expected);
});

test.each<[number, number, string]>([
  [4_000, 1, "unchecked"],
  [4_000, 0.5, "held"],
  [500, 1, "unchecked"],
])(
  "a fault of %d ms between two attempts 10 s apart leaves a minimum availability of %d %s",
  (ms, minAvailability, status) => {
    const faults = [{ text: "freeze eu", startMs: 2_000, undoMs: 2_000 + ms, endMs: 2_000 + ms }];
    const recording = {
      history: [attempt(0, 1, true), attempt(10_000, 1, true)],
      faults,
      durationMs: 10_001,
      isComplete: true,
    };
    const probe = selectProbe({ name: "shop", intervalMs: 10_000, minAvailability }, {}, recording);
    expect(judgeProbe(probe)).toMatchObject([{ status }]);
  },
);

test("a harmless fault that is still active does not excuse a slow recovery from another fault", () => {
  const history = [..."..xxxxxxxxxx."].map((it, n) => attempt(n * 1_000, 0, it !== "x"));
  const faults = [
    { text: "slow us ap", startMs: 0 },
    { text: "crash eu", startMs: 1_500, endMs: 3_000 },
  ];
  const recording = { history, faults, durationMs: 13_000, isComplete: true };
  expect(judgeProbe(selectProbe({ name: "shop", maxRecoveryMs: 2_000 }, {}, recording))).toMatchObject([
    { observed: "slowest recovery 9s", violations: [{ text: 'down for 9s after "crash eu" had ended' }] },
  ]);
});

test("a probe's samples are its own operations in the history, ordered by their start", () => {
  const history = [
    { ...attempt(200, 5, true), result: "10.0.0.1:80 in us" },
    { ...attempt(100, 5, false), key: "other" },
    { ...attempt(400, 5, true), result: null },
    { ...attempt(0, 900, false), error: "timed out" },
  ];
  const probe = selectProbe({ name: "shop" }, {}, { history, faults: [], durationMs: 1_000, isComplete: true });
  expect(probeResult(probe).samples).toEqual([
    { atMs: 0, latencyMs: 900, ok: false, detail: "timed out" },
    { atMs: 200, latencyMs: 5, ok: true, detail: "10.0.0.1:80 in us" },
    { atMs: 400, latencyMs: 5, ok: true },
  ]);
});

test("a violation gives the times of the outage, and whether the outage ended", () => {
  expect(judge(".xx.x", { maxOutageMs: 1_000 })[0]?.violations).toEqual([
    { atMs: 1_000, endMs: 3_000, text: "down for 2s" },
    { atMs: 4_000, endMs: 5_000, text: "down for 1s and still down at the end" },
  ]);
});

test("in a run that was cut short nothing holds, and only an exceeded limit is violated", () => {
  const statuses = (trace: string) =>
    judge(trace, { maxOutageMs: 1_000, minAvailability: 0.9 }, false).map((it) => it.status);
  expect(statuses("..x")).toEqual(["unchecked", "unchecked"]);
  expect(statuses(".xx")).toEqual(["violated", "unchecked"]);
});

test("a probe that is expected to fail has no default limit, and its own limit wins", () => {
  const checks = [{ atMs: 0, probe: "a", passes: false }];
  expect(["a", "b"].map((name) => limitsOf({ name }, { expect: {}, checks }).maxOutageMs)).toEqual([undefined, 5_000]);
  expect(limitsOf({ maxOutageMs: 1 }, { expect: { maxOutageMs: 2 }, checks }).maxOutageMs).toBe(1);
});

test.each<[object | undefined, Expectations, string]>([
  [{}, {}, "held held"],
  [{ lost: 1 }, {}, "violated held"],
  [{ doubled: 1 }, {}, "held violated"],
  [{ lost: 1 }, { maxLostWrites: 1 }, "held held"],
  [{ unchecked: 1 }, {}, "unchecked unchecked"],
  [{ unchecked: 1 }, { maxUncheckedWrites: 0 }, "unchecked unchecked violated"],
  [{ acknowledged: 0 }, {}, "unchecked unchecked"],
  [undefined, {}, "unchecked unchecked"],
])("the write counts %j under the limits %j are judged as: %s", (counts, limits, expected) => {
  const ledger = counts && {
    acknowledged: 9,
    confirmed: 8,
    lost: 0,
    doubled: 0,
    unchecked: 0,
    regions: [],
    findings: [],
    ...counts,
  };
  const results = judgeWrites(limits, { ledger, startedAt: new Date(0).toISOString(), durationMs: 1_000 });
  expect(results.map(({ status }) => status).join(" ")).toBe(expected);
});
