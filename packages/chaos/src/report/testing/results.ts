// Made-up results for the report's tests.

import type { Operation } from "@steppe/checkers";
import type { WriteCounts } from "@steppe/cluster";
import type { ChaosResult, ProbeResult, WriteSummary } from "../../schema/result.ts";
import { type Details, detailsOf } from "../details.ts";

/** A run of ten seconds that recorded nothing. */
export function resultWith(fields: Partial<ChaosResult> = {}): ChaosResult {
  const lists = { expectations: [], faults: [], probes: [], regions: [], notes: [], logs: [] };
  const run = {
    name: "shop",
    startedAt: "2030-01-01T00:00:00.000Z",
    durationMs: 10_000,
    scenario: 'duration = "10s"\n',
  };
  return { verdict: "passed", ...run, ...lists, ...fields };
}

/** Ten attempts a second, which fail during the outages. */
export function probeWith(periods: readonly [startMs: number, endMs: number][], durationMs = 10_000): ProbeResult {
  const outages = periods.map(([startMs, endMs]) => ({ startMs, endMs, isOpen: endMs === durationMs }));
  const samples = Array.from({ length: durationMs / 100 }, (_, n) => ({
    atMs: n * 100,
    latencyMs: 2 + (n % 7),
    ok: !periods.some(([startMs, endMs]) => startMs <= n * 100 && n * 100 < endMs),
  }));
  return {
    name: "service:shop/",
    samples,
    outages,
    availability: samples.filter(({ ok }) => ok).length / samples.length,
  };
}

export function ledgerWith(fields: Partial<WriteCounts> = {}): WriteSummary {
  const counts = { acknowledged: 9, confirmed: 9, lost: 0, doubled: 0, unchecked: 0, ...fields };
  return { ...counts, regions: [{ region: "eu", ...counts }], findings: [] };
}

/** Has that text wherever a user's text can be. */
export function resultSaying(text: string): ChaosResult {
  const outage = { startMs: 0, endMs: 5000, isOpen: false, detail: text };
  const witness = [{ workload: text, client: text, startMs: 0, endMs: 1, text, fault: text }];
  const client = { name: text, ok: 1, failed: 0, unknown: 0, error: text, startMs: 0, endMs: 1, pauses: [] };
  const expectation = {
    kind: "workload" as const,
    id: text,
    name: text,
    observed: text,
    violations: [
      { atMs: 0, text },
      { atMs: 0, text, witness, cycle: [{ from: text, to: text, type: "rw", text }] },
    ],
  };
  return resultWith({
    name: text,
    verdict: "error",
    error: text,
    scenario: `# ${text}`,
    expectations: (["held", "violated", "unchecked"] as const).map((status) => ({ ...expectation, status })),
    faults: [
      { text, region: text, startMs: 0, error: text },
      {
        text,
        startMs: 0,
        operations: [text],
        damage: [{ machine: text, path: text, effect: "flipped", bytes: 1 }],
        allocations: [{ id: text, name: text, job: text, namespace: text, node: text, tasks: [text] }],
      },
    ],
    probes: [{ ...probeWith([[0, 5000]]), name: text, outages: [outage] }],
    workloads: [{ name: text, model: text, clients: [client] }],
    regions: [{ name: text, samples: [{ atMs: 0, leader: `server ${text}`, allocations: 1 }] }],
    tasks: [{ task: text, name: text, machine: text, changes: [{ kind: "exit", atMs: 1, text }] }],
    containers: [
      { name: `${text}-1`, service: text, region: text, samples: [{ atMs: 0, state: "up" }], restartsAtMs: [1] },
    ],
    ledger: { ...ledgerWith(), findings: [{ kind: "lost", region: text, time: "", text }] },
    notes: [text],
    logs: [{ name: text, path: "logs/a.log" }],
  });
}

/** The details of `resultSaying`. */
export function detailsSaying(text: string): Details {
  const call = { op: "write", value: text, instance: text };
  const write: Operation = { client: text, key: text, call, start: 1, end: 2, outcome: "unknown", error: `: ${text}` };
  return detailsOf(resultSaying(text), {
    histories: [{ name: text, model: "set", operations: [write] }],
    lost: new Map([[text, [{ value: text, write }]]]),
    serviceLogs: [{ source: text, total: 1, lines: [{ atMs: 1, text }] }],
  });
}

/** Ten minutes on five instances, with every latency and outcome throughout. One acknowledged write in five is lost. */
export function busyRun(length: number): [ChaosResult, Details] {
  const durationMs = 600_000;
  const operations = Array.from({ length }, (_, n): Operation<{ op: string; value: string; instance: string }> => {
    const start = (n * durationMs) / length;
    const call = { op: n % 2 === 0 ? "write" : "read", value: `r0a1b2cv${n}`, instance: `10.77.${n % 5}.2:80 in eu` };
    const outcome = n % 11 === 0 ? "unknown" : n % 13 === 0 ? "failed" : "ok";
    const error = outcome === "ok" ? undefined : `request ${n} was ${outcome}`;
    return { client: `eu#${n % 7}`, key: "orders", call, start, end: start + 1.1 ** (n % 97), outcome, error };
  });
  const lost = operations.flatMap((write, n) =>
    n % 10 === 0 && !write.error ? { value: write.call.value, write } : [],
  );
  const lines = Array.from({ length: 100 }, (_, n) => ({ atMs: n * 6_000, text: `line ${n}` }));
  const result = resultWith({ durationMs, workloads: [{ name: "orders", model: "set", clients: [] }] });
  const details = detailsOf(result, {
    histories: [{ name: "orders", model: "set", operations }],
    lost: new Map([["orders", lost]]),
    serviceLogs: Array.from({ length: 10 }, (_, n) => ({ source: `task ${n}`, lines, total: length })),
  });
  return [result, details];
}

/** An hour with 200 faults, and one outage of 100 ms in the middle. */
export function longResult(): ChaosResult {
  const durationMs = 3_600_000;
  const names = ["us", "eu", "ap"];
  const faults = Array.from({ length: 200 }, (_, n) => {
    const [region, startMs] = [names[n % 3], n * 17_500 + 5000];
    return {
      text: `${n % 5 === 0 ? "crash" : "cut"} ${region}`,
      region,
      startMs,
      endMs: startMs + 500 + (n % 11) * 6000,
    };
  });
  const regions = names.map((name) => {
    const changes = faults
      .filter(({ text }) => text === `crash ${name}`)
      .flatMap(({ startMs, endMs }, n) => [
        { atMs: startMs, leader: "unknown", allocations: "unknown" as const },
        { atMs: endMs, leader: "none", allocations: 0 },
        { atMs: endMs + 2000, leader: `${name}/server-${1 + (n % 2)}`, allocations: 2 + (n % 2) },
      ]);
    return { name, samples: [{ atMs: 0, leader: `${name}/server-1`, allocations: 3 }, ...changes] };
  });
  return resultWith({ durationMs, faults, regions, probes: [probeWith([[1_800_000, 1_800_100]], durationMs)] });
}
