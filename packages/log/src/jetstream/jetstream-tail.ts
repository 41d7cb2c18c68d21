/**
 * Reads a stream in order through a push consumer, which is recreated at the next record after any irregularity (the
 * ordered consumer of NATS ADR-17).
 *
 * 1. A session is the lifetime of one consumer. It ends when a delivery is missing, a heartbeat is overdue or reports
 *    deliveries that never arrived, the connection breaks, or NATS reports the consumer gone. The end of a session is
 *    never an error: the next session resumes at the same position.
 * 2. Records count as lost only if the stream's state, fetched before each session, shows the loss, or if sessions
 *    repeatedly skip the same index.
 * 3. A session first rereads the last delivered record, if the log still has that index, and compares checksums. A log
 *    that lost its tail and grew again has a different record there.
 * 4. A flow control request is answered only once all earlier records are delivered, so a slow reader applies
 *    backpressure and memory stays bounded.
 * 5. The consumer runs on the stream's leader, and a leader change ends the session. A follower learns of commits late,
 *    and before nats-server 2.10.23 may keep records that were never committed.
 */

import { createInbox, type Msg, type NatsConnection, type Subscription } from "@nats-io/nats-core";
import { pause } from "@steppe/concurrency";
import type { Clock, Logger } from "@steppe/model";
import { markOf, type RecordMark } from "../identity.ts";
import { LogGapError, type LogRecord } from "../log.ts";
import { createPushConsumer, ERR, JetStreamRefusal, streamState } from "./jetstream-api.ts";
import { GapDetector } from "./jetstream-gaps.ts";
import type { NatsLink } from "./nats-link.ts";
import type { NatsRequests } from "./nats-requests.ts";

export interface TailContext {
  readonly connection: NatsConnection;
  readonly requests: NatsRequests;
  readonly link: NatsLink;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly stream: string;
  readonly created: string;
  readonly base: number;
  readonly requestTimeoutMs: number;
  /** Called for every record before it is delivered. */
  received(index: number): void;
  /** Aborts when the connection breaks or another node leads the stream. */
  untilBreak(): AbortSignal;
}

export type Deliver = (records: readonly LogRecord[]) => void | Promise<void>;

const HEARTBEAT_MS = 1000;
/** Silence after which a consumer counts as dead: two heartbeats, and half of one for delays. */
const OVERDUE_MS = 2.5 * HEARTBEAT_MS;
/** Maximum number of records per delivery, so that the reader can yield between batches. */
const BATCH_MAX = 1024;
// Short, so that backoff adds little to the few seconds that a leader election takes.
const RETRY_MS = 100;

/** Delivers every record after index `after`; see `ReplicatedLog.tail`. */
export async function tailStream(
  context: TailContext,
  after: number,
  deliver: Deliver,
  signal: AbortSignal,
  seen?: RecordMark,
): Promise<void> {
  const { clock, logger } = context;
  const gap = new GapDetector(context);
  let next = after + 1;
  let known = seen?.index === after ? seen : undefined;
  let failures = 0;
  while (!signal.aborted) {
    const broken = context.untilBreak();
    try {
      const state = await streamState(context.requests, context.stream, context.requestTimeoutMs, signal);
      if (!gap.seemsWhole(state, next)) {
        await pause(clock, 2 * RETRY_MS, signal);
        continue;
      }
      const mark = known !== undefined && context.base + state.firstSeq <= known.index ? known : undefined;
      const delivered = await runSession(context, { from: next, mark, broken }, deliver, signal);
      known = delivered.last ?? known;
      failures = delivered.count > 0 || broken.aborted ? 0 : failures + 1;
      next += delivered.count;
      gap.skipped(next, delivered.skippedTo);
    } catch (error) {
      if (signal.aborted) return;
      if (error instanceof LogGapError || error instanceof DeliverError)
        throw error instanceof DeliverError ? error.cause : error;
      if (error instanceof JetStreamRefusal && error.code === ERR.streamNotFound) gap.vanished();
      failures++;
      logger.debug({ err: error, next }, "cannot tail the stream now");
    }
    if (failures > 0) await pause(clock, RETRY_MS, signal);
  }
}

/** Wraps an error thrown by `deliver`, to distinguish it from stream errors, which are retried. */
class DeliverError extends Error {}

/** Delivers the records, and resolves with the last record's mark. */
async function handOver(
  context: TailContext,
  records: readonly LogRecord[],
  deliver: Deliver,
): Promise<RecordMark | undefined> {
  const last = records.at(-1);
  if (last === undefined) return undefined;
  for (const { index } of records) context.received(index);
  try {
    const busy = deliver(records);
    if (busy !== undefined) await busy;
  } catch (error) {
    throw new DeliverError("a reader failed", { cause: error });
  }
  return markOf(last);
}

interface SessionStart {
  /** Index of the first record to deliver. */
  readonly from: number;
  /** Expected mark of the record before `from`. Undefined if that record is unknown or was compacted. */
  readonly mark: RecordMark | undefined;
  readonly broken: AbortSignal;
}

interface SessionEnd {
  readonly count: number;
  /** The last record that was delivered. */
  readonly last: RecordMark | undefined;
  /** Index of the record that came instead of the expected one. */
  readonly skippedTo: number | undefined;
}

async function runSession(
  context: TailContext,
  start: SessionStart,
  deliver: Deliver,
  signal: AbortSignal,
): Promise<SessionEnd> {
  const session = new Session(context, start);
  const end = () => session.end("stopped");
  const broke = () => session.end("the connection was lost or the stream leader changed");
  signal.addEventListener("abort", end, { once: true });
  start.broken.addEventListener("abort", broke, { once: true });
  if (start.broken.aborted) broke();
  try {
    await session.start(AbortSignal.any([signal, start.broken]));
    return await session.run(deliver, signal);
  } finally {
    signal.removeEventListener("abort", end);
    start.broken.removeEventListener("abort", broke);
    session.dispose();
  }
}

class Session {
  readonly #context: TailContext;
  /** Index at which the consumer starts. With a mark, this is the marked record, which is reread (rule 3). */
  readonly #from: number;
  readonly #mark: RecordMark | undefined;
  readonly #subject = createInbox();
  readonly #watchdog = new AbortController();
  readonly #subscription: Subscription;
  #buffer: LogRecord[] = [];
  #received = 0;
  #skippedTo: number | undefined;
  #otherRecord: LogGapError | undefined;
  #flowControl: string | undefined;
  #heardAt: number;
  #ended = false;
  #wake: () => void = () => undefined;

  constructor(context: TailContext, { from, mark }: SessionStart) {
    this.#context = context;
    this.#from = mark === undefined ? from : mark.index;
    this.#mark = mark;
    this.#heardAt = context.clock.monotonicMs();
    this.#subscription = context.connection.subscribe(this.#subject, {
      callback: (error, message) => (error ? this.end(error.message) : this.#take(message)),
    });
  }

  async start(signal: AbortSignal): Promise<void> {
    const { requests, stream, base, requestTimeoutMs } = this.#context;
    const options = { deliver: this.#subject, from: this.#from - base, heartbeatMs: HEARTBEAT_MS };
    await createPushConsumer(requests, stream, options, requestTimeoutMs, signal);
    this.#heardAt = this.#context.clock.monotonicMs();
    this.#watch();
  }

  /** Delivers records until the session ends. */
  async run(deliver: Deliver, signal: AbortSignal): Promise<SessionEnd> {
    let count = 0;
    let last: RecordMark | undefined;
    for (;;) {
      if (this.#otherRecord !== undefined) throw this.#otherRecord;
      while (this.#buffer.length > 0 && !signal.aborted) {
        const records = this.#buffer.length <= BATCH_MAX ? this.#buffer : this.#buffer.slice(0, BATCH_MAX);
        this.#buffer = this.#buffer.slice(records.length);
        last = await handOver(this.#context, records, deliver);
        count += records.length;
      }
      this.#answerFlowControl();
      if (this.#ended || signal.aborted) return { count, last, skippedTo: this.#skippedTo };
      await new Promise<void>((resolve) => {
        this.#wake = resolve;
      });
    }
  }

  end(why: string): void {
    if (this.#ended) return;
    this.#ended = true;
    if (why !== "stopped") this.#context.logger.debug({ why }, "reading the stream again");
    this.#wake();
  }

  dispose(): void {
    this.#ended = true;
    this.#watchdog.abort();
    // NATS removes the consumer after its inactivity threshold.
    if (!this.#context.connection.isClosed()) this.#subscription.unsubscribe();
  }

  #take(message: Msg): void {
    if (this.#ended) return;
    const { clock, link } = this.#context;
    this.#heardAt = clock.monotonicMs();
    link.heard();
    const status = message.headers?.code ?? 0;
    const why = status === 0 ? this.#takeRecord(message) : this.#takeStatus(status, message);
    if (why !== undefined) this.end(why);
  }

  /** Handles a heartbeat, flow control or error status. Returns a reason if the session must end. */
  #takeStatus(status: number, message: Msg): string | undefined {
    if (status !== 100) return message.headers?.description ?? `status ${status}`;
    if (message.reply) {
      this.#flowControl = message.reply;
    } else {
      const stalled = message.headers?.get("Nats-Consumer-Stalled");
      if (stalled) this.#flowControl = stalled;
      const sent = Number(message.headers?.get("Nats-Last-Consumer") ?? this.#received);
      if (sent !== this.#received) return `${sent} deliveries were sent and ${this.#received} came`;
    }
    if (this.#buffer.length === 0) this.#wake();
    return undefined;
  }

  /** Checks a record's sequence numbers and buffers it. Returns a reason if the session must end. */
  #takeRecord(message: Msg): string | undefined {
    const delivery = parseAckSubject(message.reply ?? "");
    if (delivery === undefined) return `a message without its place in the stream: ${message.reply}`;
    if (delivery.consumerSeq !== this.#received + 1) return `delivery ${this.#received + 1} is missing`;
    const index = this.#context.base + delivery.streamSeq;
    const expected = this.#from + this.#received;
    if (index !== expected) {
      this.#skippedTo = index;
      return `record ${index} came instead of ${expected}`;
    }
    this.#received++;
    if (this.#mark?.index === index) return this.#compare({ index, payload: message.data });
    this.#buffer.push({ index, payload: message.data });
    if (this.#buffer.length === 1) this.#wake();
    return undefined;
  }

  /** Returns a reason to end the session if the reread record differs from the record delivered earlier. */
  #compare(record: LogRecord): string | undefined {
    if (markOf(record).crc === this.#mark?.crc) return undefined;
    this.#otherRecord = new LogGapError(`log entry ${record.index} differs from the one that this server applied`);
    return "it holds other records";
  }

  #answerFlowControl(): void {
    if (this.#flowControl === undefined || this.#ended) return;
    this.#context.connection.publish(this.#flowControl);
    this.#flowControl = undefined;
  }

  // NATS pauses deliveries while it awaits a flow control response, but keeps sending heartbeats. Silence therefore
  // always indicates a failure, however slow the reader is.
  async #watch(): Promise<void> {
    const { clock } = this.#context;
    while (!this.#ended) {
      const left = this.#heardAt + OVERDUE_MS - clock.monotonicMs();
      if (left <= 0) return this.end("its heartbeat is overdue");
      await pause(clock, left, this.#watchdog.signal);
    }
  }
}

/**
 * `$JS.ACK.<stream>.<consumer>.<delivered>.<stream seq>.<consumer seq>.<time>.<pending>`, newer
 * servers put `<domain>.<account hash>` after `ACK` and may append a token.
 */
function parseAckSubject(subject: string): { streamSeq: number; consumerSeq: number } | undefined {
  const tokens = subject.split(".");
  if (tokens[0] !== "$JS" || tokens[1] !== "ACK" || tokens.length < 9) return undefined;
  const at = tokens.length === 9 ? 5 : 7;
  const [streamSeq, consumerSeq] = [Number(tokens[at]), Number(tokens[at + 1])];
  return Number.isSafeInteger(streamSeq) && Number.isSafeInteger(consumerSeq) ? { streamSeq, consumerSeq } : undefined;
}
