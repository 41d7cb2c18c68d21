import { headers } from "@nats-io/nats-core";
import type { LogReplica } from "../log.ts";
import { type Answer, type NatsRequests, RequestError } from "./nats-requests.ts";
import { majorityHeardMs } from "./stream-leader.ts";

// The JetStream API calls that an open log makes. Unlike setup calls, these bypass the client library, because they
// must report whether the request was sent, and fail immediately when the connection breaks.

/** An error response of the JetStream API. `code` is the response's `err_code`. */
export class JetStreamRefusal extends Error {
  readonly code: number;
  /** True if the request was sent more than once, so another attempt may have succeeded. */
  readonly repeated: boolean;

  constructor(code: number, description: string, repeated: boolean) {
    super(description);
    this.name = "JetStreamRefusal";
    this.code = code;
    this.repeated = repeated;
  }
}

/** https://github.com/nats-io/nats-server/blob/main/server/errors.json */
export const ERR = {
  accountResources: 10002,
  noPeers: 10005,
  unavailable: 10008,
  insufficientResources: 10023,
  memoryResources: 10028,
  notEnabledForAccount: 10039,
  storageResources: 10047,
  messageTooLarge: 10054,
  streamNameInUse: 10058,
  noMessageFound: 10037,
  deleteFailed: 10057,
  streamNotFound: 10059,
  wrongLastSequence: 10071,
  replicasNotSupported: 10074,
  notEnabled: 10076,
  storeFailed: 10077,
  headerTooLarge: 10097,
  sealed: 10109,
} as const;

/** Subject prefix of the advisories that announce a stream's new leader. The stream's name follows. */
export const LEADER_ELECTED = "$JS.EVENT.ADVISORY.STREAM.LEADER_ELECTED.";

export interface StreamState {
  /** Creation time, which distinguishes the stream from a recreated stream of the same name. */
  readonly created: string;
  readonly replicas: number;
  readonly description: string;
  /** A sealed stream accepts no more records. */
  readonly sealed: boolean;
  readonly firstSeq: number;
  readonly lastSeq: number;
  readonly members: readonly LogReplica[];
  /** Milliseconds since the stream's leader had last heard from a majority, when it answered. */
  readonly majorityHeardMs: number;
}

const EMPTY = new Uint8Array(0);
/** Resend interval. A request that arrives while the stream has no leader may never get a response. */
const RESEND_MS = 500;

/**
 * Fetches the stream's state from its leader. Rejects with `RequestError` if the response comes from a replica that may
 * be stale (see `stream-leader.ts`).
 */
export async function streamState(
  requests: NatsRequests,
  stream: string,
  timeoutMs: number,
  signal?: AbortSignal,
): Promise<StreamState> {
  const answer = await requests.request(`$JS.API.STREAM.INFO.${stream}`, EMPTY, timeoutMs, signal, {
    resendMs: RESEND_MS,
  });
  const { created, config, state, cluster } = parse<{
    created: string;
    config: { num_replicas: number; description?: string; sealed?: boolean };
    state: { first_seq: number; last_seq: number; messages: number };
    cluster?: ClusterInfo;
  }>(answer);
  const status = { replicas: config.num_replicas, members: replicasOf(cluster) };
  const heardMs = majorityHeardMs(status);
  if (heardMs === undefined) {
    const text = `stream ${stream} has no leader with a quorum, according to the connected NATS node`;
    throw new RequestError("no-answer", text);
  }
  return {
    ...status,
    majorityHeardMs: heardMs,
    created,
    description: config.description ?? "",
    sealed: config.sealed === true,
    firstSeq: state.messages === 0 ? state.last_seq + 1 : state.first_seq,
    lastSeq: state.last_seq,
  };
}

/** A Raft group as JetStream reports it. An unclustered server omits the group, or lists only itself. */
export interface ClusterInfo {
  readonly raft_group?: string;
  readonly leader?: string;
  readonly replicas?: readonly {
    readonly name: string;
    readonly current: boolean;
    readonly offline?: boolean;
    readonly lag?: number;
    /** Nanoseconds. */
    readonly active: number;
  }[];
}

export function replicasOf(cluster: ClusterInfo | undefined): LogReplica[] {
  const { leader = "", replicas = [] } = cluster ?? {};
  const leading = { name: leader || "nats", leader: true, current: true, offline: false, lag: 0, silentMs: 0 };
  const others = replicas.map(({ name, current, offline = false, lag = 0, active }) => {
    // For a node not seen since the leader started, NATS reports a sentence with the peer ID instead of a name.
    const known = /\(peerID: (\w+)\)$/.exec(name)?.[1] ?? name;
    return { name: known, leader: false, current, offline, lag, silentMs: active / 1e6 };
  });
  // While no leader is elected, there are only followers.
  return leader === "" && others.length > 0 ? others : [leading, ...others];
}

/** Makes a consumer that pushes every message from sequence `from` on to `deliver`. */
export async function createPushConsumer(
  requests: NatsRequests,
  stream: string,
  options: { readonly deliver: string; readonly from: number; readonly heartbeatMs: number },
  timeoutMs: number,
  signal: AbortSignal,
): Promise<void> {
  const config = {
    deliver_subject: options.deliver,
    deliver_policy: "by_start_sequence",
    opt_start_seq: options.from,
    ack_policy: "none",
    max_deliver: 1,
    replay_policy: "instant",
    flow_control: true,
    idle_heartbeat: options.heartbeatMs * 1e6,
    // NATS deletes the consumer after 10 s without a subscriber, since a crashed server cannot clean up.
    inactive_threshold: 10e9,
    // The tail tracks its own position, so the consumer's state need not be durable or replicated.
    mem_storage: true,
    num_replicas: 1,
    // A direct consumer, as NATS mirrors use, needs only the stream's leader. Other kinds wait for the metadata leader.
    // They may also be placed on a follower, which can stop, and which learns late what is committed. The cost is that
    // the leader sends every record to every reader.
    direct: true,
  };
  const body = new TextEncoder().encode(JSON.stringify({ stream_name: stream, config }));
  parse(await requests.request(`$JS.API.CONSUMER.CREATE.${stream}`, body, timeoutMs, signal));
}

/** The payload at a sequence; undefined when the leader does not have it (yet). */
export async function getMessage(
  requests: NatsRequests,
  stream: string,
  seq: number,
  timeoutMs: number,
  signal?: AbortSignal,
): Promise<Uint8Array | undefined> {
  const body = new TextEncoder().encode(JSON.stringify({ seq }));
  const answer = await requests.request(`$JS.API.STREAM.MSG.GET.${stream}`, body, timeoutMs, signal);
  try {
    return Buffer.from(parse<{ message: { data?: string } }>(answer).message.data ?? "", "base64");
  } catch (error) {
    if (error instanceof JetStreamRefusal && error.code === ERR.noMessageFound) return undefined;
    throw error;
  }
}

const NEVER_LAST = headers();
NEVER_LAST.set("Nats-Expected-Last-Sequence", String(Number.MAX_SAFE_INTEGER));

/**
 * The last sequence that the stream's leader has assigned, committed or not. Undefined on an unexpected response.
 *
 * Publishes with a precondition that never holds, and parses the sequence from the rejection. This costs a fraction of
 * a `streamState` request, which every node of the cluster parses. Before nats-server 2.12, the rejected message may be
 * replicated like a record.
 */
export async function lastSequence(requests: NatsRequests, subject: string): Promise<number | undefined> {
  const { message } = await requests.request(subject, EMPTY, RESEND_MS, undefined, { headers: NEVER_LAST });
  const { error } = message.json<{ error?: { err_code?: number; description?: string } }>();
  const digits = error?.err_code === ERR.wrongLastSequence ? /: (\d+)$/.exec(error.description ?? "")?.[1] : undefined;
  return digits === undefined ? undefined : Number(digits);
}

/** Parses a JetStream API response. Throws `JetStreamRefusal` for an error response. */
export function parse<T>({ message, repeated }: Answer): T {
  const body = message.json<T & { error?: { code: number; err_code?: number; description?: string } }>();
  if (body.error !== undefined) {
    throw new JetStreamRefusal(body.error.err_code ?? body.error.code, body.error.description ?? "refused", repeated);
  }
  return body;
}
