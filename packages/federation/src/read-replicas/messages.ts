// The messages between a server and its read-replica process.
import type { Rule } from "@steppe/access";
import type { ServerSettings } from "@steppe/server";
import type { Recording } from "./remote-log.ts";

export type ToReplicaProcess<Config = ServerSettings> =
  /**
   * The response to the process's `loaded` message. `recordings` has, by region, the snapshot and log records that the
   * server has fetched so far.
   */
  | { readonly kind: "begin"; readonly config: Config; readonly recordings: ReadonlyMap<string, Recording> }
  /** gRPC addresses of the servers of all other regions, sent whenever they change. */
  | { readonly kind: "regions"; readonly regions: ReadonlyMap<string, readonly string[]> }
  /** An operator has removed these regions. */
  | { readonly kind: "removed"; readonly regions: readonly string[] }
  /** Reload the certificates, and the roster. */
  | { readonly kind: "reload" }
  | { readonly kind: "read"; readonly id: number; readonly read: ReplicaRead }
  | { readonly kind: "cancel"; readonly id: number };

/** A read for the replica of a region. */
export interface ReplicaRead {
  readonly region: string;
  /** Such as `jobs.list`. */
  readonly method: string;
  readonly request: object;
  /** The caller's permissions; undefined if access control is off. */
  readonly rights: { readonly isManagement: boolean; readonly rules: readonly Rule[] } | undefined;
  /** The maximum staleness at which the replica may serve this read. */
  readonly ageMaxMs: number;
  readonly timeoutMs: number;
}

export type FromReplicaProcess =
  | { readonly kind: "loaded" }
  | { readonly kind: "answer"; readonly id: number; readonly bytes: Uint8Array }
  /** There is no replica, or it is too old. */
  | { readonly kind: "none"; readonly id: number }
  | { readonly kind: "refusal"; readonly id: number; readonly code: string; readonly message: string }
  | { readonly kind: "log"; readonly level: LogLevel; readonly fields: object; readonly message: string };

export type LogLevel = "debug" | "info" | "warn" | "error";
