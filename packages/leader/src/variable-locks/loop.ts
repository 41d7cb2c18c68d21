import { Alarm, RETRY_MS } from "@steppe/concurrency";
import type { Clock, Logger } from "@steppe/model";
import type { Variable, VariableLock, VariableLockName } from "@steppe/proto";
import type { OnApplied, Propose } from "@steppe/server";
import type { StateView } from "@steppe/state";

export interface VariableLockDeps {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly view: Pick<StateView, "variables" | "lease" | "time">;
  /** Used only for ExpireVariableLocks commands. */
  readonly propose: Propose;
  readonly onApplied: OnApplied;
}

/** The maximum locks per command. At a few hundred bytes each, they stay well under the size limit of a log entry. */
const BATCH_MAX = 500;

/**
 * Expires variable locks that are not renewed. This class only proposes an expiry: the state machine decides it by the
 * time in the log entry.
 *
 * A lock's holder may have been unable to renew while there was no leader. So the first election after a renewal starts
 * a grace period of one lock TTL, which later elections do not restart. The period elapses only while there is a
 * leader. After an outage, it lasts at least as long as the outage did, up to the TTL. Every server tracks the period
 * from the times of the log entries that claim or renew the leader's lease.
 */
export class LockExpiry {
  readonly #deps: VariableLockDeps;
  /**
   * The time left of each lock's grace period after an election. Renewing a lock replaces the lock object, and so
   * discards its entry in this map.
   */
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

  /** Runs for one leadership term, until the signal aborts. */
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
        // No lock expired, because the time in the log's entries is behind this server's clock.
        else await new Alarm().wait(clock, RETRY_MS, signal);
      } catch (error) {
        if (!signal.aborted) logger.warn({ err: error }, "expiring variable locks failed; trying again");
        await new Alarm().wait(clock, RETRY_MS, signal);
      }
    }
    unsubscribe();
  }
}

/** Returns the locks that have expired by `nowNs`, and the earliest expiry of the others. */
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
