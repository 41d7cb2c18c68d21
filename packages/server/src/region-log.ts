import type { Applied, ProposeOptions } from "@steppe/log";
import type { Command, Outcome } from "@steppe/proto";
import type { Changes } from "@steppe/state";

/**
 * Appends a command to the region's log, and resolves with its outcome once the local replica has applied it. Rejects
 * on a timeout, or if the outcome will never arrive.
 */
export type Propose = (kind: NonNullable<Command["Kind"]>, options?: ProposeOptions) => Promise<Outcome>;

/** One log entry, after this process's replica applied it. */
export type AppliedEntry = Omit<Applied<Changes>, "bytes">;

/** Calls the listener after each entry, synchronously, until the returned function is called. */
export type OnApplied = (listener: (applied: AppliedEntry) => void) => () => void;

/** Resolves once the replica has applied `index`; rejects when the signal aborts first. */
export type WaitFor = (index: number, signal: AbortSignal) => Promise<void>;
