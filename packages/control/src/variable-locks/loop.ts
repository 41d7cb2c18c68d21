import { type Clock, type Logger, RETRY_MS } from "@steppe/model";
import type { Variable, VariableLock, VariableLockName } from "@steppe/proto";
import type { StateView } from "@steppe/state";
import { Alarm } from "../alarm.ts";
import type { OnApplied, Propose } from "../region-log.ts";

export interface VariableLockDeps {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly view: Pick<StateView, "variables" | "lease" | "time">;
  /** Writes ExpireVariableLocks, and nothing else. */
  readonly propose: Propose;
  readonly onApplied: OnApplied;
}

/** Of a few hundred bytes each, well below what one entry may have. */
const BATCH_MAX = 500;

/**
 * Ends locks that are not renewed. It only says when to look: `apply` decides by log time whether a lock has run out.
 *
 * A holder may have been unable to renew while there was no leader. So the first election after a renewal gives the lock
 * its whole time again, as a grace period that later elections do not restart. That passes only while there is a leader,
 * and after an outage, as much is left of it as the outage took. Every server counts it, by the entries of the lease.
 */
export class LockExpiry {
  readonly #deps: VariableLockDeps;
  /** A renewal replaces the key. */
  readonly #graceLeftNs = new WeakMap<VariableLock, number>();

  constructor(deps: VariableLockDeps) {
    const { view, onApplied } = deps;
    this.#deps = deps;
    let last = { term: view.lease?.Term, time: view.time };
    onApplied(({ changes }) => {
      if (!changes.lease) return;
      const [isNewTerm, passedNs] = [view.lease?.Term !== last.term, view.time - last.time];
      last = { term: view.lease?.Term, time: view.time };
      for (const { Lock } of view.variables.locked.values()) {
        if (Lock === undefined) continue;
        const leftNs = this.#graceLeftNs.get(Lock);
        if (isNewTerm) this.#graceLeftNs.set(Lock, Math.max(leftNs ?? Lock.TTL, Math.min(passedNs, Lock.TTL)));
        else if (leftNs !== undefined) this.#graceLeftNs.set(Lock, leftNs - passedNs);
      }
    });
  }

  /** For one term, until the signal aborts. */
  async run(term: number, signal: AbortSignal): Promise<void> {
    const { clock, logger, view, propose, onApplied } = this.#deps;
    const alarm = new Alarm();
    const graceEnds = new WeakMap<VariableLock, number>();
    for (const { Lock } of view.variables.locked.values()) {
      if (Lock !== undefined) graceEnds.set(Lock, clock.wallNs() + (this.#graceLeftNs.get(Lock) ?? Lock.TTL));
    }
    const unsubscribe = onApplied(({ changes }) => {
      if (changes.variables.size > 0) alarm.ring();
    });
    while (!signal.aborted) {
      const { due, nextNs } = dueLocks(view.variables.locked.values(), (it) => graceEnds.get(it) ?? 0, clock.wallNs());
      if (due.length === 0) {
        await alarm.wait(clock, (nextNs - clock.wallNs()) / 1e6, signal);
        continue;
      }
      try {
        const value = { Term: term, Locks: due.slice(0, BATCH_MAX) };
        const { Removed } = await propose({ $case: "ExpireVariableLocks", value }, { signal });
        if (Removed > 0) logger.info({ locks: Removed }, "variable locks expired");
        // Log time is behind this clock.
        else await new Alarm().wait(clock, RETRY_MS, signal);
      } catch (error) {
        if (!signal.aborted) logger.warn({ err: error }, "expiring variable locks failed; trying again");
        await new Alarm().wait(clock, RETRY_MS, signal);
      }
    }
    unsubscribe();
  }
}

/** Locks whose time is over at `nowNs`, and when the next one's is. */
export function dueLocks(
  locked: Iterable<Variable>,
  graceEndNs: (lock: VariableLock) => number,
  nowNs: number,
): { due: VariableLockName[]; nextNs: number } {
  const due: VariableLockName[] = [];
  let nextNs = Number.POSITIVE_INFINITY;
  for (const { Namespace, Path, Lock } of locked) {
    if (Lock === undefined) continue;
    const atNs = Math.max(Lock.Expires, graceEndNs(Lock));
    if (atNs <= nowNs) due.push({ Namespace, Path, LockID: Lock.ID });
    else nextNs = Math.min(nextNs, atNs);
  }
  return { due, nextNs };
}
