// What the `steppe cluster` command needs to manage a cluster in the background.
export { findControls, startHolder, suspendCluster } from "../background.ts";
export { NoCluster } from "../holder-file.ts";
export { partLogs } from "./cluster-home.ts";
export { type AnyCluster, hold } from "./holder.ts";
export { DEFAULT_REGIONS } from "./options.ts";
export { readState } from "./state-file.ts";
export { reap, takeDown } from "./take-down.ts";
