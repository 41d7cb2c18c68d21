// `steppe/client`. It runs in browsers and on Node 20, and imports nothing outside this package.
export type * from "../gen/bodies.ts";
export type { ByteStream } from "../gen/operations.ts";
export { Client } from "./client.ts";
export type { DeployOptions, FinishedDeploy } from "./deploy.ts";
export type { RegionProgress } from "./deploy-result.ts";
export { ApiError, type ErrorCode } from "./errors.ts";
export { parse, stringify } from "./json.ts";
export type { BodyOf, MethodOptions, QueryOf, Reply, ResponseOf, Route, Settings } from "./method.ts";
export type { ClientOptions, TlsOptions } from "./options.ts";
export type { ClusterEvent, EventOptions, LogOptions } from "./streams.ts";
