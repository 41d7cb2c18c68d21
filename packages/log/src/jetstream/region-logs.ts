import {
  DiscardPolicy,
  JetStreamApiError,
  type JetStreamManager,
  jetstreamManager,
  RetentionPolicy,
  StorageType,
  type StreamConfig,
} from "@nats-io/jetstream";
import { type NatsConnection, PermissionViolationError } from "@nats-io/nats-core";
import type { Clock } from "@steppe/model";
import { type LogIdentity, markOf, type RecordMark } from "../identity.ts";
import { LeaderlessLogError } from "../log.ts";
import { ReplicasError } from "../replicas-error.ts";
import { ERR, JetStreamRefusal, parse, type StreamState, streamState } from "./jetstream-api.ts";
import { createSnapshotStore, type SnapshotStore } from "./jetstream-snapshots.ts";
import { identityOf } from "./jetstream-stream.ts";
import { createNatsLink } from "./nats-link.ts";
import { createNatsRequests, type NatsRequests } from "./nats-requests.ts";
import { logNames, type RegionNames, regionNames } from "./region-name.ts";

/** One log of a region, as the NATS cluster has it. */
export interface FoundLog {
  readonly identity: LogIdentity;
  /** Index of the oldest record kept, and of the newest. */
  readonly first: number;
  readonly last: number;
  /** A sealed log accepts no more records, because a newer log has replaced it or is about to. */
  readonly sealed: boolean;
  /** How many indexes an operator's rebuild left out between the entries that it kept and the base. */
  readonly skipped?: number | undefined;
}

/** The current and superseded logs of a region in NATS. Every call rejects while the cluster has no leader. */
export interface RegionLogs {
  /**
   * Lists the logs by ascending epoch, omitting superseded logs that do not respond. Rejects with `LeaderlessLogError`
   * if the newest log does not respond.
   */
  list(): Promise<FoundLog[]>;
  /** The mark of the record at `index`; undefined if the log has no such record. */
  markAt(log: LogIdentity, index: number): Promise<RecordMark | undefined>;
  /** Creates a log. Returns false if another server has already created a log of that epoch. */
  create(identity: LogIdentity, skipped?: number): Promise<boolean>;
  /** Makes the log reject all further appends. */
  seal(log: LogIdentity): Promise<void>;
  snapshots(log: LogIdentity): SnapshotStore;
  close(): void;
}

const SNAPSHOT_RETRY_MS = 30_000;
const REQUEST_TIMEOUT_MS = 2000;
/** Resend interval for listing streams. Short, since NATS drops requests during an election and startup is waiting. */
const LIST_RESEND_MS = 100;
const LIST_TIMEOUT_MS = 1000;

export interface RegionLogsOptions {
  /** Owned by the caller. */
  readonly connection: NatsConnection;
  readonly region: string;
  /** Replica count for newly created logs. */
  readonly replicas: number;
  readonly clock: Clock;
}

export async function openRegionLogs({ connection, region, replicas, clock }: RegionLogsOptions): Promise<RegionLogs> {
  const names = regionNames(region);
  const link = createNatsLink(connection, clock);
  const requests = createNatsRequests(connection, link, clock);
  const manager = await jetstreamManager(connection, { checkAPI: false, timeout: REQUEST_TIMEOUT_MS * 2 });
  return {
    async list() {
      const streams = logStreams(await streamNamesOnceElected(requests), names);
      const find = async (stream: string) => {
        const state = await streamState(requests, stream, REQUEST_TIMEOUT_MS).catch((cause: unknown) => {
          const isGone = cause instanceof JetStreamRefusal && cause.code === ERR.streamNotFound;
          // An older log is safe to omit: it was sealed before its successor was created, which starts after its end.
          if (isGone || stream !== streams.at(-1)) return undefined;
          throw new LeaderlessLogError(stream, async () => void (await manager.streams.delete(stream)), { cause });
        });
        return state === undefined ? [] : [foundLog(stream, state)];
      };
      return (await Promise.all(streams.map(find))).flat();
    },

    async markAt(log, index) {
      const message = await manager.streams
        .getMessage(logNames(names, log).stream, { seq: index - log.base })
        .catch((error: unknown) => (isNoMessage(error) ? null : Promise.reject(error)));
      return message === null ? undefined : markOf({ index, payload: message.data });
    },

    async create(identity, skipped) {
      try {
        await addStream(manager, streamConfig(names, identity, replicas, skipped));
        return true;
      } catch (error) {
        const code = (error as { code?: number }).code;
        if (code === ERR.streamNameInUse) return false;
        throw error;
      }
    },

    async seal(log) {
      // A seal implies both denials, and NATS refuses an update that lifts them. They are explicit because the update is
      // merged into the stream leader's configuration, which can lack a seal that the cluster's metadata already has.
      const config: Partial<StreamConfig> = { sealed: true, deny_delete: true, deny_purge: true };
      await manager.streams.update(logNames(names, log).stream, config);
    },

    snapshots: (log) =>
      createSnapshotStore({
        connection,
        manager,
        clock,
        replicas,
        prefix: logNames(names, log).snapshotPrefix,
        logStream: logNames(names, log).stream,
        retryTimeoutMs: SNAPSHOT_RETRY_MS,
      }),

    close() {
      requests.close();
      link.close();
    },
  };
}

export async function streamNames(manager: JetStreamManager): Promise<string[]> {
  const names: string[] = [];
  for await (const name of manager.streams.names()) names.push(name);
  return names;
}

async function streamNamesOnceElected(requests: NatsRequests): Promise<string[]> {
  const names: string[] = [];
  for (;;) {
    const body = new TextEncoder().encode(JSON.stringify({ offset: names.length }));
    const answer = await requests.request("$JS.API.STREAM.NAMES", body, LIST_TIMEOUT_MS, undefined, {
      resendMs: LIST_RESEND_MS,
    });
    const { streams, total } = parse<{ streams: string[] | null; total: number }>(answer);
    names.push(...(streams ?? []));
    if (!streams?.length || names.length >= total) return names;
  }
}

/** Selects the region's log streams, sorted by ascending epoch. */
export function logStreams(streams: readonly string[], names: RegionNames): string[] {
  return streams
    .filter((name) => name === names.stream || (name.startsWith(`${names.stream}@`) && /@\d+$/.test(name)))
    .sort((a, b) => epochOf(a, names) - epochOf(b, names));
}

export function epochOf(stream: string, names: RegionNames): number {
  return Number(stream.slice(names.stream.length + 1));
}

export function streamConfig(names: RegionNames, identity: LogIdentity, replicas: number, skipped = 0) {
  const { stream, logSubject } = logNames(names, identity);
  const { base, epoch, id } = identity;
  return {
    name: stream,
    subjects: [logSubject],
    description: JSON.stringify(epoch === 0 ? { base } : { base, epoch, id, skipped: skipped || undefined }),
    retention: RetentionPolicy.Limits,
    storage: StorageType.File,
    discard: DiscardPolicy.New,
    num_replicas: replicas,
    max_msgs: -1,
    max_bytes: -1,
    max_age: 0,
    max_msg_size: -1,
    // Truncation needs both deleting and purging; see `JetStreamLog.truncate`.
    deny_delete: false,
    deny_purge: false,
  };
}

/** Creates a stream. If NATS cannot place the configured number of replicas, the error says how to fix that. */
export async function addStream(manager: JetStreamManager, config: ReturnType<typeof streamConfig>): Promise<void> {
  try {
    await manager.streams.add(config);
  } catch (cause) {
    const { code, message } = cause as { code?: number; message?: string };
    if (code === ERR.replicasNotSupported) throw new ReplicasError(config.num_replicas);
    if (code !== ERR.noPeers) throw cause;
    // This error is retryable: the missing nodes may still be starting.
    const remedy = `nats.replicas is ${config.num_replicas}: start that many JetStream nodes, or lower it`;
    throw new Error(`${message}; ${remedy}`, { cause });
  }
}

/**
 * Whether NATS refuses a stream of that many replicas for lack of running nodes. Only its system account can count the
 * nodes, so this creates an empty stream, and deletes it again. Gives false if the account may not create that
 * stream, and rejects while the cluster has no leader.
 */
export async function lacksNodesFor(connection: NatsConnection, region: string, replicas: number): Promise<boolean> {
  const { streams } = await jetstreamManager(connection, { checkAPI: false, timeout: REQUEST_TIMEOUT_MS });
  const { stream, logSubject } = regionNames(region);
  const name = `${stream}@probe`;
  const remove = () => streams.delete(name).catch(() => false);
  // Adding a stream that an interrupted probe has left would succeed on any number of nodes.
  await remove();
  try {
    await streams.add({ name, subjects: [`${logSubject}.probe`], num_replicas: replicas });
  } catch (error) {
    if (error instanceof JetStreamApiError && error.code !== ERR.unavailable) return error.code === ERR.noPeers;
    if ((error as Error).cause instanceof PermissionViolationError) return false;
    throw error;
  }
  await remove();
  return false;
}

function foundLog(stream: string, { description, firstSeq, lastSeq, sealed }: StreamState): FoundLog {
  const identity = identityOf(description, stream);
  const { skipped } = JSON.parse(description) as Pick<FoundLog, "skipped">;
  return { identity, first: identity.base + firstSeq, last: identity.base + lastSeq, sealed, skipped };
}

function isNoMessage(error: unknown): boolean {
  return (error as { code?: number }).code === ERR.noMessageFound;
}
