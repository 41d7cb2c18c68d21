export * from "./availability.ts";
export * from "./exactly-once.ts";
export * from "./history.ts";
export * from "./job-register.ts";
export * from "./linearizable.ts";
export { isRead, type TransactionStep, type Value } from "./models/calls.ts";
export { countHolderChanges } from "./models/exclusive.ts";
export {
  type Anomaly,
  type Dependency,
  type Guarantees,
  groupBy,
  ISOLATIONS,
  type Isolation,
  type Judgement,
  type Limits,
  type LostValue,
} from "./models/judgement.ts";
export { checkLiveness } from "./models/liveness.ts";
export * from "./models/models.ts";
export * from "./recovery.ts";
export * from "./shrink.ts";
export { count as counted, escapeInvisible, quote } from "./wording.ts";
