// What the `steppe cluster` command needs to manage a cluster in the background.
export { NoCluster } from "../folder/daemon-file.ts";
export { processLogs } from "../logs/kept-logs.ts";
export { DEFAULT_REGIONS } from "../topology/options.ts";
export { findControls, startDaemon, suspendCluster } from "./background.ts";
export { type AnyCluster, runDaemon } from "./daemon.ts";
export { readState } from "./state-file.ts";
export { reap, takeDown } from "./take-down.ts";
