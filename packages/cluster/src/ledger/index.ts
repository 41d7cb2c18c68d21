export type { AllocationChanges, Running } from "./allocations.ts";
export {
  type FailedAttempt,
  FailoverClient,
  type FailoverOptions,
  type Outcome,
  type Sent,
} from "./failover-client.ts";
export type { CheckOptions, Ledger } from "./ledger.ts";
export { type Effect, observe } from "./observe.ts";
export type { Unreachable } from "./reachability.ts";
export { type FaultReport, reportOn } from "./report.ts";
export { describeLedger } from "./sentences.ts";
export type { Finding, LedgerSummary, WriteCounts } from "./summary.ts";
export { type WriteResult, Writer, type WriterOptions, type Written } from "./writer.ts";
