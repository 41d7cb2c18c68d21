import type { ApiWrite } from "../api-proxy/api-write.ts";
import { fromAnyServer, readLog } from "./direct.ts";
import { Dispatches } from "./dispatches.ts";
import { type Entries, keyOf, type NewEntry } from "./entries.ts";
import { beforeRollback } from "./judge.ts";
import { readUserWrite } from "./user-writes.ts";
import type { ClusterView } from "./views.ts";

/** Records users' writes in the ledger. Never writes to the cluster. */
export class Recorder {
  readonly #cluster: ClusterView;
  readonly #entries: Entries;
  readonly #dispatches: Dispatches;
  /**
   * Maps each response that a server may replay for a retried request to its ledger entry's ID, so that the write is
   * not counted twice.
   */
  readonly #replayable = new Map<string, number>();
  /** By region, the request in flight for the ID of the region's log, so that a burst of writes shares one request. */
  readonly #logReads = new Map<string, Promise<string | undefined>>();

  constructor(cluster: ClusterView, entries: Entries) {
    this.#cluster = cluster;
    this.#entries = entries;
    this.#dispatches = new Dispatches(entries);
  }

  record(write: ApiWrite): void {
    const entries = this.#entries;
    const regions = this.#cluster.regions.map(({ name }) => name);
    const found = readUserWrite(write, regions);
    if (found === undefined) return;
    const { entry, isDispatch } = found;
    for (const deletion of found.possibleDeletions) entries.add(deletion);
    const id = entry && this.#enter(entry, isDispatch ? "dispatch" : write.idempotencyKey);
    if (isDispatch && (found.isOutcomeUnknown || write.status === 200))
      this.#dispatches.record(found.fingerprint, write, id);
    if (found.isRestore) {
      for (const it of entries.of(found.region)) entries.update(it.id, { log: beforeRollback(it.log) });
    }
    if (write.method === "DELETE" && write.status === 200) this.#withdraw(write.url);
    entries.save();
  }

  /**
   * Resolves once the ledger entries so far have their `log` field: the ID of the region's log that took the write,
   * which is fetched asynchronously.
   */
  async flush(): Promise<void> {
    await Promise.all(this.#logReads.values());
  }

  #enter(entry: NewEntry, key: string | undefined): number {
    const response = [key, entry.region, keyOf(entry), entry.index, entry.queue?.id].join(" ");
    const known = this.#replayable.get(response);
    if (known !== undefined) return known;
    const id = this.#entries.add(entry);
    if (key !== undefined) this.#replayable.set(response, id);
    void this.#readLog(entry.queue?.region ?? entry.region).then((log) => {
      this.#entries.update(id, { log });
      this.#entries.save();
    });
    return id;
  }

  #readLog(name: string): Promise<string | undefined> {
    const region = this.#cluster.region(name);
    const reading =
      this.#logReads.get(name) ??
      fromAnyServer(region, (server) => readLog(region, server, { timeoutMs: 2_000 })).finally(() =>
        this.#logReads.delete(name),
      );
    this.#logReads.set(name, reading);
    return reading;
  }

  #withdraw(url: string): void {
    const id = /^\/v1\/queued-write\/([^?]+)/.exec(url)?.[1];
    const entry = id === undefined ? undefined : this.#entries.all().find(({ queue }) => queue?.id === id);
    if (entry !== undefined) this.#entries.update(entry.id, { count: 0 });
  }
}
