// The job helpers that chaos runs share with `cluster.run`. Published types must not refer to this module, because
// `@steppe/api-client` is not published.
export { isActive, runsAllocations } from "@steppe/api-client";
export { readBytes, readJob } from "./jobs/read-job.ts";
export {
  isRestarting,
  isStuck,
  isWanted,
  leaseObstacle,
  type RegionalJob,
  readRegionalJob,
  reasonsOf,
  tally,
  unregistered,
  wantedCount,
} from "./jobs/regional-job.ts";
export { callServer, onAnyServer, readRegion, runningServers } from "./jobs/servers.ts";
export { createNamespace, registerJob, validateJob } from "./jobs/submit.ts";
export { agentOf } from "./jobs/target.ts";
