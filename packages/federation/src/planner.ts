// Reads multiregion jobs from this region's state, and makes each job's plan: its counts, versions and next rollout
// step in this region. Lives for one leader term.

import { failoverPolicyOf, regionsOf, singletonPolicyOf } from "@steppe/model";
import type { NodeLiveness } from "@steppe/server";
import { isSingleton, type JobKey, type JobView, provedVersions, spansRegions, startVersionOf } from "@steppe/state";
import type { LeaderContext } from "./context.ts";
import { countsToRestore } from "./failover/undone-move.ts";
import type { Plan, planJob } from "./plan/plan.ts";
import type { NamedRegion, WholeJob } from "./plan/whole-job.ts";
import { type Counts, ownCounts, standbyWeightOf } from "./regional-jobs/counts.ts";
import { revertedRollouts, rolloutInForce } from "./regional-jobs/differences.ts";
import { jobsInForce } from "./regional-jobs/registrations.ts";
import type { Rollouts } from "./rollouts/rollouts.ts";
import type { SingletonLeader } from "./singleton/leader.ts";
import { jobReportOf } from "./view/job-report.ts";
import { type ObservedJob, ObservedJobs } from "./view/observed-jobs.ts";
import type { FederationView } from "./view/view.ts";

export interface PlannerContext extends LeaderContext {
  readonly nodes: NodeLiveness;
  readonly planJob: typeof planJob;
}

const NOTHING_DECIDED = { Covers: [], Extra: [] };

export class Planner {
  readonly #context: PlannerContext;
  readonly #rollouts: Rollouts;
  readonly #singletons: SingletonLeader;
  /**
   * Tracks how long this region's jobs have been healthy or unhealthy, as the leader also does for the jobs in other
   * regions' reports.
   */
  readonly #here: ObservedJobs;

  constructor(context: PlannerContext, rollouts: Rollouts, singletons: SingletonLeader) {
    this.#context = context;
    this.#here = new ObservedJobs(context.timers.of(`jobs of ${context.region}`));
    this.#rollouts = rollouts;
    this.#singletons = singletons;
  }

  /** Plans every job that has failover, is a singleton, is being rolled out, or runs instances for other regions. */
  plans(view: FederationView): Map<JobKey, Plan> {
    const { state, nodes, clock, planJob } = this.#context;
    const moves = ({ job }: JobView) => failoverPolicyOf(job) !== undefined || isSingleton(state, job);
    const others = [...this.#rollouts.jobs(), ...state.failovers.keys()].flatMap(
      (key) => state.jobs.byKey.get(key) ?? [],
    );
    const entries = [...new Set([...[...state.jobs.multiregion].filter(moves), ...others])];
    const observation = { now: view.now, nodes };
    this.#here.observe(
      entries.map((it) => jobReportOf(state, it, observation)),
      false,
      clock.monotonicMs(),
    );
    return new Map(entries.map((entry) => [entry.key, planJob(view, this.#wholeJob(view, entry))]));
  }

  #wholeJob(view: FederationView, entry: JobView): WholeJob {
    const { state } = this.#context;
    const { job, key } = entry;
    const restored = countsToRestore(state, view, entry);
    const versions = job.TaskGroups.flatMap((group) => {
      const version = startVersionOf(state, entry, group)?.version;
      return version ? [[group.Name, { version: version.Version, isEarlier: version !== job }] as const] : [];
    });
    const policy = isSingleton(state, job) ? singletonPolicyOf(job) : undefined;
    const here = this.#here.get(key) as ObservedJob;
    return {
      key,
      regions: this.#regionsOf(entry, restored),
      submitTime: job.SubmitTime,
      here,
      inForce: rolloutInForce(state, entry),
      isProved: provedVersions(entry).includes(job),
      versions: new Map(versions),
      needsProof: spansRegions(state, job),
      restored,
      reverted: revertedRollouts(state, entry),
      failover: failoverPolicyOf(job),
      decided: state.failovers.get(key) ?? NOTHING_DECIDED,
      rollout: this.#rollouts.of(view, entry),
      singleton: policy && this.#singletons.of(entry, policy, here.report),
    };
  }

  #regionsOf(entry: JobView, restored: Counts): NamedRegion[] {
    const { state, membershipOf } = this.#context;
    const versions = jobsInForce(state, entry);
    return [...new Set(versions.flatMap(regionsOf))].map((name) => ({
      name,
      membership: membershipOf(name),
      own: new Map([...ownCounts(state, entry, name), ...(name === entry.job.Region ? restored : [])]),
      weight: standbyWeightOf(versions.find((it) => regionsOf(it).includes(name)) ?? entry.job, name),
    }));
  }
}
