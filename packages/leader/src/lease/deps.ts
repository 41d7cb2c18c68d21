import type { Clock, Logger, Random } from "@steppe/model";
import type { OnApplied, Propose } from "@steppe/server";
import type { StateView } from "@steppe/state";

export interface LeaseDeps {
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
  readonly view: Pick<StateView, "lease" | "index" | "time">;
  /** The digest of this replica's state at `view.index`. */
  digest(): number;
  readonly propose: Propose;
  readonly onApplied: OnApplied;
  /** How long this server's log entries usually take to commit. */
  latencyMs?(): number;
  /** Why another server should lead instead of this one. Undefined if no better server is known. */
  unfit?(): string | undefined;
}

export interface LeaseOptions {
  /** This server's name, which only one process may use at a time. */
  readonly holder: string;
  /** The gRPC and HTTP addresses at which this server is reachable, as ip:port. */
  readonly address: string;
  readonly httpAddress: string;
  /** The lease's duration, 3 s by default, and longer while the log is slow. Scheduling pauses for this long when the holder dies. */
  readonly ttlMs?: number;
  /** No other server can claim the lease, so claims need no jitter. */
  readonly isAlone?: boolean;
}
