// The client of the HTTP API: what `steppe/client` publishes, and the parts that the CLI, the UI and the tests use besides.
export type { BlockingRoute, PagedRoute } from "../gen/operations.ts";
export { ApiClient, type Connection } from "./api-client.ts";
export { DEFAULT_ADDRESS, parseAddress, requestOptions, shownAddress } from "./connect.ts";
export { endedEvaluation, watchDeploy } from "./deploy.ts";
export { type DeployOrigin, type DeployResult, deployResult } from "./deploy-result.ts";
export { ignoreApiError, ignoreStatus } from "./errors.ts";
export {
  copiedRegions,
  lastContactMs,
  missingRegions,
  nextToken,
  rawRequest,
  readLines,
  readText,
  tokenHeader,
} from "./http.ts";
export type { CallOptions, OptionsFor } from "./method.ts";
export { waitingOutOverload } from "./overload.ts";
export * from "./public.ts";
export { runningVersions } from "./running-versions.ts";
export { logs } from "./streams.ts";
export { readTrace, type Trace, type TraceTarget } from "./trace.ts";
export { processOf, type TraceStep, traceSteps } from "./trace-steps.ts";
export type { Transport } from "./transport.ts";
export { fetchTransport, nodeTransport } from "./transports.ts";
export { hasEnded, type RegionDeploy, watchRegion } from "./watch-region.ts";
export {
  allocationReasons,
  currentAllocations,
  type JobState,
  type PlacementReason,
  type Reason,
  type TaskReason,
  whyNotRunning,
} from "./why-not-running.ts";
