import type { JetStreamManager } from "@nats-io/jetstream";
import { type Clock, type Logger, messageOf, SteppeError } from "@steppe/model";
import type { LogIdentity } from "../identity.ts";
import { ReplicasError } from "../replicas-error.ts";
import { ERR, JetStreamRefusal, type StreamState, streamState } from "./jetstream-api.ts";
import { type NatsRequests, RequestError } from "./nats-requests.ts";
import { addStream, logStreams, streamConfig, streamNames } from "./region-logs.ts";
import { logNames, type RegionNames } from "./region-name.ts";

export interface StreamOptions {
  readonly names: RegionNames;
  readonly replicas: number;
  /** Base index to use if the region's first log has to be created. */
  readonly base: number;
  /** An existing log to open. Undefined selects the region's newest log. */
  readonly identity: LogIdentity | undefined;
  readonly create: boolean;
  readonly openTimeoutMs: number;
  readonly requestTimeoutMs: number;
}

export interface OpenedStream {
  readonly created: string;
  readonly identity: LogIdentity;
}

/** Retry interval while the NATS cluster is starting. */
const RETRY_MS = 200;
/** Interval between warnings. A worker waits for the stream indefinitely, so it must log the reason. */
const REMIND_MS = 5000;

/**
 * Opens the region's stream, creating it if necessary and allowed. Safe to call on many servers concurrently. Retries
 * while the cluster has no leader.
 */
export async function openStream(
  requests: NatsRequests,
  manager: JetStreamManager,
  clock: Clock,
  logger: Logger,
  options: StreamOptions,
): Promise<OpenedStream> {
  const deadline = clock.monotonicMs() + options.openTimeoutMs;
  let remindAt = clock.monotonicMs() + REMIND_MS;
  for (;;) {
    try {
      const { stream, state } = await findOrCreate(requests, manager, options);
      warnOfOtherReplicas(state, logger, options);
      return { created: state.created, identity: identityOf(state.description, stream) };
    } catch (error) {
      if (error instanceof ReplicasError) throw error;
      if (error instanceof BadStreamError || clock.monotonicMs() >= deadline)
        throw explain(error, options.names.stream);
      if (clock.monotonicMs() >= remindAt) {
        logger.warn({ reason: explain(error, options.names.stream).message }, "waiting for the region's log");
        remindAt = clock.monotonicMs() + REMIND_MS;
      }
      await clock.after(RETRY_MS);
    }
  }
}

async function findOrCreate(
  requests: NatsRequests,
  manager: JetStreamManager,
  { names, replicas, base, identity, create, requestTimeoutMs }: StreamOptions,
): Promise<{ stream: string; state: StreamState }> {
  const stream = identity === undefined ? await newestStream(manager, names) : logNames(names, identity).stream;
  try {
    return { stream, state: await streamState(requests, stream, requestTimeoutMs) };
  } catch (error) {
    const absent = error instanceof JetStreamRefusal && error.code === ERR.streamNotFound;
    if (!absent || !create || stream !== names.stream || identity !== undefined) throw error;
  }
  // NATS resolves a race between servers: the later request either succeeds as a duplicate, or fails with "name in use"
  // and is retried by `openStream`.
  await addStream(manager, streamConfig(names, { epoch: 0, id: "", base }, replicas));
  return { stream, state: await streamState(requests, stream, requestTimeoutMs) };
}

/** Name of the log stream with the highest epoch, or the name for epoch 0 if the region has no stream. */
async function newestStream(manager: JetStreamManager, names: RegionNames): Promise<string> {
  return logStreams(await streamNames(manager), names).at(-1) ?? names.stream;
}

function warnOfOtherReplicas(state: StreamState, logger: Logger, options: StreamOptions): void {
  if (state.replicas === options.replicas) return;
  logger.warn(
    { stream: options.names.stream, configured: options.replicas, actual: state.replicas },
    "the stream's replica count differs from the configuration, which applies only to a new log; correct nats.replicas, or change the stream with NATS's own tools",
  );
}

/** Parses the log's identity from the stream's description; nats-server 2.9 has no stream metadata to hold it. */
export function identityOf(description: string, stream: string): LogIdentity {
  try {
    const { base, epoch = 0, id = "" } = JSON.parse(description) as Partial<Record<keyof LogIdentity, unknown>>;
    if (isCount(base) && isCount(epoch) && typeof id === "string") return { epoch, id, base };
  } catch {
    // An unparsable description also means a foreign stream, so fall through to the error below.
  }
  throw new BadStreamError(`stream ${stream} is not a Steppe log: its description is ${JSON.stringify(description)}`);
}

function isCount(value: unknown): value is number {
  return Number.isSafeInteger(value) && (value as number) >= 0;
}

class BadStreamError extends Error {}

function explain(error: unknown, stream: string): Error {
  if (error instanceof BadStreamError) return error;
  const reason = messageOf(error);
  const hint =
    error instanceof RequestError && error.reason === "no-responders"
      ? " (is JetStream enabled on the NATS servers, and is a majority of them running?)"
      : "";
  return new SteppeError("no-quorum", `cannot open stream ${stream}: ${reason}${hint}`, { cause: error });
}
