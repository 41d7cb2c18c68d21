// What the `steppe cluster` command needs to manage a cluster in the background.
export { NoCluster } from "../holder-file.ts";
export { partLogs } from "../lifecycle/cluster-home.ts";
export { DEFAULT_REGIONS } from "../lifecycle/options.ts";
export { findControls, startHolder, suspendCluster } from "./background.ts";
export { type AnyCluster, hold } from "./holder.ts";
export { readState } from "./state-file.ts";
export { reap, takeDown } from "./take-down.ts";
