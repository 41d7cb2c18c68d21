// Turns each job's plan into a failover decision for the log: which regions the local region runs instances for, and
// how many. Only changed decisions are written, with their history.
import { failoverPolicyOf, sameMessage } from "@steppe/model";
import { JobFailover, type RestoreCounts, type ScaledRegion } from "@steppe/proto";
import { type JobKey, type JobView, mayScale, renamed, type StateView } from "@steppe/state";
import type { Plan } from "../plan/plan.ts";
import { declaredCounts } from "../regional-jobs/counts.ts";
import { isReverted, rolloutInForce } from "../regional-jobs/differences.ts";
import { isRegistration } from "../regional-jobs/registrations.ts";
import { type FederationView, hasPurged } from "../view/view.ts";
import { historyOf } from "./history.ts";
import { countsBeforeMove } from "./undone-move.ts";

export function changedDecisions(
  state: StateView,
  view: FederationView,
  plans: ReadonlyMap<JobKey, Pick<Plan, "counts">>,
): JobFailover[] {
  return [...plans].flatMap(([key, { counts }]) => {
    const entry = state.jobs.byKey.get(key);
    if (entry === undefined) return [];
    const { job } = entry;
    const none = JobFailover.create({ Namespace: job.Namespace, JobID: job.ID });
    const recorded = state.failovers.get(key) ?? none;
    if (failoverPolicyOf(job) === undefined && counts.Extra.length === 0) return recorded === none ? [] : none;
    // `Scaled` has other regions' counts where they differ from the job's. A stopped job keeps them for its next start.
    const decision = {
      ...none,
      ...counts,
      Scaled: job.Stop ? recorded.Scaled : scaledRegions(state, entry, view, recorded),
    };
    if (sameMessage("JobFailover", { ...recorded, History: [] }, decision)) return [];
    // Update the old decision's history first: a failover that was stored before log version 12 has no history
    // record yet, and the new decision may end it.
    return { ...decision, History: historyOf({ ...decision, History: historyOf(recorded, view) }, view) };
  });
}

/**
 * Commands that restore the local region's task group counts after another region has rolled back a registration that
 * moved instances between regions. If the local deployment is in progress, the counts are restored after it; until
 * then, the job's failover plan keeps the instances running.
 */
export function restorations(state: StateView, plans: ReadonlyMap<JobKey, Plan>): Omit<RestoreCounts, "Term">[] {
  return [...plans].flatMap(([key, { restored }]) => {
    const entry = state.jobs.byKey.get(key);
    if (restored.size === 0 || entry === undefined || !mayScale(state, entry)) return [];
    const { Namespace, ID: JobID, JobModifyIndex } = entry.job;
    return { Namespace, JobID, JobModifyIndex, Counts: [...restored].map(([Name, Count]) => ({ Name, Count })) };
  });
}

/**
 * The jobs without failover that keep extra instances in the local region: a registration has lowered the local count
 * and raised other regions' counts, and those regions do not run the added instances yet.
 */
export function jobsWithMovedCounts({ failovers, jobs }: StateView): JobKey[] {
  const entries = [...failovers.keys()].flatMap((key) => jobs.byKey.get(key) ?? []);
  return entries.flatMap(({ key, job }) => (failoverPolicyOf(job) === undefined ? key : []));
}

/** The regions whose reported counts differ from the counts that the job declares for them. */
function scaledRegions(state: StateView, entry: JobView, view: FederationView, recorded: JobFailover): ScaledRegion[] {
  const { key, job, rollout: Rollout } = entry;
  const inForce = rolloutInForce(state, entry);
  const beforeMove = countsBeforeMove(state, view, entry);
  const removed = recorded.Scaled.filter(({ Region }) => !view.peers.has(Region));
  const known = [...view.peers].flatMap(([Region, peer]) => {
    const declared = declaredCounts(state, entry, Region);
    const report = peer.job(key)?.report;
    const isOlder = report !== undefined && report.Rollout < Rollout;
    const ifDiffering = (reported: ScaledRegion["Counts"]) => {
      // A group missing from the other region's report counts as 0, unless that region has yet to receive the newest
      // registration, or was lost before it received it.
      const isOwed = isOlder && (peer.report === undefined || !isReverted(entry));
      const lacking = job.TaskGroups.filter(({ Name }) => !isOwed && !reported.some((it) => it.Name === Name));
      const Counts = [...reported, ...lacking.map(({ Name }) => ({ Name, Count: 0 }))];
      const isAsDeclared = declared.size === 0 || Counts.every(({ Name, Count }) => declared.get(Name) === Count);
      const Stopped = report?.Stopped ?? true;
      return isAsDeclared ? [] : { Region, Rollout, Counts, Stopped };
    };
    // A region's report includes a job without failover only if the local region asked for that job's progress.
    const isAsked = failoverPolicyOf(job) !== undefined || peer.progress(key) !== undefined;
    if (isAsked && hasPurged(peer, key, inForce)) return ifDiffering([]);
    // `Rollout` numbers the job's registrations and global stops. A stopped job whose number is not that of a
    // registration was stopped globally, which keeps the counts for the next start.
    const isStop = report?.Stopped && report.Rollout !== Rollout && !isRegistration(state, key, report.Rollout);
    // The local region never sends out a registration that it has reverted. So another region that lacks that
    // registration is not behind, and its reported counts hold.
    const isBehind = isOlder && !isReverted(entry) && !beforeMove.get(Region)?.size;
    // Without a usable report, keep the counts recorded earlier, unless the region has since lost data and reports an
    // older registration. `ownCounts` decides whether they still apply.
    if (report === undefined || isStop || isBehind)
      return recorded.Scaled.filter((it) => it.Region === Region && it.Rollout <= (report?.Rollout ?? Infinity));
    // If a registration that moved instances between regions was rolled back, use the counts from before it: the other
    // region will restore them too, once it learns of the rollback.
    const restored = report.Changed || report.Rollout > Rollout ? undefined : beforeMove.get(Region);
    return ifDiffering(
      report.Groups.map((group) => {
        const Name = renamed(group.Name, report.Groups, job.TaskGroups);
        return { Name, Count: restored?.get(Name) ?? group.Own };
      }),
    );
  });
  return [...removed, ...known];
}
