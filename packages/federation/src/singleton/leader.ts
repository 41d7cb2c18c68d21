// Acquires, keeps and releases the lease of each singleton job during one leader term, in the steps that
// `decideSingleton` chooses. Steps wait for other regions, so they run concurrently with the leader's loop, one at a
// time per job.

import { type Random, SECOND, type SingletonPolicy, singletonPolicyOf, singletonTimingOf } from "@steppe/model";
import { Ballot, type JobReport, UpdateLease } from "@steppe/proto";
import { cronTicks, type NodeLiveness, settled } from "@steppe/server";
import {
  admissionProblem,
  type Changes,
  isSingleton,
  type JobKey,
  type JobView,
  type StateView,
  splitJobKey,
} from "@steppe/state";
import type { LeaderContext } from "../context.ts";
import { allOf, newestBallot, reportsIn } from "../plan/holder.ts";
import type { Plan } from "../plan/plan.ts";
import type { Singleton } from "../plan/whole-job.ts";
import type { SavedTimers } from "../timers.ts";
import { hasNodeToStart, placementFailure } from "../view/job-report.ts";
import type { FederationView } from "../view/view.ts";
import {
  decideSingleton,
  isFounded,
  isFree,
  type SingletonCase,
  type SingletonStep,
  unstartedLaunches,
} from "./decide.ts";
import { dueLaunches } from "./launches.ts";
import { isLost, withPause } from "./report.ts";
import type { Singletons } from "./singletons.ts";

const RETRY_MS = 400;

export interface SingletonContext extends LeaderContext {
  readonly singletons: Singletons;
  readonly nodes: NodeLiveness;
  readonly random: Random;
}

/** `name` has the lease's epoch, so that the next leader resumes the timer only for the same lease. */
interface Timer {
  readonly name: string;
  readonly sinceMs: number;
}

/** The leader's in-memory state for one singleton. Times are monotonic milliseconds. */
interface Memory {
  /** The earliest time for the next step. Infinite while a step is in progress. */
  notBefore: number;
  renewedAt: number;
  free?: Timer | undefined;
  stuck?: Timer | undefined;
  lastFailure?: SingletonCase["lastFailure"];
  /** The last error that was logged, so that repeats are not logged. */
  problem?: string | undefined;
}

/** This region's singleton jobs, plus purged jobs whose lease has not ended yet. */
export function singletonKeys(state: StateView): JobKey[] {
  const jobs = [...state.jobs.multiregion].filter(({ job }) => isSingleton(state, job)).map(({ key }) => key);
  const leases = [...state.singletons].flatMap(([key, { Status }]) => (Status === "ended" ? [] : key));
  return [...new Set([...jobs, ...leases])];
}

export class SingletonLeader {
  readonly #term: number;
  readonly #context: SingletonContext;
  readonly #signal: AbortSignal;
  readonly #wake: () => void;
  readonly #timers: SavedTimers;
  /** What the previous leader had timed, until every region has been polled. */
  #inherited: ReadonlyMap<string, number> | undefined;
  #memories = new Map<JobKey, Memory>();

  constructor(term: number, context: SingletonContext, signal: AbortSignal, wake: () => void) {
    this.#wake = wake;
    this.#term = term;
    this.#context = context;
    this.#signal = signal;
    this.#timers = context.timers.of("singletons");
    this.#inherited = this.#timers.load();
  }

  /** Whether a log entry's changes should wake the leader's loop before its next round. Lease renewals do not. */
  isAffectedBy({ tables, votes, singletons, jobs }: Changes): boolean {
    const { state } = this.#context;
    const isOfSingleton = (key: JobKey) => {
      const job = state.jobs.byKey.get(key)?.job;
      return job !== undefined && isSingleton(state, job);
    };
    return singletons.size > 0 || (votes.size > 0 && tables.has("failover")) || [...jobs].some(isOfSingleton);
  }

  /** Collects what the job's plan needs to choose the lease's holder, such as whether this region can run the job. */
  of(entry: JobView, policy: SingletonPolicy, observed: JobReport): Singleton {
    const { state, nodes, clock, singletons } = this.#context;
    const { job, key } = entry;
    const [memory, nowMs] = [this.#memoryOf(key), clock.monotonicMs()];
    const epoch = state.singletons.get(key)?.Ballot?.Epoch;
    memory.stuck = isStuck(state, entry, observed)
      ? (memory.stuck ?? this.#start(`${key} stuck ${epoch}`, nowMs))
      : undefined;
    const mayReturn = (id: string) =>
      !nodes.isSilent(id) || nodes.heardAgoMs(id) < singletonTimingOf(policy.ttl).signalAfterMs;
    return {
      policy,
      report: singletons.report(key),
      hasNoNode: job.TaskGroups.some((group) => group.Count !== 0 && !hasNodeToStart(state, entry, group, mayReturn)),
      stuckForMs: nowMs - (memory.stuck?.sinceMs ?? nowMs),
    };
  }

  advance(view: FederationView, plans: ReadonlyMap<JobKey, Plan>): void {
    const { state, clock } = this.#context;
    this.#memories = new Map(singletonKeys(state).map((key) => [key, this.#memoryOf(key)]));
    for (const [key, memory] of this.#memories) {
      if (clock.monotonicMs() < memory.notBefore) continue;
      const given = this.#caseOf(key, view, plans.get(key), memory);
      const step = decideSingleton(given);
      if (step.kind === "wait") continue;
      void this.#run(step, given, memory);
    }
    // Whether a lease is free shows only in the other regions' reports.
    if ([...view.peers.values()].some(({ isPolled }) => !isPolled)) return;
    this.#inherited = undefined;
    const nowMs = clock.monotonicMs();
    const running = [...this.#memories.values()].flatMap(({ free, stuck }) => [free ?? [], stuck ?? []].flat());
    this.#timers.save(() => running.map(({ name, sinceMs }) => [name, nowMs - sinceMs]));
  }

  #memoryOf(key: JobKey): Memory {
    const memory = this.#memories.get(key) ?? { notBefore: 0, renewedAt: -Infinity };
    this.#memories.set(key, memory);
    return memory;
  }

  #start(name: string, nowMs: number): Timer {
    return { name, sinceMs: nowMs - (this.#inherited?.get(name) ?? 0) };
  }

  async #run(step: SingletonStep, given: SingletonCase, memory: Memory): Promise<void> {
    const { clock, logger } = this.#context;
    memory.notBefore = Infinity;
    // Stopping leftover allocations does not change the lease, so pause, or the same step would repeat immediately.
    let mustPause = step.kind === "end" && given.isBusy;
    try {
      await this.#take(step, given, memory);
      memory.problem = undefined;
    } catch (error) {
      const problem = (error as Error).message;
      if (!this.#signal.aborted && problem !== memory.problem)
        logger.warn(
          { job: given.here.Key, step: step.kind, problem },
          "a step on a singleton's lease failed; trying again",
        );
      memory.problem = problem;
      mustPause = true;
    }
    memory.notBefore = mustPause ? clock.monotonicMs() + RETRY_MS : 0;
    if (!mustPause && step.kind !== "keep") this.#wake();
  }

  #caseOf(key: JobKey, view: FederationView, plan: Plan | undefined, memory: Memory): SingletonCase {
    const { state, clock, singletons } = this.#context;
    const entry = state.jobs.byKey.get(key);
    const policy = entry && singletonPolicyOf(entry.job);
    const reports = reportsIn(view, singletons.report(key));
    const { Lease: lease } = reports.here;
    const majority = singletons.rules.majorityOf(policy?.voters.length ?? 0);
    const nowMs = clock.monotonicMs();
    // Before it requests a free lease, a region waits one TTL for each region ahead of it in the order of successors.
    // No region requests the lease of a paused job (scaled to 0), so the pause must not count towards that wait.
    const isOpen = isFree({ ...reports, policy, majority }) && !plan?.holder?.isPaused;
    const start = () => this.#start(`${key} free ${newestBallot(allOf(reports))?.Epoch}`, nowMs);
    memory.free = isOpen ? (memory.free ?? start()) : undefined;
    return {
      ...reports,
      policy,
      plan: plan?.holder,
      majority,
      freeForMs: nowMs - (memory.free?.sinceMs ?? nowMs),
      hasLapsed: lease?.Ballot !== undefined && singletons.voter.hasLapsed(lease.Ballot),
      hasLostAllocation: lease?.Allocations.some(({ ID }) => isLost(state.allocations.get(ID))) ?? false,
      isBusy: entry !== undefined && isBusy(state, entry),
      lastFailure: memory.lastFailure,
    };
  }

  async #take(step: SingletonStep, given: SingletonCase, memory: Memory): Promise<void> {
    const { Key, Lease: lease } = given.here;
    const ballot = lease?.Ballot ?? Ballot.create({ Key });
    const { quorum } = this.#context.singletons;
    switch (step.kind) {
      case "acquire":
        return await this.#acquire(given, step.reason, memory);
      case "keep":
        return await this.#keep(given, ballot, memory);
      case "stop":
        return await this.#write({ ...ballot, Successor: step.successor }, "stopping", step.reason, {
          Short: step.isStuck,
        });
      case "release": {
        const { isGranted, problems } = await quorum.release(withPause(this.#context.state, ballot));
        if (!isGranted && !given.hasLapsed) throw new Error(problems.join("; "));
        return await this.#write(ballot, "ended", lease?.Reason ?? "");
      }
      case "end":
        return await this.#write(ballot, "ended", step.reason);
    }
  }

  async #acquire(given: SingletonCase, reason: string, memory: Memory): Promise<void> {
    const { region: Holder, clock, random, singletons } = this.#context;
    const { policy, here } = given;
    if (policy === undefined) return;
    const reports = allOf(given);
    const last = newestBallot(reports);
    // Each lease needs a higher epoch than the last. The wall clock keeps epochs increasing even after voters lose
    // their data, and across job IDs.
    const Epoch = Math.max((last?.Epoch ?? 0) + 1, Math.floor(clock.wallNs() / SECOND));
    const LongestTTL = Math.max(policy.ttl, ...reports.map(({ Vote }) => Vote?.Ballot?.LongestTTL ?? 0));
    const terms = { Voters: [...policy.voters], TTL: policy.ttl, LongestTTL };
    const ballot = Ballot.create({ ...terms, Key: here.Key, ID: random.id(), Epoch, Holder });
    const { isGranted, votes, problems } = await singletons.quorum.acquire(ballot, isFounded(policy, reports));
    if (!isGranted) {
      memory.lastFailure = { ballot, reason };
      // Release the votes that the failed request for the lease did get, or they would block the next attempt for a
      // whole TTL.
      await singletons.quorum.release({ ...ballot, Successor: Holder });
      throw new Error(problems.join("; "));
    }
    const highest = (field: "Reserved" | "Accounted") => Math.max(...votes.map(({ Ballot }) => Ballot?.[field] ?? 0));
    const granted = { ...ballot, Reserved: highest("Reserved"), Accounted: highest("Accounted") };
    await this.#write(granted, "held", reason, { MadeUp: unstartedLaunches(given) });
  }

  /**
   * Launches due periodic runs, and renews the lease while no allocation runs under it. Otherwise the allocations'
   * nodes renew it.
   */
  async #keep({ here }: SingletonCase, ballot: Ballot, memory: Memory): Promise<void> {
    const { state, clock, logger } = this.#context;
    const entry = state.jobs.byKey.get(here.Key);
    const due =
      entry && dueLaunches(entry, ballot, { now: clock.wallNs(), isOverlapping: isBusy(state, entry) }, cronTicks);
    if (entry === undefined || due === undefined) {
      const isDue = clock.monotonicMs() - memory.renewedAt >= singletonTimingOf(ballot.TTL).renewEveryMs / 2;
      if (!isDue || here.Lease?.Allocations.length) return;
      memory.renewedAt = clock.monotonicMs();
      return await this.#renew(ballot);
    }
    const { latest, launches, missed } = due;
    // Store the periodic launch's time with the voting regions first, so that no later lease holder repeats the launch,
    // even if the launch fails here.
    if (launches) await this.#renew({ ...ballot, Reserved: latest });
    const next = { ...ballot, Reserved: Math.max(latest, ballot.Reserved), Accounted: latest };
    await this.#write(next, "held", here.Lease?.Reason ?? "", { Missed: missed, Launch: launches ? latest : 0 });
    for (const { From, To, Reason } of missed) {
      const [from, to] = [From, To].map((time) => new Date(time / 1e6).toISOString());
      logger.warn({ job: here.Key, from, to, reason: Reason }, "a periodic singleton has missed a launch");
    }
    await this.#renew(next);
  }

  async #renew(ballot: Ballot): Promise<void> {
    const { isGranted, problems } = await this.#context.singletons.renew(ballot);
    if (!isGranted) throw new Error(problems.join("; "));
  }

  async #write(ballot: Ballot, Status: string, Reason: string, more: Partial<UpdateLease> = {}): Promise<void> {
    const { propose, state, logger } = this.#context;
    const { Key, Epoch } = ballot;
    const [Namespace, JobID] = splitJobKey(Key);
    const isNews = state.singletons.get(Key)?.Status !== Status;
    const value = UpdateLease.create({ ...more, Term: this.#term, Namespace, JobID, Ballot: ballot, Status, Reason });
    settled(await propose({ $case: "UpdateLease", value }, { signal: this.#signal }), "");
    if (isNews)
      logger.info({ job: Key, epoch: Epoch, status: Status, reason: Reason }, "the lease of a singleton has changed");
  }
}

function launchesOf({ jobs }: StateView, { children }: JobView): JobView[] {
  return [...children]
    .flatMap((key) => jobs.byKey.get(key) ?? [])
    .filter(({ job }) => job.Status !== "dead" && !job.Stop);
}

function isBusy(state: StateView, entry: JobView): boolean {
  return (!entry.job.Stop && entry.liveAllocations > 0) || launchesOf(state, entry).length > 0;
}

/**
 * Whether this region holds the lease, but cannot place an allocation, or has an allocation that may start but whose
 * node has not asked for permission to start it.
 */
function isStuck(state: StateView, entry: JobView, { Groups }: JobReport): boolean {
  const lease = state.singletons.get(entry.key);
  const isPeriodic = entry.job.Periodic !== undefined;
  if (lease?.Status !== "held") return false;
  const jobs = isPeriodic ? launchesOf(state, entry) : [entry];
  const isUnplaced = ({ job }: JobView) => job.TaskGroups.some(({ Name }) => placementFailure(state, job, Name));
  const isUnstarted = ({ allocations }: JobView) =>
    [...allocations].some((it) => admissionProblem(state, it) === undefined);
  if (jobs.some(isUnstarted)) return true;
  // While one launch runs, an unplaced later launch does not count as stuck: it may only be waiting for the capacity
  // that the running launch uses.
  return isPeriodic ? lease.Allocations.length === 0 && jobs.some(isUnplaced) : Groups.some(({ Blocked }) => Blocked);
}
