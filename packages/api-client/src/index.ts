// The client of the HTTP API: what `steppe/client` publishes, and the parts that the CLI, the UI and the tests use besides.
export type { BlockingRoute, PagedRoute } from "../gen/operations.ts";
export * from "./calls/index.ts";
export * from "./changes/index.ts";
export * from "./explain/index.ts";
export * from "./login/index.ts";
export * from "./public.ts";
export * from "./streams/index.ts";
export * from "./transport/index.ts";
