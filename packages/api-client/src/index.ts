// The client of Steppe's HTTP API. It runs in browsers and on Node 20.
export type * from "./bodies.ts";
export {
  ApiClient,
  ApiError,
  type Connection,
  ignoreApiError,
  ignoreStatus,
  type OptionsFor,
  type Query,
  type Reply,
} from "./client.ts";
export { type DeployOrigin, type DeployResult, deployResult, type RegionProgress } from "./deploy-result.ts";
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
export type { Route, Routes, StreamRoute } from "./routes.ts";
export { runningVersions } from "./running-versions.ts";
export { readTrace, type Trace, type TraceTarget } from "./trace.ts";
export { fetchTransport, nodeTransport, type Transport } from "./transports.ts";
export {
  allocationReasons,
  currentAllocations,
  type JobState,
  type PlacementReason,
  type Reason,
  type TaskReason,
  whyNotRunning,
} from "./why-not-running.ts";
