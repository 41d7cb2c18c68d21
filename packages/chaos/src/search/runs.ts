// One chaos run of a search, and what its result is worth. Pure.
import { hasUncheckedWorkload } from "../expectations/verdict.ts";
import { safetyOf } from "../expectations/workloads.ts";
import { describeOutcome } from "../report/search-text.ts";
import type { Alarm } from "../run/trial.ts";
import type { Plan } from "../scenario/plan.ts";
import type { ChaosResult, Expectation } from "../schema/result.ts";

export interface RunRequest {
  /** Of the runs with one key, all but the last are void. */
  readonly key: string;
  readonly role: "trial" | "candidate" | "replay";
  /** The index of the trial that the run is, or follows up. */
  readonly trial: number;
  /** The round of shrinking; 0 for a trial. */
  readonly round: number;
  /** Lower ranks start first. */
  readonly rank: number;
  /** As far as it is played. */
  readonly plan: Plan;
  /** What the run is to violate. A trial has none until its alarm. */
  readonly expectation?: Expectation;
  /** The run goes on after an alarm, so that its result can become the finding. */
  readonly isDecisive: boolean;
  /** The run starts however late it is. */
  readonly isOwed?: boolean;
  /** Why the run is repeated alone. */
  readonly repeated?: string;
}

export interface Run extends RunRequest {
  /** Its index among the search's runs. */
  readonly id: number;
  /** Such as `candidate 2`. Absent until the run starts. */
  readonly name?: string;
  readonly alarm?: Alarm;
  /** Why other runs or the machine may have caused the result. */
  readonly doubt?: string | undefined;
  /** The run was cancelled or has to be repeated, so only a violation is taken from its result. */
  readonly isVoid?: boolean;
  readonly result?: ChaosResult;
  readonly endedMs?: number;
}

/** In ascending order of how much a reader needs the run's report. */
const OUTCOMES = ["nothing", "inconclusive", "unchecked", "unconfirmed", "violated"] as const;

export function outcomeOf({ result, alarm, doubt, repeated, role, isVoid }: Run): (typeof OUTCOMES)[number] {
  if (result === undefined) return "nothing";
  if (result.verdict === "violated") return doubt === undefined || repeated !== undefined ? "violated" : "unconfirmed";
  if (alarm?.kind === "certain") return "unconfirmed";
  if (result.verdict !== "error" || role !== "trial" || isVoid) return "nothing";
  return hasUncheckedWorkload(result) ? "unchecked" : "inconclusive";
}

export function violates({ result }: Run, expectation: Expectation | undefined): boolean {
  return result?.expectations.some(({ id, status }) => id === expectation?.id && status === "violated") ?? false;
}

export function deservesReport(run: Run, reported: Run | undefined): boolean {
  const confirms = (it: Run): boolean =>
    it.isDecisive && !it.isVoid && outcomeOf(it) === "violated" && violates(it, it.expectation);
  if (confirms(run)) return reported === undefined || !confirms(reported) || run.round >= reported.round;
  return OUTCOMES.indexOf(outcomeOf(run)) > OUTCOMES.indexOf(reported ? outcomeOf(reported) : "nothing");
}

/** Other runs slow a run down even on a machine that is not starved. That explains an error or a delay, but no wrong data. */
export function doubtBesideOthers(run: Run, result: ChaosResult): string | undefined {
  if (run.alarm?.kind === "certain") return undefined;
  if (result.verdict === "error") return `beside other trials, it ${describeOutcome(result)}`;
  const isOfData = run.plan.workloads.some(
    (it) => it.maxLagMs === undefined && violates({ ...run, result }, safetyOf(it)),
  );
  return result.verdict === "violated" && !isOfData ? "beside other trials, it exceeded a limit" : undefined;
}
