// NATS cluster administration, for servers that run their own NATS nodes. In this file, `system` is a connection to the
// system account, and `connection` is a connection to the account that owns the region's streams.
import { jetstreamManager } from "@nats-io/jetstream";
import { errors, headers, type NatsConnection } from "@nats-io/nats-core";
import { isAtLeast, SteppeError } from "@steppe/model";
import type { RaftGroup } from "../log.ts";
import { type ClusterInfo, JetStreamRefusal, LEADER_ELECTED, parse, replicasOf } from "./jetstream-api.ts";
import { SNAPSHOT_STREAM_PREFIX } from "./jetstream-snapshots.ts";
import { identityOf } from "./jetstream-stream.ts";
import { epochOf, logStreams, streamNames } from "./region-logs.ts";
import { logNames, regionNames } from "./region-name.ts";

/** Query timeout. A group without a leader does not respond, and no caller can afford to wait for an election. */
const QUERY_TIMEOUT_MS = 1000;
const CHANGE_TIMEOUT_MS = 5000;
/** A node that transfers leadership may have a slow disk, and answers only between its syncs. */
const TRANSFER_TIMEOUT_MS = 20_000;
const NOT_A_MEMBER = 10044;
/** Expects a stream name that cannot exist, so the leader rejects the message without replicating it. */
const NEVER_STORED = headers();
NEVER_STORED.set("Nats-Expected-Stream", "*");

/** One node's own view of itself. */
export interface NodeState {
  /** False after a write error, or after its removal from the cluster: nats-server then runs on without JetStream. */
  readonly isEnabled: boolean;
  /** Members of the metadata group, as far as this node knows. */
  readonly clusterSize: number;
  /** The failures of NATS's own health check, each with the stream that it is about. */
  readonly failures: readonly { readonly text: string; readonly stream: string | undefined }[];
  /** The stream replicas stored on this node. */
  readonly streams: readonly { readonly name: string; readonly last: number; readonly missing: number }[];
  /** This node's replica of the region's newest log. Undefined if there is none, or the stream has no leader. */
  readonly log: LogReplicaState | undefined;
}

export interface LogReplicaState {
  readonly stream: string;
  readonly epoch: number;
  /** Name of the stream's Raft group. */
  readonly group: string;
  /** The nodes that have a replica, sorted. */
  readonly members: readonly string[];
}

interface JetStreamReport {
  readonly disabled?: boolean;
  readonly meta_cluster?: ClusterInfo & { readonly cluster_size: number };
  readonly account_details?: readonly {
    readonly stream_detail?: readonly {
      readonly name: string;
      readonly cluster?: ClusterInfo;
      readonly state: { readonly messages: number; readonly first_seq: number; readonly last_seq: number };
    }[];
  }[];
}

interface HealthReport {
  readonly errors?: readonly { readonly error: string; readonly stream?: string }[];
}

interface StreamInfo {
  readonly config: { readonly num_replicas: number; readonly description?: string; readonly subjects: [string] };
  readonly cluster?: ClusterInfo;
}

/** A stream's Raft group. `subject` is where log records are published; a snapshot stream has none. */
export type StreamGroup = RaftGroup & { readonly subject?: string };

/**
 * `syncMs` is how long the node's syncs take. The queries wait for several of them, one after the other, and would pile up
 * in NATS if they were given up sooner.
 */
export async function inspectNode(system: NatsConnection, region: string, syncMs = 0): Promise<NodeState> {
  const timeoutMs = QUERY_TIMEOUT_MS + 10 * syncMs;
  const node = `$SYS.REQ.SERVER.${system.info?.server_id}`;
  const [{ data: report }, { data: health }] = await Promise.all([
    request<{ data: JetStreamReport }>(system, `${node}.JSZ`, { accounts: true, streams: true }, timeoutMs),
    request<{ data: HealthReport }>(system, `${node}.HEALTHZ`, { details: true }, timeoutMs),
  ]);
  const streams = report.account_details?.flatMap(({ stream_detail = [] }) => stream_detail) ?? [];
  const names = regionNames(region);
  const stream = logStreams(
    streams.map(({ name }) => name),
    names,
  ).at(-1);
  const { cluster } = streams.find(({ name }) => name === stream) ?? {};
  // A follower does not list itself.
  const members = [...new Set([system.info?.server_name ?? "", ...replicasOf(cluster).map(({ name }) => name)])].sort();
  const group = cluster?.leader && cluster.raft_group;
  return {
    isEnabled: report.disabled !== true,
    clusterSize: report.meta_cluster?.cluster_size ?? 0,
    log: stream && group ? { stream, epoch: epochOf(stream, names), group, members } : undefined,
    failures: (health.errors ?? []).map((it) => ({ text: it.error, stream: it.stream })),
    streams: streams.map(({ name, state: { messages, first_seq, last_seq } }) => ({
      name,
      last: last_seq,
      // Steppe deletes records only at the start of a stream.
      missing: messages === 0 ? 0 : last_seq - first_seq + 1 - messages,
    })),
  };
}

/** The Raft group of all nodes, which places streams, as its leader sees it. Rejects while there is no leader. */
export async function metadataGroup(system: NatsConnection): Promise<RaftGroup> {
  const { data } = await request<{ data: JetStreamReport }>(system, "$SYS.REQ.SERVER.PING.JSZ", { leader_only: true });
  return { name: "metadata", size: data.meta_cluster?.cluster_size ?? 0, members: replicasOf(data.meta_cluster) };
}

/**
 * The Raft groups of the region's newest log (first) and of its snapshots; empty if the region has no log. Rejects
 * while the log or the metadata group has no leader. A snapshot's group without a leader is listed with no members.
 */
export async function streamGroups(connection: NatsConnection, region: string): Promise<StreamGroup[]> {
  const names = regionNames(region);
  const all = await streamNames(await jetstreamManager(connection, { checkAPI: false, timeout: QUERY_TIMEOUT_MS }));
  const log = logStreams(all, names).at(-1);
  if (log === undefined) return [];
  const info = await streamInfo(connection, log);
  const { snapshotPrefix } = logNames(names, identityOf(info.config.description ?? "", log));
  const prefix = SNAPSHOT_STREAM_PREFIX + snapshotPrefix;
  const snapshots = all.filter((name) => name.startsWith(prefix) && /^\d+$/.test(name.slice(prefix.length)));
  const groupOf = (name: string, { config, cluster }: StreamInfo): RaftGroup => ({
    name,
    size: config.num_replicas,
    members: replicasOf(cluster),
  });
  const ofSnapshot = (name: string) =>
    streamInfo(connection, name).then(
      (it) => groupOf(name, it),
      () => ({ name, size: info.config.num_replicas, members: [] }),
    );
  return [
    { ...groupOf(log, info), subject: info.config.subjects[0] },
    ...(await Promise.all(snapshots.map(ofSnapshot))),
  ];
}

/**
 * Whether the connected node has no route for a stream's writes, although the stream has a leader. Raft and the
 * JetStream API can still work then, because they use the system account's route. A merely slow leader gives false.
 */
export async function isUnrouted(connection: NatsConnection, subject: string): Promise<boolean> {
  try {
    await connection.request(subject, "", { timeout: QUERY_TIMEOUT_MS, headers: NEVER_STORED });
    return false;
  } catch (error) {
    return error instanceof errors.RequestError && error.isNoResponders();
  }
}

export async function setReplicas(connection: NatsConnection, stream: string, count: number): Promise<void> {
  const manager = await jetstreamManager(connection, { checkAPI: false, timeout: CHANGE_TIMEOUT_MS });
  await manager.streams.update(stream, { num_replicas: count });
}

/** Makes the connected node step down from the streams that it leads. Resolves with the log's new leader, if any. */
export async function stepDownFromStreams(connection: NatsConnection, region: string): Promise<string | undefined> {
  const stepDown = async ({ name, members }: RaftGroup) => {
    if (members.find(({ leader }) => leader)?.name !== connection.info?.server_name) return undefined;
    const elected = connection.subscribe(LEADER_ELECTED + name, { max: 1, timeout: QUERY_TIMEOUT_MS });
    await request(connection, `$JS.API.STREAM.LEADER.STEPDOWN.${name}`);
    for await (const advisory of elected) return advisory.json<{ leader: string }>().leader;
    return undefined;
  };
  const [log] = await Promise.all((await streamGroups(connection, region)).map(stepDown));
  return log;
}

/** Makes the connected node step down if it leads the metadata group. */
export async function stepDownFromCluster(system: NatsConnection): Promise<void> {
  const { server_id: id, server_name: name } = system.info ?? {};
  const { data } = await request<{ data?: JetStreamReport }>(system, `$SYS.REQ.SERVER.${id}.JSZ`);
  if (data?.meta_cluster?.leader === name) await request(system, "$JS.API.META.LEADER.STEPDOWN");
}

/**
 * Transfers each group that the connected node leads to a candidate that is an up-to-date member, if there is one.
 * Resolves with the names of the transferred groups. Unlike `stepDownFromStreams`, this needs no response from another
 * node. Before nats-server 2.11, NATS chooses the successor itself.
 */
export async function transferLeadership(
  system: NatsConnection,
  connection: NatsConnection,
  candidates: readonly string[],
): Promise<string[]> {
  const { server_id: id, server_name: self, version = "" } = system.info ?? {};
  const body = { accounts: true, streams: true };
  const { data } = await request<{ data: JetStreamReport }>(
    system,
    `$SYS.REQ.SERVER.${id}.JSZ`,
    body,
    TRANSFER_TIMEOUT_MS,
  );
  const streams = data.account_details?.flatMap(({ stream_detail = [] }) => stream_detail) ?? [];
  // The metadata group is last, because no stream's leader steps down while that group has no leader.
  const groups = [
    ...streams.map(({ name, cluster }) => ({ name, cluster, on: connection, api: `STREAM.LEADER.STEPDOWN.${name}` })),
    { name: "metadata", cluster: data.meta_cluster, on: system, api: "META.LEADER.STEPDOWN" },
  ];
  const transferred: string[] = [];
  for (const { name, cluster, on, api } of groups) {
    const successor = cluster?.replicas?.find((it) => it.current && candidates.includes(it.name));
    if (cluster?.leader !== self || successor === undefined) continue;
    const choice = isAtLeast(version, "2.11") ? { placement: { preferred: successor.name } } : {};
    await request(on, `$JS.API.${api}`, choice, TRANSFER_TIMEOUT_MS);
    transferred.push(name);
  }
  return transferred;
}

/**
 * Removes a node from the cluster; NATS then reassigns its replicas. Returns false if there is no such node. `node` is
 * a name or a peer ID, because restarted nodes know a dead node only by its peer ID. Rejects with `no-quorum` if
 * NATS refused or nobody received the request, and otherwise with `outcome-unknown`.
 */
export async function removeNode(system: NatsConnection, node: string): Promise<boolean> {
  for (const body of [{ peer: node }, { peer_id: node }]) {
    try {
      await request(system, "$JS.API.SERVER.REMOVE", body, CHANGE_TIMEOUT_MS);
      return true;
    } catch (error) {
      if (!(error instanceof JetStreamRefusal && error.code === NOT_A_MEMBER)) throw removalError(node, error as Error);
    }
  }
  return false;
}

function removalError(node: string, cause: Error): SteppeError {
  if (cause instanceof JetStreamRefusal || (cause instanceof errors.RequestError && cause.isNoResponders()))
    return new SteppeError("no-quorum", `NATS did not remove ${node}: ${cause.message}`, { cause });
  const text = `No response from NATS: ${node} may or may not be removed; check with \`steppe operator raft list-peers\``;
  return new SteppeError("outcome-unknown", text, { cause });
}

async function streamInfo(connection: NatsConnection, stream: string): Promise<StreamInfo> {
  const info = await request<StreamInfo>(connection, `$JS.API.STREAM.INFO.${stream}`);
  if (!info.cluster?.leader) throw new Error(`stream ${stream} has no leader`);
  return info;
}

async function request<T>(
  connection: NatsConnection,
  subject: string,
  body = {},
  timeout = QUERY_TIMEOUT_MS,
): Promise<T> {
  return parse<T>({ message: await connection.request(subject, JSON.stringify(body), { timeout }), repeated: false });
}
