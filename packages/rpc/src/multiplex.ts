// The server side of a stream that multiplexes many unary calls.
//
// Streaming methods keep their own streams, because each needs its own back-pressure.
import type { ServerDuplexStream } from "@grpc/grpc-js";
import { type Logger, SteppeError } from "@steppe/model";
import { type Answerer, type CallBatch, CallReply, type CallRequest, CallsDefinition } from "@steppe/proto";
import { answerCall, type ServedMethod } from "./answer-call.ts";
import { answeredBy } from "./answered-by.ts";
import { BATCH_BYTES, batches, bytesOf, CALL_BYTES_MAX, congestion } from "./call-batches.ts";
import type { CertificateName } from "./certificate-names.ts";
import { grpcMethods } from "./grpc-definition.ts";
import { encodeError, UNIMPLEMENTED, type WireStatus } from "./grpc-errors.ts";
import type { InboundConnections } from "./inbound-connections.ts";
import type { OpenCalls } from "./open-calls.ts";

const { multiplex: MULTIPLEX } = grpcMethods(CallsDefinition);

export interface MultiplexOptions {
  /** Keyed by gRPC path, such as `/steppe.v1.Jobs/Get`. */
  readonly methods: ReadonlyMap<string, ServedMethod>;
  readonly calls: OpenCalls;
  readonly connections: Pick<InboundConnections, "onTransfer">;
  readonly logger: Logger;
  /** This server, as its replies name it. */
  readonly answerer?: Answerer;
  /** The certificate names of the caller at `address:port`; undefined if unverified. */
  callerOf(peer: string): readonly CertificateName[] | undefined;
}

export function multiplexHandler(options: MultiplexOptions) {
  return (call: ServerDuplexStream<CallBatch, Uint8Array>): void => {
    const carrier = new Carrier(call, options);
    call.on("data", ({ Calls }: CallBatch) => {
      for (const request of Calls) carrier.take(request);
    });
    call.on("end", () => carrier.endWhenDone());
    call.on("cancelled", () => carrier.dropAll());
    call.on("error", () => carrier.dropAll());
  };
}

class Carrier {
  #call: ServerDuplexStream<CallBatch, Uint8Array>;
  #options: MultiplexOptions;
  #names: readonly CertificateName[] | undefined;
  #peer: string;
  #open = new Map<number, AbortController>();
  #replies: CallReply[] = [];
  /** Large responses by call ID. They are sent in chunks, round-robin. */
  #long = new Map<number, CallReply & { readonly sentBytes: number }>();
  #isSendingLong = false;
  /** Bytes of small (unchunked) responses that were passed to grpc-js, but not yet written to the socket. */
  #writingBytes = 0;
  #ending = false;
  #forget: () => void;

  constructor(call: ServerDuplexStream<CallBatch, Uint8Array>, options: MultiplexOptions) {
    this.#call = call;
    this.#options = options;
    this.#peer = call.getPeer();
    this.#names = options.callerOf(this.#peer);
    options.connections.onTransfer(this.#peer, () => this.#acknowledge());
    this.#forget = options.calls.onClose(() => this.endWhenDone());
    if (options.calls.closing) this.endWhenDone();
  }

  take(request: CallRequest): void {
    if (request.Method !== "") return void this.#serve(request);
    this.#open.get(request.ID)?.abort(new Error("the caller disconnected"));
    this.#long.delete(request.ID);
  }

  /** Ends the stream once all open calls are done. Called when the caller half-closes, or the server shuts down. */
  endWhenDone(): void {
    this.#ending = true;
    this.#endIfDone();
  }

  dropAll(): void {
    this.#forget();
    for (const controller of this.#open.values()) controller.abort(new Error("the caller disconnected"));
  }

  async #serve({ ID, Method, TimeoutMs, Message }: CallRequest): Promise<void> {
    const served = this.#options.methods.get(Method);
    if (served === undefined) {
      this.#fail(ID, { status: UNIMPLEMENTED, message: `${Method} is not a unary method of this server` });
      return;
    }
    let by = this.#options.answerer;
    const received = {
      request: () => served.grpc.decodeRequest(Message),
      bytes: Message.length,
      names: this.#names,
      peer: this.#peer,
      timeoutMs: (heldMs: number) => Math.max(1, TimeoutMs - heldMs),
      began: (controller: AbortController) => void this.#open.set(ID, controller),
      ended(answer: unknown) {
        by = answeredBy(answer) ?? by;
      },
    };
    const answer = await answerCall(served, received, this.#options);
    if (answer instanceof Uint8Array) this.#answer(ID, answer, by);
    else this.#fail(ID, answer, by);
    this.#open.delete(ID);
    this.#endIfDone();
  }

  #answer(ID: number, Message: Uint8Array, AnsweredBy: Answerer | undefined): void {
    const reply = { ID, Status: 0, Text: "", Code: "", Message, More: false, AnsweredBy };
    const error =
      Message.length > CALL_BYTES_MAX
        ? new SteppeError("too-large", `the response has ${Message.length} bytes; the limit is ${CALL_BYTES_MAX}`)
        : congestion(Message, () => this.#writingBytes + bytesOf(this.#replies) + bytesOf(this.#long.values()));
    if (error !== undefined) this.#fail(ID, encodeError(error, "", this.#options.logger));
    else if (Message.length <= BATCH_BYTES) this.#send(reply);
    else {
      this.#long.set(ID, { ...reply, sentBytes: 0 });
      if (!this.#isSendingLong) void this.#sendLong();
    }
  }

  /** Writes each chunk only after the previous one is flushed, so that small responses can go in between. */
  async #sendLong(): Promise<void> {
    this.#isSendingLong = true;
    for (const [ID, reply] of this.#long) {
      const sentBytes = reply.sentBytes + BATCH_BYTES;
      const More = reply.Message.length > sentBytes;
      const chunk = MULTIPLEX.encodeResponse({
        Replies: [{ ...reply, Message: reply.Message.subarray(reply.sentBytes, sentBytes), More }],
      });
      await new Promise((resolve) => this.#call.write(chunk, resolve));
      // Move the response to the back of the queue, unless it is complete or its call was cancelled.
      if (this.#long.delete(ID) && More) this.#long.set(ID, { ...reply, sentBytes });
    }
    this.#isSendingLong = false;
    this.#endIfDone();
  }

  /** Sends an empty batch, to show the caller that its large message is making progress. */
  #acknowledge(): void {
    if (this.#call.writable && !this.#call.cancelled) this.#call.write(MULTIPLEX.encodeResponse({ Replies: [] }));
  }

  #fail(ID: number, { status, message, code = "" }: WireStatus, AnsweredBy = this.#options.answerer): void {
    this.#send(CallReply.create({ ID, Status: status, Text: message, Code: code, AnsweredBy }));
  }

  #send(reply: CallReply): void {
    if (this.#replies.push(reply) === 1) setImmediate(() => this.#flush());
  }

  #flush(): void {
    const replies = this.#replies;
    this.#replies = [];
    if (this.#call.cancelled) return;
    for (const Replies of batches(replies)) {
      const bytes = bytesOf(Replies);
      this.#writingBytes += bytes;
      this.#call.write(MULTIPLEX.encodeResponse({ Replies }), () => (this.#writingBytes -= bytes));
    }
    this.#endIfDone();
  }

  #endIfDone(): void {
    if (!this.#ending || this.#open.size > 0 || this.#replies.length > 0 || this.#isSendingLong) return;
    this.#forget();
    this.#call.end();
  }
}
