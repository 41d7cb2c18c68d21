// What the pages ask of a multiregion job's status.
import type { JobRegion, JobRegions } from "@steppe/api-client";

/** The regions that respond and have the job. */
export function liveRegions({ Regions }: JobRegions): JobRegion[] {
  return (Regions ?? []).filter(({ Contact, Job }) => Contact === "reachable" && Job);
}

export function namesOf(regions: readonly JobRegion[] | null): string[] {
  return (regions ?? []).map(({ Region }) => Region);
}

/** The region to read the job from, or to send a global write to: `preferred`, if it responds and has the job. */
export function homeOf(job: JobRegions, preferred: string): string | undefined {
  const names = namesOf(liveRegions(job));
  return names.includes(preferred) ? preferred : names[0];
}

/** Whether regions that take over have yet to run all that they want, or a drained one has yet to stop its own. */
export function isMoving({ Regions }: JobRegions): boolean {
  return (Regions ?? []).some((it) => (it.TakenOver > 0 && it.Running < it.Wanted) || (it.Draining && it.Running > 0));
}

/** The regions that now run allocations of the job in place of `region`. */
export function takersOf(job: JobRegions, region: string): string[] {
  const left = job.Regions?.find(({ Region }) => Region === region);
  // Nobody covers for a singleton. The read replica says where it ran.
  const isHolderGone = job.Singleton?.Status === "held" && (left?.LastRunning ?? 0) > 0;
  const takers = liveRegions(job).filter(({ Region, TakenOver, Covers }) =>
    isHolderGone ? Region === job.Singleton?.Holder : TakenOver > 0 && Covers?.some((it) => it.Region === region),
  );
  return namesOf(takers);
}
