export { accountsOf, PEER_ACCOUNT } from "./accounts.ts";
export { BLOCK, orIfGone } from "./blocks.ts";
export type { NodeReport, Repair } from "./decide.ts";
export { decideRepair } from "./decide.ts";
export type { Lag } from "./diagnose.ts";
export { faultOf, hasStopped, holeIn, lagOf, missingReplica, supersededStreams, withoutStreams } from "./diagnose.ts";
export { ReplicaRecord } from "./replica-record.ts";
export { findDamage } from "./scrub.ts";
export { journalsNeeded } from "./witnesses.ts";
