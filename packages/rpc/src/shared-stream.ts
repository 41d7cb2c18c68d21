// Multiplexes unary calls over one gRPC stream. The calls of one event loop turn are sent as one message, and responses
// are batched in the same way. A separate gRPC call costs about twenty times as much.
//
// 1. Nothing is passed to grpc-js before the connection is up, so a call that fails earlier was not sent.
// 2. A call that was passed to grpc-js may have reached the server. grpc-js does not resend it, as its retries are off.
// 3. A call that is aborted or times out while still queued is never sent.
// 4. A timeout limits the server's work, not the time that large messages take in transit: see `delay`. It no longer
//    applies once the response begins to arrive.
import type { Client, ClientDuplexStream } from "@grpc/grpc-js";
import { SteppeError } from "@steppe/model";
import { type CallReply, type CallRequest, CallsDefinition } from "@steppe/proto";
import { markAnswered } from "./answered-by.ts";
import { batches, bytesOf, CALL_BYTES_MAX, congestion } from "./call-batches.ts";
import { asBuffer, grpcMethods } from "./grpc-definition.ts";
import { decodeError } from "./grpc-errors.ts";
import { refused, TransportFailure } from "./transport-failure.ts";

const { multiplex: MULTIPLEX } = grpcMethods(CallsDefinition);

export interface UnaryOptions {
  readonly signal: AbortSignal;
  /**
   * The time limit for the response on a good link, including connecting. A poor link's slack comes on top, and time
   * queued behind a large message does not count.
   */
  readonly timeoutMs: number;
  /** Called repeatedly while the call waits behind a large message, whose progress shows that the server is alive. */
  onDelayed?(): void;
}

type EncodedResponse = Pick<CallReply, "Message" | "AnsweredBy">;

interface OpenCall {
  deadlineMs: number;
  readonly onDelayed: (() => void) | undefined;
  resolve(answer: EncodedResponse): void;
  reject(error: unknown): void;
  /** The chunks of a large response received so far. */
  chunks: Uint8Array[];
}

export interface SharedStreamEvents {
  /** Called once when the stream ends, before its open calls are rejected. */
  onEnd(cause: unknown): void;
  /** The server has received another part of a large request. */
  onUploadAdvanced(): void;
}

export class SharedStream {
  readonly #stream: ClientDuplexStream<CallRequest[], CallReply[]>;
  readonly #address: string;
  readonly #onEnd: (cause: unknown) => void;
  #up = awaitable();
  readonly #open: Map<number, OpenCall> = new Map();
  /** Requests not yet passed to grpc-js. */
  #queue: CallRequest[] = [];
  /** Bytes passed to grpc-js, but not yet written to the socket. */
  #writingBytes = 0;
  #lastId = 0;
  #isConnected = false;
  #hasEnded = false;
  #acknowledgedMs = Number.NEGATIVE_INFINITY;

  constructor(client: Client, address: string, { onEnd, onUploadAdvanced }: SharedStreamEvents) {
    this.#address = address;
    this.#onEnd = onEnd;
    this.#stream = client.makeBidiStreamRequest(
      MULTIPLEX.path,
      (Calls: CallRequest[]) => asBuffer(MULTIPLEX.encodeRequest({ Calls })),
      (bytes) => MULTIPLEX.decodeResponse(bytes).Replies,
    );
    this.#stream.on("data", (replies: CallReply[]) => {
      if (replies.length === 0) onUploadAdvanced();
      for (const reply of replies) this.#take(reply);
    });
    this.#stream.on("error", (cause) => this.#end(cause));
    this.#stream.on("end", () => this.#end(new Error("the server ended the stream")));
  }

  get isConnected(): boolean {
    return this.#isConnected;
  }

  get isIdle(): boolean {
    return this.#open.size === 0;
  }

  /** Resolves when the connection is up. Rejects with a `TransportFailure` if connecting fails. */
  get up(): Promise<void> {
    return this.#up.promise;
  }

  /** The subject alternative names of the server's certificate, in Node's format; undefined without TLS. */
  get subjectAltName(): string | undefined {
    return this.#stream.getAuthContext()?.sslPeerCertificate?.subjectaltname;
  }

  /** Marks the connection as up, and sends the queued calls. */
  connected(): void {
    this.#isConnected = true;
    this.#up.resolve();
    this.#flush();
  }

  /** Returns the encoded response. Rejects with a `SteppeError`, a `TransportFailure`, or the signal's reason. */
  unary(path: string, Message: Uint8Array, options: UnaryOptions, nowMs: number): Promise<EncodedResponse> {
    const { signal, timeoutMs, onDelayed } = options;
    if (Message.length > CALL_BYTES_MAX) {
      const text = `the request has ${Message.length} bytes; the limit is ${CALL_BYTES_MAX}`;
      return Promise.reject(new SteppeError("too-large", text));
    }
    const congested = congestion(Message, () => this.#writingBytes + bytesOf(this.#queue));
    if (congested !== undefined) return Promise.reject(congested);
    return new Promise((resolve, reject) => {
      this.#lastId = (this.#lastId + 1) >>> 0;
      const ID = this.#lastId;
      const abort = () => this.#giveUp(ID, () => signal.reason);
      signal.addEventListener("abort", abort);
      this.#open.set(ID, {
        deadlineMs: nowMs + timeoutMs,
        onDelayed,
        resolve(answer) {
          signal.removeEventListener("abort", abort);
          resolve(answer);
        },
        reject(error) {
          signal.removeEventListener("abort", abort);
          reject(error);
        },
        chunks: [],
      });
      const TimeoutMs = Math.max(1, Math.ceil(Math.min(timeoutMs, TIMEOUT_MAX_MS)));
      this.#send({ ID, Method: path, TimeoutMs, Message, TakesPieces: true });
    });
  }

  /** Calls a method that no server has. The server's error response shows that the server is alive. */
  probe(responded: () => void): void {
    if (this.#hasEnded) return;
    const options = { signal: new AbortController().signal, timeoutMs: Number.POSITIVE_INFINITY };
    this.unary("ping", NOTHING, options, 0).catch((error: unknown) => error instanceof SteppeError && responded());
  }

  /** Extends the deadlines of all open calls by `delayMs`, a period in which the connection was congested. */
  delay(delayMs: number, nowMs: number): void {
    for (const call of this.#open.values()) {
      call.deadlineMs += delayMs;
      call.onDelayed?.();
    }
    // The congestion delays the server's ping too, so send an empty batch to show that this caller is alive.
    if (this.#hasEnded || nowMs - this.#acknowledgedMs < ACKNOWLEDGE_MS) return;
    this.#acknowledgedMs = nowMs;
    this.#stream.write([]);
  }

  /** Fails the calls whose deadline has passed. */
  expire(nowMs: number): void {
    for (const [ID, { deadlineMs }] of this.#open) {
      if (nowMs < deadlineMs) continue;
      this.#giveUp(
        ID,
        (reached) => new TransportFailure("deadline", "timed out waiting for a response", { reached, silent: false }),
      );
    }
  }

  /** Fails what waits for the connection, which may still come up for later calls. */
  stopWaiting(failure: TransportFailure): void {
    for (const ID of this.#open.keys()) this.#giveUp(ID, () => failure);
    this.#up.reject(failure);
    this.#up = awaitable();
  }

  cancel(cause: unknown): void {
    this.#end(cause);
    this.#stream.cancel();
  }

  #giveUp(ID: number, error: (reached: boolean) => unknown): void {
    const call = this.#open.get(ID);
    if (call === undefined) return;
    this.#open.delete(ID);
    const queued = this.#queue.findIndex((request) => request.ID === ID);
    if (queued < 0) this.#send({ ID, Method: "", TimeoutMs: 0, Message: NOTHING, TakesPieces: false });
    else this.#queue.splice(queued, 1);
    call.reject(error(queued < 0));
  }

  #send(request: CallRequest): void {
    if (this.#queue.push(request) === 1) setImmediate(() => this.#flush());
  }

  #flush(): void {
    if (!this.#isConnected) return;
    const queue = this.#queue;
    this.#queue = [];
    for (const batch of batches(queue)) {
      const bytes = bytesOf(batch);
      this.#writingBytes += bytes;
      this.#stream.write(batch, () => (this.#writingBytes -= bytes));
    }
  }

  #take({ ID, Status, Text, Code, Message, More, AnsweredBy }: CallReply): void {
    const call = this.#open.get(ID);
    if (call === undefined) return;
    if (More) {
      call.chunks.push(Message);
      call.deadlineMs = Number.POSITIVE_INFINITY;
      return;
    }
    this.#open.delete(ID);
    if (Status !== 0) {
      const error = decodeError({ status: Status, message: Text, ...(Code !== "" && { code: Code }) });
      call.reject(markAnswered(error, AnsweredBy));
    } else {
      call.resolve({
        Message: call.chunks.length === 0 ? Message : Buffer.concat([...call.chunks, Message]),
        AnsweredBy,
      });
    }
  }

  #end(cause: unknown): void {
    if (this.#hasEnded) return;
    this.#hasEnded = true;
    const calls = [...this.#open];
    const unsent = new Set(this.#queue.map(({ ID }) => ID));
    this.#open.clear();
    this.#queue = [];
    this.#onEnd(cause);
    this.#up.reject(this.#failure(false, cause));
    for (const [ID, call] of calls) call.reject(this.#failure(!unsent.has(ID), cause));
  }

  #failure(reached: boolean, cause: unknown): TransportFailure {
    if (!this.#isConnected) return refused(this.#address, cause);
    return new TransportFailure("lost", `connection to ${this.#address} lost`, { reached, silent: false, cause });
  }
}

/** Its rejection is never unhandled: only streaming calls await it. */
function awaitable(): PromiseWithResolvers<void> {
  const made = Promise.withResolvers<void>();
  made.promise.catch(() => {});
  return made;
}

const ACKNOWLEDGE_MS = 1_000;
/** The largest value of the 32-bit `TimeoutMs` field: 49 days. */
const TIMEOUT_MAX_MS = 2 ** 32 - 1;
const NOTHING = new Uint8Array(0);
