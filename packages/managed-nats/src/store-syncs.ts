/**
 * Measures how long this server's NATS node takes to sync. nats-server does not report that, but it holds a Raft group's
 * lock while it stores an entry, so a query of the group is answered only when the sync is done. A probe file beside the
 * store would miss a limit that applies to nats-server alone.
 *
 * test/servers/slow-disks.gate.test.ts checks this dependence on the lock against a delay of known length.
 */

import { orAborted, pause } from "@steppe/concurrency";
import { SYNC_TICK_MS, SyncTimer } from "@steppe/log";
import { type NatsConnection, type RaftView, raftViews } from "@steppe/log/nats";
import type { Clock } from "@steppe/model";

/** Does not divide a second, so that the queries do not always miss the lease renewals of an idle region. */
const QUERY_EVERY_MS = 370;
const TIMEOUT_MS = 60_000;

export class StoreSyncs {
  readonly timer: SyncTimer;
  readonly #clock: Clock;
  #views: readonly RaftView[] = [];

  constructor(path: string, clock: Clock) {
    this.timer = new SyncTimer("nats", path, clock);
    this.#clock = clock;
  }

  /** Whether the node led a Raft group when it last answered. */
  leads(node: string): boolean {
    return this.#views.some(({ leader }) => leader === node);
  }

  /** `accounts` returns the NATS accounts that have Raft groups. */
  async run(system: NatsConnection, accounts: () => readonly string[], signal: AbortSignal): Promise<void> {
    let connected = new AbortController();
    void (async () => {
      for await (const { type } of system.status()) if (type === "disconnect") connected.abort();
    })();
    // A query waits only for the rest of a sync. Once one has waited, the next follow closely, and see whole syncs.
    while (await pause(this.#clock, this.timer.ms >= SYNC_TICK_MS ? SYNC_TICK_MS / 2 : QUERY_EVERY_MS, signal)) {
      connected = new AbortController();
      const before = this.#views;
      const query = orAborted(raftViews(system, accounts(), TIMEOUT_MS), connected.signal).catch(() => before);
      // The answer to a ping takes no lock. Timing from it leaves out a nats-server that is paused or short of CPU.
      // Closing the connection leaves a ping unanswered.
      const isSent = await orAborted(system.flush(), signal).then(
        () => true,
        () => false,
      );
      if (!isSent) continue;
      this.#views = await this.timer.time(query, (views) => entriesOf(views) - entriesOf(before));
    }
  }
}

/** NATS syncs once for each entry that it stores. */
function entriesOf(views: readonly RaftView[]): number {
  return views.reduce((sum, { lastIndex }) => sum + lastIndex, 0);
}
