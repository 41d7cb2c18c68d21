import type { JobRegion } from "../../gen/bodies.ts";

/** The versions that a region runs, or else would start, such as `3,4`. Without either, its newest version. */
export function runningVersions({ Job }: JobRegion): string {
  const versions = [Job?.RunningVersions, Job?.StartVersions].find((it) => it?.length);
  return (versions ?? [Job?.Version]).join();
}
