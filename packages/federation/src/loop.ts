// The leader's one loop over the other regions. Each round it
//
// 1. requests a report from every known region, without waiting for any. Among many regions, those on which no job
//    depends take turns;
// 2. makes one view of the reports received, and from that view one plan for each job;
// 3. writes the changes to this region's log: which regions it cannot reach (its votes that they are lost), and what
//    the plans have decided.
//
// Its timers outlast the term: see `timers.ts`.

import { Alarm, pause } from "@steppe/concurrency";
import { majorityOf, regionsToCall } from "@steppe/model";
import { type Command, UpdateRegion } from "@steppe/proto";
import { settled } from "@steppe/server";
import { type JobKey, jobKey } from "@steppe/state";
import type { LeaderContext } from "./context.ts";
import { Convergence, withdrawals } from "./convergence.ts";
import { changedDecisions, jobsWithMovedCounts, restorations } from "./failover/decisions.ts";
import { sendJob } from "./outbox/send-job.ts";
import type { Plan } from "./plan/plan.ts";
import { Planner, type PlannerContext } from "./planner.ts";
import { Rollouts } from "./rollouts/rollouts.ts";
import { type SingletonContext, SingletonLeader, singletonKeys } from "./singleton/leader.ts";
import { PolledPeer } from "./view/polled-peer.ts";
import { type FederationView, PROBLEMS, witnessesOf } from "./view/view.ts";

const ROUND_MS = 500;
/** Replaces `ROUND_MS` in a region without multiregion jobs, where the loop only records unreachable regions. */
const IDLE_ROUND_MS = 1_000;
/**
 * A region learns of its turn in a rollout by polling, so it hurries while it awaits one. That ends this long after the
 * last progress, which covers the default `min_healthy_time` but not canaries that await a promotion.
 */
const HURRY_FOR_MS = 15_000;
/** The length of a hurried round, for each other region or for every five jobs. */
const HURRIED_MS = 50;
/** Each job may create an evaluation, so commands are limited in size to let other writes run between them. */
const JOBS_PER_COMMAND = 256;

type Kind = NonNullable<Command["Kind"]>;

export type LoopContext = SingletonContext & PlannerContext;

/** Runs for one leader term. */
export async function runFederation(Term: number, context: LoopContext, signal: AbortSignal): Promise<void> {
  const { region, state, clock, logger } = context;
  const alarm = new Alarm();
  const peers = new Map<string, PolledPeer>();
  const convergence = new Convergence(context.timers, clock);
  const rollouts = new Rollouts(Term, context);
  const singletons = new SingletonLeader(Term, context, signal, () => alarm.ring());
  const planner = new Planner(context, rollouts, singletons);
  let hurryUntilMs = 0;
  const onProgress = () => {
    hurryUntilMs = clock.monotonicMs() + HURRY_FOR_MS;
    alarm.ring();
  };
  const unsubscribe = context.onApplied(({ changes }) => {
    if (singletons.isAffectedBy(changes)) alarm.ring();
    if (rollouts.follow(changes.deployments.values())) onProgress();
  });
  const write = async (kind: Kind) => settled(await context.propose(kind, { signal }), "");
  const viewNow = (): FederationView => {
    const slackMs = Math.max(0, ...[...peers.keys()].map((name) => context.slackMs?.(name) ?? 0));
    return {
      region,
      now: clock.wallNs(),
      records: state.regions,
      peers,
      majority: majorityOf(peers.size + 1),
      slackMs,
    };
  };

  const hasJobs = () => state.jobs.multiregion.size + state.registrations.size > 0;
  let round = 0;
  const poll = () => {
    const others = context.knownRegions().filter((name) => name !== region);
    for (const name of peers.keys()) if (!others.includes(name)) peers.delete(name);
    const asked = { singletons: singletonKeys(state), hasRegistrations: state.registrations.size > 0, signal };
    const moving = jobsWithMovedCounts(state);
    const live = context.liveRegions();
    const isInDoubt = (name: string) => !live.includes(name) || peers.get(name)?.contact?.Unreachable === true;
    const due = regionsToCall(region, others, isInDoubt, round++);
    for (const name of others) {
      const peer = peers.get(name) ?? new PolledPeer(name, { ...context, onProgress });
      peers.set(name, peer);
      if (!hasJobs() && !peer.hasJobs && !due.includes(name)) continue;
      const relays = witnessesOf(viewNow(), name);
      peer.poll({ ...asked, rollouts: [...new Set([...rollouts.jobs(name), ...moving])], relays });
    }
  };
  const vote = async () => {
    for (const update of voteChanges(context, peers)) {
      await write({ $case: "UpdateRegion", value: UpdateRegion.create({ ...update, Term }) });
      alarm.ring();
    }
  };
  const failOver = async (view: FederationView, plans: ReadonlyMap<JobKey, Plan>) => {
    // Wait until every region has been polled, or a new leader would assume that an unpolled region runs nothing.
    if ([...peers.values()].some(({ isPolled }) => !isPolled)) return;
    const [Index, changed] = [state.index, changedDecisions(state, view, plans)];
    const restoring = restorations(state, plans);
    if (changed.length > 0) logger.info({ jobs: changed.length }, "failover decisions changed");
    for (const { Namespace, JobID, Extra } of changed) {
      const job = jobKey(Namespace, JobID);
      logger.debug({ job, extra: Extra, versions: [...(plans.get(job)?.versions ?? [])] }, "planned extra instances");
    }
    while (changed.length > 0)
      await write({ $case: "SetFailovers", value: { Term, Index, Jobs: changed.splice(0, JOBS_PER_COMMAND) } });
    await Promise.all(restoring.map((it) => write({ $case: "RestoreCounts", value: { ...it, Term } })));
  };
  const converge = async () => {
    const withdraw = withdrawals(state).map(({ Namespace, JobID, Rollout, Regions }) =>
      write({ $case: "SettleCopies", value: { Term, Namespace, JobID, Rollout, Regions } }),
    );
    await Promise.all(withdraw);
    for (const { Region, Jobs, standIns } of convergence.redeliveries(viewNow(), state)) {
      for (const job of standIns) {
        sendJob(job, Region, context.route).catch((err: unknown) =>
          logger.warn(
            { err, region: Region, job: job.JobID },
            "cannot deliver a job's last good version; trying again",
          ),
        );
      }
      if (Jobs.length === 0) continue;
      const message = "a region is missing multiregion job registrations or stops; replicating them";
      logger.info({ region: Region, jobs: Jobs.length }, message);
      await write({ $case: "OweAgain", value: { Term, Region, Jobs } });
    }
  };

  while (!signal.aborted) {
    poll();
    const view = viewNow();
    const plans = planner.plans(view);
    singletons.advance(view, plans);
    // Without multiregion jobs, nothing waits for a timer.
    if (hasJobs()) context.timers.publish();
    for (const result of await Promise.allSettled([
      failOver(view, plans),
      rollouts.advance(plans, signal),
      vote(),
      converge(),
    ])) {
      if (result.status === "rejected" && !signal.aborted)
        logger.warn({ err: result.reason }, "cannot record a decision about other regions; trying again");
    }
    // A round's cost grows with the number of jobs, so pause 1 ms per job, and let one round handle many changes.
    const restMs = Math.min(state.jobs.multiregion.size, ROUND_MS);
    if (restMs > 1) await pause(clock, restMs, signal);
    const hurries = clock.monotonicMs() < hurryUntilMs && rollouts.awaitsTurn;
    const roundMs = hurries ? Math.min(ROUND_MS, HURRIED_MS * Math.max(1, peers.size, restMs / 5)) : ROUND_MS;
    await alarm.wait(clock, restMs === 0 ? IDLE_ROUND_MS : roundMs - restMs, signal);
  }
  unsubscribe();
}

function* voteChanges(
  { region, state, logger }: LeaderContext,
  peers: ReadonlyMap<string, PolledPeer>,
): Generator<Partial<UpdateRegion>> {
  for (const Region of [...state.regions.keys()])
    if (Region !== region && !peers.has(Region)) yield { Region, Remove: true };
  for (const [Region, { contact }] of peers) {
    const { Unreachable = false, Problem = "", Since = 0, Failed = false } = state.regions.get(Region) ?? {};
    if (contact === undefined || (contact.Unreachable === Unreachable && contact.Problem === Problem)) continue;
    // A region that an operator has declared failed stays failed if its response predates that declaration, or only
    // rejects the local region's token.
    if (Failed && (contact.Since < Since || contact.Problem === PROBLEMS.token)) continue;
    const change = contact.Unreachable ? "a region is unreachable" : "a region is reachable";
    logger.info({ region: Region, problem: contact.Problem || undefined }, change);
    yield { Region, ...contact };
  }
}
