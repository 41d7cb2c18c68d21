import { LEASE_RULES, type LeaseRules, planJob } from "@steppe/federation";
import type { RegionBus, RegionLog } from "@steppe/log";
import type { Clock, Files } from "@steppe/model";
import type { AllocationLeaseDeps } from "@steppe/node-agent";
import type { Implementations } from "@steppe/rpc";
import { apply } from "@steppe/state";
import type { Life } from "../kernel/life.ts";
import type { LogEnd } from "../log/log-end.ts";

/**
 * The replaceable parts of a process. The simulator runs the real parts; its own tests substitute broken parts, to
 * verify that the checks catch them.
 */
export interface Parts {
  readonly apply: typeof apply;
  readonly planJob: typeof planJob;
  readonly leaseRules: LeaseRules;
  clock(real: Clock, life: Life): Clock;
  log(real: LogEnd, life: Life): RegionLog;
  /** Wraps the disk access of a server that keeps a journal. Other servers skip this. */
  files(real: Files, life: Life): Files;
  /** Wraps the region's message bus, likewise only for servers that keep a journal. */
  bus(real: RegionBus, life: Life): RegionBus;
  /** Wraps a server's gRPC services. */
  serve(real: Implementations, life: Life): Implementations;
  /** Wraps the dependencies that a node passes to `AllocationLease`. */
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
