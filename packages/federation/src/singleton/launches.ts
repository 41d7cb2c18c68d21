// Decides which scheduled times of a periodic singleton the holder launches, and which it reports as missed. Pure.

import { isPeriodicActive, SECOND, sameMessage } from "@steppe/model";
import type { Ballot, Job, MissedLaunch } from "@steppe/proto";
import type { CronTicks } from "@steppe/server";
import type { JobView } from "@steppe/state";

export interface DueLaunches {
  /** The latest due launch time. `launches` and `missed` together account for all scheduled times up to this one. */
  readonly latest: number;
  readonly launches: boolean;
  readonly missed: MissedLaunch[];
}

/** As in Nomad, only the latest of several overdue times is launched. Returns undefined if no launch is due. */
export function dueLaunches(
  { job, versions }: Pick<JobView, "job" | "versions">,
  { Reserved, Accounted }: Pick<Ballot, "Reserved" | "Accounted">,
  { now, isOverlapping }: { readonly now: number; readonly isOverlapping: boolean },
  ticks: CronTicks,
): DueLaunches | undefined {
  const { Periodic } = job;
  if (Periodic === undefined || !isPeriodicActive(job)) return undefined;
  const first = ticks.next(Periodic, Math.max(Accounted, scheduledSince(job, versions)));
  if (first === undefined || first > now) return undefined;
  const latest = Math.max(first, ticks.latest(Periodic, now) ?? first);
  const between = (from: number, until: number, Reason: string): MissedLaunch[] => {
    const [From, To] = [ticks.next(Periodic, from - SECOND / 2), ticks.latest(Periodic, until)];
    return From !== undefined && To !== undefined && From <= To ? [{ From, To, Reason, UnstartedIn: 0 }] : [];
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
    ...(overlaps
      ? [{ From: latest, To: latest, Reason: "the previous launch was still running", UnstartedIn: 0 }]
      : []),
  ];
  return { latest, launches: latest > Reserved && !overlaps, missed };
}

/** When the current schedule was first submitted in any region, so that an update that keeps it skips no launch. */
function scheduledSince(job: Job, versions: readonly Job[]): number {
  const last = versions.findLastIndex((it) => it.Stop || !sameMessage("PeriodicConfig", it.Periodic, job.Periodic));
  const { Rollout, SubmitTime } = versions[last + 1] ?? job;
  return Math.min(Rollout || Infinity, SubmitTime);
}
