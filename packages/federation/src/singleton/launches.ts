// Which times of a periodic singleton its holder launches, and which it reports as missed. Pure.

import type { CronTicks } from "@steppe/control";
import { isPeriodicActive, SECOND } from "@steppe/model";
import type { Ballot, MissedLaunch } from "@steppe/proto";
import type { JobView } from "@steppe/state";

export interface DueLaunches {
  /** The latest time that is due. All up to it are accounted for once the following are done. */
  readonly latest: number;
  readonly launches: boolean;
  readonly missed: MissedLaunch[];
}

/** As in Nomad, only the latest time is made up for. Undefined if none is due. */
export function dueLaunches(
  { job, rollout, lastLaunch }: Pick<JobView, "job" | "rollout" | "lastLaunch">,
  { Reserved, Accounted }: Pick<Ballot, "Reserved" | "Accounted">,
  { now, isOverlapping }: { readonly now: number; readonly isOverlapping: boolean },
  ticks: CronTicks,
): DueLaunches | undefined {
  const { Periodic } = job;
  if (Periodic === undefined || !isPeriodicActive(job)) return undefined;
  // The schedule counts from when the job was submitted, however late it reached this region.
  const first = ticks.next(Periodic, Math.max(Accounted, Math.min(rollout, lastLaunch)));
  if (first === undefined || first > now) return undefined;
  const latest = Math.max(first, ticks.latest(Periodic, now) ?? first);
  const between = (from: number, until: number, Reason: string): MissedLaunch[] => {
    const [From, To] = [ticks.next(Periodic, from - SECOND / 2), ticks.latest(Periodic, until)];
    return From !== undefined && To !== undefined && From <= To ? [{ From, To, Reason }] : [];
  };
  const unreserved = Math.max(first, Reserved + SECOND / 2);
  const overlaps = latest > Reserved && isOverlapping && Periodic.ProhibitOverlap === true;
  const missed = [
    ...between(
      first,
      Math.min(Reserved, latest),
      "an earlier holder may have launched it, so it is not launched again",
    ),
    ...between(unreserved, latest - SECOND / 2, "no region could launch it in time"),
    ...(overlaps ? [{ From: latest, To: latest, Reason: "the previous launch was still running" }] : []),
  ];
  return { latest, launches: latest > Reserved && !overlaps, missed };
}
