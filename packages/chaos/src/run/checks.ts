// Expectations about one moment of a run.
import { setTimeout as sleep } from "node:timers/promises";
import { seconds } from "@steppe/checkers";
import { formatDuration } from "@steppe/cluster";
import { messageOf } from "../errors.ts";
import type { ExpectationResult } from "../schema/result.ts";
import type { Check } from "../schema/scenario.ts";
import { countRunning, type LiveAllocations } from "../target/observe.ts";
import type { ChaosTarget } from "../target/target.ts";
import { type AttemptResult, attemptWithin, callFunction } from "../workloads/attempt.ts";
import type { Prober } from "../workloads/prober.ts";
import type { RunContext } from "./context.ts";

const POLL_MS = 200;
const FUNCTION_TIMEOUT_MS = 60_000;

interface Observers {
  readonly probers: readonly Prober[];
  readonly live: LiveAllocations;
}

export function describeCheck(check: Check): string {
  const { atMs, withinMs, name = claimOf(check) } = check;
  return `at ${formatDuration(atMs)}${withinMs === undefined ? "" : `, within ${formatDuration(withinMs)}`}: ${name}`;
}

export async function runCheck(context: RunContext, check: Check, observers: Observers): Promise<ExpectationResult> {
  const { now, signal } = context;
  const [name, atMs] = [describeCheck(check), now()];
  for (;;) {
    const { ok, detail: observed = "passed" } = await attempt(context, check, observers);
    signal.throwIfAborted();
    if (ok) {
      const waited = check.live ? `, after ${seconds(now() - atMs)}` : "";
      return { name, status: "held", observed: observed + waited, heldAtMs: now(), violations: [] };
    }
    if (now() - atMs >= (check.withinMs ?? 0)) {
      return { name, status: "violated", observed, violations: [{ atMs, endMs: now(), text: observed }] };
    }
    await sleep(POLL_MS, undefined, { signal });
  }
}

function claimOf({ probe, passes = true, running, minRunning, job, region, live, run }: Check): string {
  if (run !== undefined) return "the function passes";
  if (probe !== undefined) return `${probe} ${passes ? "passes" : "fails"}`;
  const noun = (running ?? minRunning) === 1 ? "allocation" : "allocations";
  return `${running ?? `at least ${minRunning}`} ${live ? "live" : "running"} ${noun}${job ? ` of ${job}` : ""}${region ? ` in ${region}` : ""}`;
}

async function attempt(context: RunContext, check: Check, { probers, live }: Observers): Promise<AttemptResult> {
  const { run, passes = true, withinMs = FUNCTION_TIMEOUT_MS } = check;
  if (run !== undefined) return await attemptWithin(withinMs, context.signal, (signal) => callFunction(run, signal));
  const prober = probers.find(({ probe }) => probe.name === check.probe);
  if (prober === undefined) {
    const regions = check.region === undefined ? context.regions : [check.region];
    return await (check.live ? countLive(live, regions, check) : countListed(context.target, regions, check));
  }
  const { ok, detail } = await prober.attempt();
  return { ok: ok === passes, detail: ok ? "passed" : `failed: ${detail}` };
}

async function countLive(live: LiveAllocations, regions: readonly string[], check: Check): Promise<AttemptResult> {
  try {
    const counts = await Promise.all(regions.map((name) => live.count(name, check.job)));
    const total = counts.reduce((sum, it) => sum + it);
    return { ok: isMet(check, total), detail: regions.map((name, n) => `${counts[n]} in ${name}`).join(", ") };
  } catch (error) {
    return { ok: false, detail: messageOf(error) };
  }
}

async function countListed(target: ChaosTarget, regions: readonly string[], check: Check): Promise<AttemptResult> {
  const counts = await Promise.all(regions.map((name) => countRunning(target, name, check.job)));
  const known = counts.filter((it) => it !== "unknown");
  const unresponsive = `${regions.filter((_, index) => counts[index] === "unknown").join(", ")} did not respond`;
  if (known.length === 0) return { ok: false, detail: unresponsive };
  const total = known.reduce((sum, it) => sum + it);
  const detail = `${total} running${known.length < counts.length ? `; ${unresponsive}` : ""}`;
  return { ok: isMet(check, total), detail };
}

function isMet({ running, minRunning = 0 }: Check, total: number): boolean {
  return running === undefined ? total >= minRunning : total === running;
}
