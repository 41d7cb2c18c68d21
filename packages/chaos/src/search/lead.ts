// A violation that a search follows up, perhaps before the trial that shows it has ended.
import type { Alarm } from "../run/trial.ts";
import { endingAt, type Plan } from "../scenario/plan.ts";
import { isFaultStep, type PlannedStep, timelineOf } from "../scenario/steps.ts";
import type { ChaosResult } from "../schema/result.ts";

export interface Lead {
  readonly plan: Plan;
  /** The name of the expectation. A smaller scenario that violates another would explain nothing. */
  readonly expectation: string;
  /** The steps to try alone first. */
  readonly suspects: readonly PlannedStep[];
  /** How long the suspects had lasted when the violation began. */
  readonly onsetMs: number;
}

/** A fault can also lose a write that was acknowledged shortly before it. */
const LEAD_MS = 1_000;

/** An alarm follows its cause closely, so the suspects are the latest faults. */
export function leadOfAlarm(plan: Plan, { expectation, positionMs, onsetMs }: Alarm): Lead {
  const last = appliedSteps(plan).findLast((it) => isFaultStep(it) && it.atMs <= positionMs);
  return { plan: endingAt(plan, positionMs), expectation, ...suspectsAt(plan, last, onsetMs) };
}

/** The suspects are the faults under which the first violation began. */
export function leadOfResult(plan: Plan, { expectations, faults }: ChaosResult): Lead {
  const { name = "", violations: [violation] = [] } = expectations.find(({ status }) => status === "violated") ?? {};
  const atMs = violation?.witness?.[0]?.endMs ?? violation?.atMs ?? 0;
  const applied = appliedSteps(plan);
  const last = applied.findLastIndex((it, n) => isFaultStep(it) && (faults[n]?.startMs ?? Infinity) <= atMs + LEAD_MS);
  const onsetMs = atMs - (faults[last]?.startMs ?? 0);
  return { plan, expectation: name, ...suspectsAt(plan, applied[last], onsetMs) };
}

/** A certain violation stands even if its run was not completed. */
export function violates({ verdict, expectations }: ChaosResult, expectation: string, alarm?: Alarm): boolean {
  const isViolated = expectations.some(({ name, status }) => name === expectation && status === "violated");
  return isViolated && (verdict === "violated" || alarm?.kind === "certain");
}

/** In the order of a result's `faults`. */
function appliedSteps({ steps }: Plan): PlannedStep[] {
  return timelineOf(steps).flatMap((it) => (it.kind === "apply" ? it.step : []));
}

/** The faults that began together with `last`, and the steps that are not faults. */
function suspectsAt(
  { steps }: Plan,
  last: PlannedStep | undefined,
  onsetMs: number,
): Pick<Lead, "suspects" | "onsetMs"> {
  const suspects = last === undefined ? [] : steps.filter((it) => it.atMs === last.atMs || !isFaultStep(it));
  // A violation that shows only afterwards, as with a crash, says nothing about how long the fault must be.
  return { suspects, onsetMs: onsetMs < (last?.forMs ?? 0) ? onsetMs : 0 };
}
