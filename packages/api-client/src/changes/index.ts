export { stayingJobs, untilDrained, watchNodeDrain, watchRegionDrain } from "./drains.ts";
export { type Change, follow, type Look, STANDSTILL_MS, watchRegions } from "./follow.ts";
export { isApiJson, ofJob, unwrapJob } from "./job-files.ts";
export { originOf, versionOf } from "./jobs.ts";
export { hasEnded, isActive, type RegionalJobState, runsAllocations } from "./progress.ts";
export { runningVersions } from "./running-versions.ts";
export { unconfirmedRegions } from "./variables.ts";
