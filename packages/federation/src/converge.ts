// A delivered registration can be lost again: a region is restored from an older snapshot or wiped, or the region that
// owed it dies. So each leader compares registrations with the other regions, and owes them again what they lack.

import { hash } from "node:crypto";
import { pause, regionsOf } from "@steppe/model";
import type { OwedCopies, RolloutsResponse } from "@steppe/proto";
import { jobKey, type StateView, stopCovers } from "@steppe/state";
import type { FailoverNeeds } from "./failover/loop.ts";
import { isReverted } from "./regional-jobs/differences.ts";

const COMPARE_EVERY_MS = 5_000;

type Needs = Pick<FailoverNeeds, "region" | "view" | "propose" | "clock" | "logger" | "known" | "route">;

/** The newest registration or global stop that this region has seen of each multiregion job. */
export function rolloutsOf(view: StateView, knownDigest: string): RolloutsResponse {
  const newest = new Map([...view.registrations].map(([key, { Rollout }]) => [key, Rollout]));
  // Those from before registrations were stored.
  for (const { key, rollout } of view.jobs.multiregion) if (!newest.has(key)) newest.set(key, rollout);
  const Rollouts = [...newest].map(([Key, Rollout]) => ({ Key, Rollout }));
  const Digest = hash("sha256", JSON.stringify(Rollouts), "base64");
  return { Digest, Rollouts: Digest === knownDigest ? [] : Rollouts };
}

export async function runConvergence(Term: number, needs: Needs, signal: AbortSignal): Promise<void> {
  const { view, clock, logger } = needs;
  const lastRound = new Map<string, { readonly answer: RolloutsResponse; readonly lacked: ReadonlySet<OwedCopies> }>();

  const compareWith = async (Region: string) => {
    const last = lastRound.get(Region);
    const request = { Query: undefined, Digest: last?.answer.Digest ?? "" };
    const fresh = await needs.route(Region).federation.rollouts(request, { signal, timeoutMs: COMPARE_EVERY_MS });
    const answer = fresh.Digest === last?.answer.Digest ? last.answer : fresh;
    const lacked = lackedBy(Region, answer, view);
    lastRound.set(Region, { answer, lacked: new Set(lacked) });
    // Only the second time: it may be on its way from the region that took it, in order with that one's queued writes.
    const Jobs = lacked.filter((it) => last?.lacked.has(it)).map((it) => jobKey(it.Namespace, it.JobID));
    if (Jobs.length === 0) return;
    logger.info(
      { region: Region, jobs: Jobs.length },
      "a region is missing multiregion job registrations or stops; replicating them",
    );
    await needs.propose({ $case: "OweAgain", value: { Term, Region, Jobs } }, { signal });
  };

  while (await pause(clock, COMPARE_EVERY_MS, signal)) {
    const others = view.registrations.size === 0 ? [] : needs.known().filter((name) => name !== needs.region);
    const failed = (region: string) => (err: unknown) => logger.debug({ err, region }, "registrations not compared");
    await Promise.all(others.map((name) => compareWith(name).catch(failed(name))));
  }
}

/** What the region should have, and is not owed already. */
export function lackedBy(region: string, { Rollouts }: RolloutsResponse, view: StateView): OwedCopies[] {
  const there = new Map(Rollouts.map(({ Key, Rollout }) => [Key, Rollout]));
  return [...view.registrations].flatMap(([key, { Write, Rollout }]) => {
    if (Write === undefined || (there.get(key) ?? 0) >= Rollout) return [];
    // What was stopped or rolled back here must not start elsewhere on this region's word.
    const entry = view.jobs.byKey.get(key);
    if (Write.Job && entry && (entry.job.Stop || isReverted(entry))) return [];
    // A stop goes only where the multiregion job is. Elsewhere, a job of that ID is somebody else's.
    const isConcerned =
      Write.Job === undefined ? there.has(key) && stopCovers(Write, region) : regionsOf(Write.Job).includes(region);
    return isConcerned && !view.owed.byJob.get(key)?.Regions.includes(region) ? Write : [];
  });
}
