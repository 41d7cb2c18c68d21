// Applies `decideFailover` to all jobs, and finds the decisions that differ from the recorded ones.
import type { NodeLiveness } from "@steppe/control";
import { failoverPolicyOf, regionsOf, sameMessage } from "@steppe/model";
import { JobFailover, type ScaledRegion } from "@steppe/proto";
import {
  DRAIN_ID_LOG_VERSION,
  FAILOVER_HISTORY_LOG_VERSION,
  type JobKey,
  type JobView,
  type StateView,
} from "@steppe/state";
import { declaredCounts, ownCounts } from "../regional-jobs/counts.ts";
import { isReverted } from "../regional-jobs/differences.ts";
import { jobReportOf } from "../view/job-report.ts";
import { ObservedJobs } from "../view/observed-jobs.ts";
import { failoverJobs } from "../view/report.ts";
import type { FederationView } from "../view/view.ts";
import type { Decision } from "./covers.ts";
import { type decideFailover, NO_DECISION } from "./decide.ts";
import { historyOf } from "./history.ts";

/** Lives for one term. */
export class FailoverDecisions {
  readonly #state: StateView;
  readonly #nodes: NodeLiveness;
  readonly #decide: typeof decideFailover;
  /** This region is timed like any other. */
  readonly #here: ObservedJobs = new ObservedJobs();
  #lagging: Map<JobKey, Decision["lagging"]> = new Map();

  constructor(state: StateView, nodes: NodeLiveness, decide: typeof decideFailover) {
    this.#state = state;
    this.#nodes = nodes;
    this.#decide = decide;
  }

  changes(view: FederationView, nowMs: number): JobFailover[] {
    const state = this.#state;
    const jobs = failoverJobs(state).filter(({ job }) => !job.Stop);
    const observation = { now: view.now, nodes: this.#nodes };
    const reports = jobs.map((entry) => jobReportOf(state, entry, observation));
    this.#here.observe(reports, false, nowMs);
    const laggingBefore = this.#lagging;
    this.#lagging = new Map();
    // With the jobs that have a decision and no longer ask for failover.
    const decided = [...state.failovers.keys()].flatMap((key) => state.jobs.byKey.get(key) ?? []);
    return [...new Set([...jobs, ...decided])].flatMap((entry) => {
      const { job, key } = entry;
      const none = JobFailover.create({ Namespace: job.Namespace, JobID: job.ID });
      const recorded = state.failovers.get(key) ?? none;
      const [policy, here] = [failoverPolicyOf(job), this.#here.get(key)];
      if (policy === undefined) return none;
      // First for the recorded decision: a cover from before this log version has no record yet, and may end now.
      const withHistory = (decision: JobFailover) =>
        state.logVersion < FAILOVER_HISTORY_LOG_VERSION
          ? decision
          : { ...decision, History: historyOf({ ...decision, History: historyOf(recorded, view) }, view) };
      // A stopped job keeps the other regions' counts for its next start.
      if (here === undefined)
        return recorded.Covers.length + recorded.Extra.length === 0
          ? []
          : withHistory({ ...none, Scaled: recorded.Scaled });
      const { Covers, Extra, lagging } = this.#decide(view, {
        job,
        policy,
        here: here.report,
        shortfallHere: here.shortfall,
        counts: new Map(regionsOf(job).map((name) => [name, ownCounts(state, entry, name)])),
        before: { ...recorded, lagging: laggingBefore.get(key) ?? NO_DECISION.lagging },
      });
      this.#lagging.set(key, lagging);
      const decision = { ...none, Covers, Extra, Scaled: scaledRegions(state, entry, view, recorded) };
      if (state.logVersion < DRAIN_ID_LOG_VERSION) decision.Covers = Covers.map((it) => ({ ...it, Drain: 0 }));
      return sameMessage("JobFailover", { ...recorded, History: [] }, decision) ? [] : withHistory(decision);
    });
  }
}

/** The regions that report other counts than the job gives them. */
function scaledRegions(state: StateView, entry: JobView, view: FederationView, recorded: JobFailover): ScaledRegion[] {
  const { key, rollout: Rollout } = entry;
  // A region that lacks a reverted registration will not get it from here, and keeps the counts that it has.
  const isWithdrawn = isReverted(entry);
  return regionsOf(entry.job).flatMap((Region) => {
    const report = view.peers.get(Region)?.job(key)?.report;
    // `ownCounts` knows whether an earlier report still holds. A later stop is a global one, which keeps the counts.
    if (
      report === undefined ||
      (report.Rollout < Rollout && !isWithdrawn) ||
      (report.Stopped && report.Rollout > Rollout)
    )
      return recorded.Scaled.filter((it) => it.Region === Region);
    const declared = declaredCounts(state, entry, Region);
    const Counts = report.Groups.map(({ Name, Own }) => ({ Name, Count: Own }));
    return Counts.every(({ Name, Count }) => declared.get(Name) === Count) ? [] : { Region, Rollout, Counts };
  });
}
