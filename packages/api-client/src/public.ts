// `steppe/client`. It runs in browsers and on Node 20, and is bundled without any third-party code.
export type * from "../gen/bodies.ts";
export type { ByteStream } from "../gen/operations.ts";
export type { BodyOf, MethodOptions, QueryOf, Reply, ResponseOf, Route } from "./calls/method.ts";
export type { DrainOptions, DrainProgress, FinishedDrain, NodeDrainOptions } from "./changes/drains.ts";
export type {
  AttachOptions,
  DeployOptions,
  DispatchOptions,
  FinishedDeploy,
  PromoteOptions,
  RevertOptions,
  ScopeOptions,
  StopOptions,
  WaitOptions,
} from "./changes/jobs.ts";
export type { RegionProgress, RegionState } from "./changes/progress.ts";
export type { Outcome } from "./changes/verdict.ts";
export { Client } from "./client.ts";
export type { FailedCheck, Reason } from "./explain/reason.ts";
export type {
  ClusterEvent,
  EventOptions,
  JobLogLine,
  JobLogOptions,
  LogOptions,
  ReadOptions,
} from "./streams/index.ts";
export { ApiError, type ErrorCode } from "./transport/errors.ts";
export { parse, stringify } from "./transport/json.ts";
export type { ClientOptions, Settings, TlsOptions } from "./transport/options.ts";
