// What a node knows of its replica of the log. It is kept beside the store, so it outlasts damage to the store and a reset.
//
// A healthy node records which nodes have a replica. Before each start of nats-server, and before a store is discarded, the
// agent adds the replica's last entry (`replica-end.ts`), which makes the node a witness (`witnesses.ts`). Once a majority of
// the replicas are witnesses and have been reset, the old log can commit nothing more, even if a missing server is only cut off.
import { readdir, readFile } from "node:fs/promises";
import { join } from "node:path";
import { isDeepStrictEqual } from "node:util";
import { replaceFile } from "@steppe/log";
import { type LogReplicaState, logStreams, type NodeState, regionNames } from "@steppe/log/nats";
import { createMutex } from "@steppe/model";
import { createFiles } from "@steppe/runtime";
import { orIfGone } from "./blocks.ts";
import { accountsOf } from "./config-file.ts";
import { replicaEnd, UNKNOWN_END } from "./replica-end.ts";

const FORMAT = 1;

export interface KnownReplica extends LogReplicaState {
  /** Of the cluster that had the replica. */
  readonly generation: number;
  /** Members of its metadata group. The server of each may acknowledge writes. */
  readonly clusterSize: number;
  /** The highest sequence that the replica had at any stop of nats-server. Absent if it has been healthy since. */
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

  /** A file that cannot be read counts as none: the node then vouches for nothing. */
  async load(): Promise<void> {
    const { format, replica } = await readFile(this.#path, "utf8")
      .then(JSON.parse)
      .catch(() => ({}));
    if (format === FORMAT) this.#known = replica;
  }

  /** While nats-server runs. Only a healthy node starts a record: one that catches up may lack what it once confirmed. */
  note({ log, clusterSize }: NodeState, generation: number, isHealthy: boolean): Promise<void> {
    return this.#update(async (known) => {
      if (isHealthy && log !== undefined) return { ...log, generation, clusterSize };
      if (known?.generation !== generation) return known;
      if (log?.group === known.group) return { ...known, members: log.members, clusterSize };
      // A node with an empty store only assumes the cluster's size.
      return { ...known, clusterSize: Math.max(clusterSize, known.clusterSize) };
    });
  }

  /** Once the log's leader has the node as a spare. */
  forget(): Promise<void> {
    return this.#update(async () => undefined);
  }

  /** While nats-server is stopped, and before it or a reset changes the store. `shutDown`: see `replicaEnd`. */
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
