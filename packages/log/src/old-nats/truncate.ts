/**
 * Truncation for nats-server before 2.10. Once 2.10 is required, streams can always be purged instead.
 *
 * When an older version replays a replicated stream's Raft log after a restart, it ignores the upper bound of a purge.
 * The replay then drops acknowledged records that no snapshot covers (nats-server issue 4196, pull request 4357).
 * Single deletions replay correctly, so on those versions records are deleted one by one, about 6,000 a second.
 */
import { isAtLeast } from "@steppe/model";
import { ERR, JetStreamRefusal, parse } from "../jetstream/jetstream-api.ts";
import type { NatsRequests } from "../jetstream/nats-requests.ts";

/** Concurrent deletions: enough to hide the round trips, few enough to leave room for appends. */
const WINDOW = 128;

export interface DeleteContext {
  readonly requests: NatsRequests;
  readonly stream: string;
  readonly requestTimeoutMs: number;
}

/** Whether a stream with that many replicas may be purged on a server of this version. */
export function mayPurge(replicas: number, serverVersion: string): boolean {
  return replicas === 1 || isAtLeast(serverVersion, "2.10");
}

/** Deletes the records of sequences `from` to `to`, both included, the oldest first. */
export async function deleteRange(context: DeleteContext, from: number, to: number): Promise<void> {
  let next = from;
  const deleteOn = async () => {
    while (next <= to) await deleteOne(context, next++);
  };
  await Promise.all(Array.from({ length: WINDOW }, deleteOn));
}

async function deleteOne({ requests, stream, requestTimeoutMs }: DeleteContext, seq: number): Promise<void> {
  // Without `no_erase` the server also overwrites the bytes.
  const body = new TextEncoder().encode(JSON.stringify({ seq, no_erase: true }));
  try {
    parse(await requests.request(`$JS.API.STREAM.MSG.DELETE.${stream}`, body, requestTimeoutMs));
  } catch (error) {
    // `deleteFailed` is expected when another server is also truncating and deleted the record first.
    if (!(error instanceof JetStreamRefusal && error.code === ERR.deleteFailed)) throw error;
  }
}
