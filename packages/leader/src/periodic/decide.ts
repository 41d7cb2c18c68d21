import { isPeriodicActive } from "@steppe/model";
import type { Job } from "@steppe/proto";
import type { CronTicks } from "@steppe/server";

export interface PeriodicJob {
  readonly job: Job;
  /** The time of the last launch, or of the job's registration if there was none, in Unix nanoseconds. */
  readonly lastLaunch: number;
}

/**
 * The first cron tick after the last launch, in Unix nanoseconds; a missed tick lies in the past. Undefined if the job
 * will not launch again.
 */
export function dueAtNs({ job, lastLaunch }: PeriodicJob, ticks: Pick<CronTicks, "next">): number | undefined {
  if (job.Periodic === undefined || !isPeriodicActive(job)) return undefined;
  return ticks.next(job.Periodic, lastLaunch);
}

/**
 * The cron tick to launch now, or undefined if none is due. Picks the latest tick since the last launch, so that a
 * region that was down for several ticks launches the job only once.
 */
export function launchNow(periodic: PeriodicJob, nowNs: number, ticks: CronTicks): number | undefined {
  const dueNs = dueAtNs(periodic, ticks);
  if (dueNs === undefined || dueNs > nowNs || periodic.job.Periodic === undefined) return undefined;
  return Math.max(dueNs, ticks.latest(periodic.job.Periodic, nowNs) ?? dueNs);
}
