import type { AllocationLeaseDeps } from "@steppe/client";
import { LEASE_RULES, type LeaseRules, planJob } from "@steppe/federation";
import type { RegionBus, RegionLog } from "@steppe/log";
import type { Clock, Files } from "@steppe/model";
import type { Implementations } from "@steppe/regions";
import { apply } from "@steppe/state";
import type { Life } from "../kernel/life.ts";
import type { LogEnd } from "../log/log-end.ts";

/**
 * Where a process's parts come from. The simulator runs the real ones; its own tests put broken ones in their place, to
 * see that the checkers notice.
 */
export interface Parts {
  readonly apply: typeof apply;
  readonly planJob: typeof planJob;
  readonly leaseRules: LeaseRules;
  clock(real: Clock, life: Life): Clock;
  log(real: LogEnd, life: Life): RegionLog;
  /** Of servers that keep a journal. */
  files(real: Files, life: Life): Files;
  /** Of servers that keep a journal. */
  bus(real: RegionBus, life: Life): RegionBus;
  /** What a server serves over gRPC. */
  serve(real: Implementations, life: Life): Implementations;
  /** What a node gives to an allocation's lease. */
  allocationLease(real: AllocationLeaseDeps): AllocationLeaseDeps;
}

export const REAL_PARTS: Parts = {
  apply,
  planJob,
  leaseRules: LEASE_RULES,
  clock: (real) => real,
  log: (real) => real,
  files: (real) => real,
  bus: (real) => real,
  serve: (real) => real,
  allocationLease: (real) => real,
};
