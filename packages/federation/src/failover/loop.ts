// The leader's failover duty. Each round it asks the other regions for their reports, records whom it cannot reach,
// and records what `decideFailover` makes of each job. It writes to this region's log only, and only what has changed.

import type { NodeLiveness, Propose } from "@steppe/control";
import {
  type Clock,
  failoverPolicyOf,
  type Logger,
  pause,
  type RegionServices,
  regionsOf,
  sameMessage,
} from "@steppe/model";
import { type Command, JobFailover, type ScaledRegion, UpdateRegion } from "@steppe/proto";
import { settled } from "@steppe/server";
import { DRAIN_ID_LOG_VERSION, FAILOVER_LOG_VERSION, type JobView, type StateView } from "@steppe/state";
import { declaredCounts, ownCounts } from "../regional-jobs/counts.ts";
import { jobReportOf } from "../view/job-report.ts";
import { failoverJobs } from "../view/report.ts";
import type { decideFailover } from "./decide.ts";
import { PolledPeer } from "./peers.ts";
import { majorityOf, type Outlook } from "./votes.ts";

const ROUND_MS = 500;
/** A region without such jobs only votes. */
const IDLE_ROUND_MS = 1_000;
/** Each may create an evaluation; other writes get their turn between two commands. */
const JOBS_PER_COMMAND = 256;

export interface FailoverNeeds {
  readonly region: string;
  readonly view: StateView;
  readonly nodes: NodeLiveness;
  readonly propose: Propose;
  readonly decide: typeof decideFailover;
  readonly clock: Clock;
  readonly logger: Logger;
  /** All known regions, this one included. */
  known(): readonly string[];
  /** Another region, called with this server's own token. */
  route(region: string): Pick<RegionServices, "federation">;
}

export async function runFailover(Term: number, needs: FailoverNeeds, signal: AbortSignal): Promise<void> {
  const { region, view, clock, logger } = needs;
  const write = async (kind: NonNullable<Command["Kind"]>) => settled(await needs.propose(kind, { signal }), "");
  let peers = new Map<string, PolledPeer>();
  let jobs: readonly JobView[] = [];
  do {
    if (view.logVersion < FAILOVER_LOG_VERSION) continue;
    const peerOf = (name: string) => peers.get(name) ?? new PolledPeer(needs.route(name).federation.report, clock);
    peers = new Map(needs.known().flatMap((name) => (name === region ? [] : [[name, peerOf(name)]])));
    for (const peer of peers.values()) void peer.poll(signal);
    try {
      for (const update of contactChanges(needs, peers)) {
        await write({ $case: "UpdateRegion", value: UpdateRegion.create({ ...update, Term }) });
      }
      jobs = peers.size + view.failovers.size === 0 ? [] : failoverJobs(view);
      // A new leader would take a region that it has not asked yet for one that runs nothing.
      if ([...peers.values()].some(({ contact }) => contact === undefined)) continue;
      const changed = changedDecisions(needs, peers, jobs);
      if (changed.length > 0) logger.info({ jobs: changed.length }, "failover decisions changed");
      while (changed.length > 0)
        await write({ $case: "SetFailovers", value: { Term, Jobs: changed.splice(0, JOBS_PER_COMMAND) } });
    } catch (err) {
      if (!signal.aborted) logger.warn({ err }, "cannot record a failover decision; trying again");
    }
  } while (await pause(clock, jobs.length === 0 ? IDLE_ROUND_MS : ROUND_MS, signal));
}

function* contactChanges(
  { region, view, logger }: FailoverNeeds,
  peers: ReadonlyMap<string, PolledPeer>,
): Generator<Partial<UpdateRegion>> {
  for (const Region of [...view.regions.keys()])
    if (Region !== region && !peers.has(Region)) yield { Region, Remove: true };
  for (const [Region, { contact }] of peers) {
    const { Unreachable = false, Problem = "", Since = 0, Failed = false } = view.regions.get(Region) ?? {};
    if (contact === undefined || (contact.Unreachable === Unreachable && contact.Problem === Problem)) continue;
    // An answer from before an operator's `region fail` does not undo it.
    if (Failed && contact.Since < Since) continue;
    const change = contact.Unreachable ? "a region is unreachable" : "a region is reachable";
    logger.info({ region: Region, problem: contact.Problem || undefined }, change);
    yield { Region, ...contact };
  }
}

function changedDecisions(needs: FailoverNeeds, peers: Outlook["peers"], jobs: readonly JobView[]): JobFailover[] {
  const { region, view, clock } = needs;
  const majority = majorityOf(peers.size + 1);
  const outlook: Outlook = { region, now: clock.wallNs(), records: view.regions, peers, majority };
  const observed = { now: outlook.now, nodes: needs.nodes };
  // With those that have a decision and no longer ask for failover.
  const decided = [...view.failovers.keys()].flatMap((key) => view.jobs.byKey.get(key) ?? []);
  return [...new Set([...jobs, ...decided])].flatMap((entry) => {
    const { job } = entry;
    const none = JobFailover.create({ Namespace: job.Namespace, JobID: job.ID });
    const before = view.failovers.get(entry.key) ?? none;
    const policy = job.Stop ? undefined : failoverPolicyOf(job);
    if (policy === undefined) return before === none ? [] : none;
    const counts = new Map(regionsOf(job).map((name) => [name, ownCounts(view, entry, name)]));
    const decision = needs.decide(outlook, { job, policy, here: jobReportOf(view, entry, observed), counts, before });
    const after = { ...none, ...decision, Scaled: scaledRegions(view, entry, peers, before) };
    if (view.logVersion < DRAIN_ID_LOG_VERSION) after.Covers = after.Covers.map((it) => ({ ...it, Drain: 0 }));
    return sameMessage("JobFailover", before, after) ? [] : after;
  });
}

/** The regions that report other counts than the job gives them. */
function scaledRegions(view: StateView, entry: JobView, peers: Outlook["peers"], before: JobFailover): ScaledRegion[] {
  const { key, rollout: Rollout } = entry;
  return regionsOf(entry.job).flatMap((Region) => {
    const report = peers.get(Region)?.job(key)?.report;
    if (report === undefined || report.Rollout < Rollout) {
      return before.Scaled.filter((it) => it.Region === Region && it.Rollout === Rollout);
    }
    const declared = declaredCounts(view, entry, Region);
    const Counts = report.Groups.map(({ Name, Own }) => ({ Name, Count: Own }));
    return Counts.every(({ Name, Count }) => declared.get(Name) === Count) ? [] : { Region, Rollout, Counts };
  });
}
