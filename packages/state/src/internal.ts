// For tests of this and other packages.
export { RULES } from "./stale-read.ts";
export { Ledger, planFor, stateAt } from "./testing/ledger.ts";
export { rewriteSnapshot } from "./testing/rewrite-snapshot.ts";
