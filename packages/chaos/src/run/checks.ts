// Expectations about one moment of a run.
import { setTimeout as sleep } from "node:timers/promises";
import { seconds } from "@steppe/checkers";
import { formatDuration } from "@steppe/cluster";
import { messageOf } from "@steppe/model/text";
import { type Expectation, type ExpectationResult, expectationOf } from "../schema/result.ts";
import type { Check } from "../schema/scenario.ts";
import { countRunning } from "../target/observe.ts";
import { type AttemptResult, attemptWithin, callFunction } from "../workloads/attempt.ts";
import { COMMAND_TIMEOUT_MS, runCommand } from "../workloads/command.ts";
import type { RunContext } from "./context.ts";

const POLL_MS = 200;

/** A check needs no name, so its ID is its time and its number among `all` checks at that time. */
export function describeCheck(check: Check, all: readonly Check[]): Expectation {
  const number = all.filter(({ atMs }) => atMs === check.atMs).indexOf(check) + 1;
  return expectationOf(
    "check",
    [check.atMs === Infinity ? "end" : `${check.atMs / 1000}s`, `${number}`],
    nameOf(check),
  );
}

function nameOf(check: Check): string {
  const { atMs, withinMs, name = claimOf(check) } = check;
  return `at ${atMs === Infinity ? "the end" : formatDuration(atMs)}${withinMs === undefined ? "" : `, within ${formatDuration(withinMs)}`}: ${name}`;
}

export async function runCheck(context: RunContext, check: Check): Promise<ExpectationResult> {
  const { now, signal } = context;
  const [expectation, atMs] = [describeCheck(check, context.plan.checks), now()];
  for (;;) {
    const { ok, detail: observed = "passed" } = await attempt(context, check);
    signal.throwIfAborted();
    if (ok) {
      const waited =
        (check.running ?? check.minRunning) !== undefined && check.live !== false
          ? `, after ${seconds(now() - atMs)}`
          : "";
      return { ...expectation, status: "held", observed: observed + waited, heldAtMs: now(), violations: [] };
    }
    if (now() - atMs >= (check.withinMs ?? 0)) {
      return { ...expectation, status: "violated", observed, violations: [{ atMs, endMs: now(), text: observed }] };
    }
    await sleep(POLL_MS, undefined, { signal });
  }
}

function claimOf({ probe, passes = true, running, minRunning, job, region, live, command, run }: Check): string {
  if (run !== undefined) return "the function passes";
  if ((probe ?? command) !== undefined) return `${probe ?? command} ${passes ? "passes" : "fails"}`;
  const noun = (running ?? minRunning) === 1 ? "allocation" : "allocations";
  return `${running ?? `at least ${minRunning}`} ${live ? "live" : "running"} ${noun}${job ? ` of ${job}` : ""}${region ? ` in ${region}` : ""}`;
}

async function attempt(context: RunContext, check: Check): Promise<AttemptResult> {
  const { run, command, passes = true, withinMs = COMMAND_TIMEOUT_MS, timeoutMs = COMMAND_TIMEOUT_MS } = check;
  if (run !== undefined) return await attemptWithin(withinMs, context.signal, (signal) => callFunction(run, signal));
  const prober = context.probers.find(({ probe }) => probe.name === check.probe);
  const attempted =
    command === undefined
      ? await prober?.attempt()
      : await attemptWithin(timeoutMs, context.signal, (signal) => runCommand(context, command, check, signal));
  if (attempted === undefined) return await count(context, check).catch((it) => ({ ok: false, detail: messageOf(it) }));
  const { ok, detail = "", isPermanent } = attempted;
  // A mistyped command must not satisfy a check that expects a failure.
  if (command !== undefined && isPermanent) throw new Error(`could not check "${nameOf(check)}": ${detail}`);
  return { ok: ok === passes, detail: ok ? "passed" : `failed: ${detail}` };
}

async function count({ target, inventory, regions: all }: RunContext, check: Check): Promise<AttemptResult> {
  const { job, region, running, minRunning = 0, live } = check;
  const regions = region === undefined ? all : [region];
  const counts = await Promise.all(
    regions.map((it) => (live === false ? countRunning(target, it, job) : inventory.count(it, job, live === true))),
  );
  const known = counts.filter((it) => it !== "unknown");
  const unresponsive = `${regions.filter((_, n) => counts[n] === "unknown").join(", ")} did not respond`;
  if (known.length === 0) return { ok: false, detail: unresponsive };
  const total = known.reduce((sum, it) => sum + it);
  const ok = running === undefined ? total >= minRunning : total === running;
  if (live !== false) return { ok, detail: regions.map((name, n) => `${counts[n]} in ${name}`).join(", ") };
  return { ok, detail: `${total} running${known.length < counts.length ? `; ${unresponsive}` : ""}` };
}
