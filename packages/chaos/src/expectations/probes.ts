// Expectations against observations, as pure functions.
import { formatDuration, VALUE_TYPES } from "@steppe/cluster";
import type { Plan } from "../scenario/plan.ts";
import type {
  ExpectationResult,
  FaultRecord,
  Outage,
  ProbeResult,
  ProbeSample,
  Violation,
  WriteSummary,
} from "../schema/result.ts";
import type { Expectations, Probe, ProbeLimits } from "../schema/scenario.ts";
import { availabilityOf, findOutages, lengthOf, outsideFaults, type Span, seconds } from "./outages.ts";

type Finding = Omit<ExpectationResult, "status">;

/** A test that states no limit must still be able to fail. */
const MAX_OUTAGE_MS = 5_000;
/** A shorter step may fall between two attempts at the default intervals. */
const NOTICEABLE_MS = 1_000;

export function limitsOf(probe: Probe, { expect, checks }: Pick<Plan, "expect" | "checks">): ProbeLimits {
  const limits: ProbeLimits = { ...expect, ...probe };
  const isJudged =
    (limits.maxOutageMs ?? limits.minAvailability ?? limits.maxRecoveryMs) !== undefined ||
    checks.some((check) => check.probe === probe.name && check.passes === false);
  return isJudged ? limits : { ...limits, maxOutageMs: MAX_OUTAGE_MS };
}

export function measureProbe(
  name: string,
  samples: readonly ProbeSample[],
  limits: ProbeLimits,
  endMs: number,
): ProbeResult {
  // A limit of 0 forbids failures; it does not ask for answers in no time.
  const outages = findOutages(samples, endMs, limits.maxOutageMs || Infinity);
  return { name, samples, outages, availability: availabilityOf(outages, endMs) };
}

/** Whether the probe is in an outage that may yet end within one of its limits. */
export function isUndecided(
  { outages }: ProbeResult,
  { maxOutageMs = Infinity, maxRecoveryMs }: ProbeLimits,
  faults: readonly FaultRecord[],
): boolean {
  const outage = outages.at(-1);
  if (!outage?.isOpen) return false;
  if (maxOutageMs !== Infinity && lengthOf(outage) <= maxOutageMs) return true;
  const lastChangeMs = Math.max(outage.startMs, ...faults.map(({ startMs, endMs }) => endMs ?? startMs));
  return maxRecoveryMs !== undefined && outage.endMs - lastChangeMs <= maxRecoveryMs;
}

/** In a run that was cut short nothing has held, and only a limit that was already exceeded is violated. */
export function judgeProbe(
  probe: ProbeResult,
  { maxOutageMs = Infinity, minAvailability, maxLatencyMs, maxRecoveryMs }: ProbeLimits,
  { faults, isComplete }: { readonly faults: readonly FaultRecord[]; readonly isComplete: boolean },
): ExpectationResult[] {
  const unended = probe.outages.filter(({ isOpen }) => isOpen && isComplete);
  const ofWholeRun = (finding: Finding): Finding => (isComplete ? finding : { ...finding, violations: [] });
  const findings: Finding[] = [];
  if (maxOutageMs !== Infinity) findings.push(judgeOutages(probe.outages, unended, maxOutageMs));
  if (maxRecoveryMs !== undefined) findings.push(judgeRecovery(probe.outages, unended, faults, maxRecoveryMs));
  if (minAvailability !== undefined) findings.push(ofWholeRun(judgeAvailability(probe, minAvailability)));
  if (maxLatencyMs !== undefined) findings.push(ofWholeRun(judgeLatency(probe.samples, maxLatencyMs)));
  const harmlessMs = maxOutageMs === Infinity ? MAX_OUTAGE_MS : Math.max(maxOutageMs, NOTICEABLE_MS);
  const unseen = faults.find((fault) => isUnseen(fault, probe.samples, harmlessMs));
  return findings.map(({ name: limit, observed, violations }) => {
    const name = `${probe.name}: ${limit}`;
    if (probe.samples.length === 0) return unchecked(name, "not measured");
    if (violations.length > 0) return { name, status: "violated", observed, violations };
    if (unseen !== undefined) return unchecked(name, `no attempt during "${unseen.text}": shorten the interval`);
    return isComplete
      ? { name, status: "held", observed, violations }
      : unchecked(name, `${observed} until the run stopped`);
  });
}

export function judgeWrites(
  ledger: WriteSummary | undefined,
  { maxLostWrites = 0, maxDoubledWrites = 0, maxUncheckedWrites = Infinity }: Expectations,
  { startedAt, durationMs }: { readonly startedAt: string; readonly durationMs: number },
): ExpectationResult[] {
  const limits = [
    ["lost", maxLostWrites],
    ["doubled", maxDoubledWrites],
    ["unchecked", maxUncheckedWrites],
  ] as const;
  const onTimeline = (time: string): number =>
    Math.min(Math.max(Date.parse(time) - Date.parse(startedAt), 0), durationMs);
  return limits
    .filter(([, limit]) => limit !== Infinity)
    .map(([kind, limit]): ExpectationResult => {
      const name = `${limit === 0 ? "no" : `at most ${limit}`} ${kind} writes`;
      if (ledger === undefined) return unchecked(name, "acknowledged writes were not checked");
      if (ledger.acknowledged === 0 && ledger[kind] === 0) return unchecked(name, "no write was acknowledged");
      const unknown = kind === "unchecked" ? 0 : ledger.unchecked;
      const observed = `${ledger[kind]} ${kind} of ${ledger.acknowledged} acknowledged${unknown > 0 ? `, ${unknown} unchecked` : ""}`;
      if (ledger[kind] + unknown <= limit) return { name, status: "held", observed, violations: [] };
      if (ledger[kind] <= limit) return unchecked(name, observed);
      const found = ledger.findings
        .filter((it) => it.kind === kind)
        .map(({ time, text }) => ({ atMs: onTimeline(time), text }));
      const violations = found.length > 0 ? found : [{ atMs: durationMs, text: `${ledger[kind]} ${kind}` }];
      return { name, status: "violated", observed, violations };
    });
}

export function unchecked(name: string, observed: string): ExpectationResult {
  return { name, status: "unchecked", observed, violations: [] };
}

function isUnseen({ startMs, endMs }: FaultRecord, samples: readonly ProbeSample[], harmlessMs: number): boolean {
  if (endMs === undefined || endMs - startMs <= harmlessMs) return false;
  return !samples.some(({ atMs, latencyMs }) => atMs < endMs && atMs + latencyMs >= startMs);
}

/** An outage that never ended is not known to be within any limit. */
function judgeOutages(outages: readonly Outage[], unended: readonly Outage[], limitMs: number): Finding {
  return {
    name: limitMs === 0 ? "no outage" : `no outage longer than ${formatDuration(limitMs)}`,
    observed: outages.length === 0 ? "no outage" : `longest outage ${longest(outages)}`,
    violations: outages.filter((it) => lengthOf(it) > limitMs || unended.includes(it)).map(outageViolation),
  };
}

function judgeRecovery(
  outages: readonly Outage[],
  unended: readonly Outage[],
  faults: readonly FaultRecord[],
  limitMs: number,
): Finding {
  const spans = outages.filter((it) => !unended.includes(it)).flatMap((it) => outsideFaults(it, faults));
  const slow = spans
    .filter((it) => lengthOf(it) > limitMs)
    .map((it) => ({
      atMs: it.startMs,
      endMs: it.endMs,
      text: `down for ${seconds(lengthOf(it))} with no fault active`,
    }));
  const observed = outages.length === 0 ? "no outage" : `slowest recovery ${longest(spans)}`;
  return {
    name: `recovers within ${formatDuration(limitMs)}`,
    observed: outages.at(-1)?.isOpen ? "did not recover" : observed,
    violations: [...slow, ...unended.map(outageViolation)],
  };
}

function judgeAvailability({ availability, outages }: ProbeResult, least: number): Finding {
  const percent = VALUE_TYPES.share.format;
  return {
    name: `availability of at least ${percent(least)}`,
    observed: percent(Math.floor(availability * 10_000) / 10_000),
    violations: availability < least ? outages.map(outageViolation) : [],
  };
}

/** Quick failures are left out, because they would improve the figure. */
function judgeLatency(samples: readonly ProbeSample[], limitMs: number): Finding {
  const slow = samples.filter(({ latencyMs }) => latencyMs > limitMs);
  const latencies = samples.filter(({ ok, latencyMs }) => ok || latencyMs > limitMs).map(({ latencyMs }) => latencyMs);
  const p99 = latencies.sort((a, b) => a - b)[Math.ceil(latencies.length * 0.99) - 1];
  const name = `p99 latency of at most ${formatDuration(limitMs)}`;
  if (p99 === undefined) return { name, observed: "no response", violations: [{ atMs: 0, text: "no attempt passed" }] };
  const text = `${slow.length} of ${latencies.length} attempts took longer`;
  const violations = p99 > limitMs ? [{ atMs: slow[0]?.atMs ?? 0, endMs: slow.at(-1)?.atMs, text }] : [];
  return { name, observed: `p99 ${seconds(p99)}`, violations };
}

function outageViolation(outage: Outage): Violation {
  const { startMs, endMs, isOpen, detail } = outage;
  const text = `down for ${seconds(lengthOf(outage))}${isOpen ? " and still down at the end" : ""}`;
  return { atMs: startMs, endMs, text: detail === undefined ? text : `${text}: ${detail}` };
}

function longest(spans: readonly Span[]): string {
  return seconds(spans.reduce((most, it) => Math.max(most, lengthOf(it)), 0));
}
