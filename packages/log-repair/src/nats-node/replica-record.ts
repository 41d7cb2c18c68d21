// What a NATS node knows of its replica of the log. This record is kept beside NATS's store, so it outlasts damage to
// the store and a reset.
//
// A healthy node records which nodes have a replica. Before each start of nats-server, and before a store is discarded,
// the agent adds the replica's last entry (`replica-end.ts`), which makes the node a witness: it can tell how far the
// log reached (`witnesses.ts`). Once a majority of the replicas are witnesses and have been reset, the old log can
// commit nothing more, even if a missing server is only cut off.
import { readdir, readFile } from "node:fs/promises";
import { join } from "node:path";
import { isDeepStrictEqual } from "node:util";
import { createMutex } from "@steppe/concurrency";
import { replaceFile } from "@steppe/log";
import { type LogReplicaState, logStreams, type NodeState, regionNames } from "@steppe/log/nats";
import { createFiles } from "@steppe/runtime";
import { accountsOf } from "./accounts.ts";
import { orIfGone } from "./blocks.ts";
import { replicaEnd, UNKNOWN_END } from "./replica-end.ts";

const FORMAT = 1;

export interface KnownReplica extends LogReplicaState {
  /** The generation (the count of resets) of the NATS cluster that the replica belonged to. */
  readonly generation: number;
  /** The size of that cluster's metadata group, and so the number of servers that may have acknowledged writes. */
  readonly clusterSize: number;
  /** The highest sequence that the replica had at any stop of nats-server. Cleared when the node is healthy again. */
  readonly end?: number | undefined;
}

export class ReplicaRecord {
  readonly #path: string;
  readonly #region: string;
  #known: KnownReplica | undefined;
  readonly #inOrder = createMutex();

  constructor(folder: string, region: string) {
    this.#path = join(folder, "replica.json");
    this.#region = region;
  }

  get known(): KnownReplica | undefined {
    return this.#known;
  }

  /**
   * An unreadable file is treated as missing. If the log must be rebuilt, this node then cannot say how far it reached.
   */
  async load(): Promise<void> {
    const { format, replica } = await readFile(this.#path, "utf8")
      .then(JSON.parse)
      .catch(() => ({}));
    if (format === FORMAT) this.#known = replica;
  }

  /**
   * Updates the stored record of this node's log replica while nats-server runs. Only a healthy node starts a new
   * record, because a node that is catching up may lack entries that it once confirmed.
   */
  note({ log, clusterSize }: NodeState, generation: number, isHealthy: boolean): Promise<void> {
    return this.#update(async (known) => {
      if (isHealthy && log !== undefined) return { ...log, generation, clusterSize };
      if (known?.generation !== generation) return known;
      if (log?.group === known.group) return { ...known, members: log.members, clusterSize };
      // Never lower the size: a node with an empty store reports only an assumed cluster size.
      return { ...known, clusterSize: Math.max(clusterSize, known.clusterSize) };
    });
  }

  /** Deletes the record. Called once the log's leader no longer lists this node as a replica. */
  forget(): Promise<void> {
    return this.#update(async () => undefined);
  }

  /**
   * Records the last sequence of this node's log replica. Call it while nats-server is stopped, before a start or reset
   * changes the store. `shutDown` is the node's name if nats-server shut down cleanly, which lets `replicaEnd` ignore
   * the node's own uncommitted proposals.
   */
  measure(store: string, generation: number, shutDown?: string): Promise<void> {
    return this.#update(async (known) => {
      if (known === undefined) return undefined;
      const [system, account] = accountsOf(generation);
      const streams = join(store, account, "streams");
      const newest = logStreams(await readdir(streams).catch(orIfGone([])), regionNames(this.#region)).at(-1);
      if (newest === undefined) return known;
      const isSame = newest === known.stream && generation === known.generation;
      const end = isSame
        ? await replicaEnd(join(streams, newest), join(store, system, "_js_", known.group), shutDown)
        : UNKNOWN_END;
      return { ...known, end: Math.max(end, known.end ?? 0) };
    });
  }

  #update(change: (known: KnownReplica | undefined) => Promise<KnownReplica | undefined>): Promise<void> {
    return this.#inOrder(async () => {
      const replica = await change(this.#known);
      if (isDeepStrictEqual(replica, this.#known)) return;
      await replaceFile(createFiles(), this.#path, Buffer.from(`${JSON.stringify({ format: FORMAT, replica })}\n`));
      this.#known = replica;
    });
  }
}
