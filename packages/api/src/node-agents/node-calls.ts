// Routes requests to the node agents that are connected to this server.
//
// 1. A node's newest stream gets its requests. When a stream ends, its open calls fail.
// 2. Responses have backpressure: the node agent sends the next chunk once the previous one is accepted, and only a few
//    chunks are buffered for the caller.
// 3. If the caller leaves, the node agent is notified by a cancel message, and in the reply to its next chunk.
// 4. A call may arrive again while an earlier delivery of it is still open. So each delivery has an ID of its own.
import { isErrorCode, SteppeError } from "@steppe/model";
import type { NodeAnswer, NodeCall, NodeRequest } from "@steppe/proto";
import { TransportFailure } from "@steppe/rpc";

/** How much of a response may be buffered before the node agent has to wait for the caller. */
const AHEAD_MAX = { chunks: 8, bytes: 512 * 1024 };

export const NO_PATH_TO_NODE = "No path to node";

export function noPathToNode(cause?: unknown): SteppeError {
  return new SteppeError("not-found", NO_PATH_TO_NODE, cause === undefined ? undefined : { cause });
}

/** The node is not connected to a server (`refused`), or its stream ended during a call (`lost`). */
export function nodeFailure(kind: "refused" | "lost"): TransportFailure {
  return new TransportFailure(kind, NO_PATH_TO_NODE, { reached: kind === "lost", silent: false });
}

export class NodeCalls {
  readonly #streams: Map<string, NodeRequestStream> = new Map();
  /** By the ID of the delivery. */
  readonly #calls: Map<string, OpenCall> = new Map();
  #deliveries = 0;

  /** Yields the requests to send to a node agent that has connected to this server, until the signal aborts. */
  async *requests(nodeId: string, signal: AbortSignal): AsyncGenerator<NodeRequest, void> {
    const stream = new NodeRequestStream();
    this.#streams.set(nodeId, stream);
    const stop = () => stream.wake();
    signal.addEventListener("abort", stop);
    try {
      while (!signal.aborted) {
        const next = stream.shift();
        if (next === undefined) await stream.woken(signal);
        else yield next;
      }
    } finally {
      signal.removeEventListener("abort", stop);
      if (this.#streams.get(nodeId) === stream) this.#streams.delete(nodeId);
      for (const call of this.#calls.values()) if (call.stream === stream) call.fail(nodeFailure("lost"));
    }
  }

  /** Sends a request and yields the response in chunks. Throws the node agent's error, or a `nodeFailure`. */
  async *open(
    callId: string,
    nodeId: string,
    request: NodeCall,
    signal: AbortSignal,
  ): AsyncGenerator<Uint8Array, void> {
    signal.throwIfAborted();
    const stream = this.#streams.get(nodeId);
    if (stream === undefined) throw nodeFailure("refused");
    const CallID = `${callId} ${++this.#deliveries}`;
    const call = new OpenCall(callId, nodeId, stream);
    const stop = () => call.fail(signal.reason);
    signal.addEventListener("abort", stop);
    this.#calls.set(CallID, call);
    stream.push({ CallID, Kind: { $case: "Call", value: { ...request, ID: callId } } });
    try {
      yield* call.chunks();
    } finally {
      signal.removeEventListener("abort", stop);
      call.leave();
      if (this.#calls.get(CallID) === call) {
        this.#calls.delete(CallID);
        if (!call.ended) stream.push({ CallID, Kind: { $case: "Cancel", value: true } });
      }
    }
  }

  /** Sends the caller's input to an open call. Returns false if this server has no such call. */
  input(callId: string, data: Uint8Array): boolean {
    const deliveries = [...this.#calls].filter(([, call]) => call.callId === callId);
    for (const [CallID, { stream }] of deliveries) stream.push({ CallID, Kind: { $case: "Input", value: data } });
    return deliveries.length > 0;
  }

  /** Accepts a response chunk. Resolves when there is room for the next, with whether the call is still open. */
  async answer({ CallID, Node, Data, End, Refusal }: NodeAnswer): Promise<boolean> {
    const call = this.#calls.get(CallID);
    if (call === undefined || call.nodeId !== Node?.NodeID) return false;
    if (!End) {
      await call.add(Data);
      return this.#calls.has(CallID);
    }
    const { Code, Message } = Refusal ?? { Code: "", Message: "" };
    if (Refusal === undefined) call.end();
    else call.fail(new SteppeError(isErrorCode(Code) ? Code : "refused", Message));
    return false;
  }
}

class NodeRequestStream {
  readonly #waiting: NodeRequest[] = [];
  #wake: () => void = () => undefined;

  push(request: NodeRequest): void {
    this.#waiting.push(request);
    this.#wake();
  }

  shift(): NodeRequest | undefined {
    return this.#waiting.shift();
  }

  wake(): void {
    this.#wake();
  }

  woken(signal: AbortSignal): Promise<void> {
    if (signal.aborted) return Promise.resolve();
    return new Promise((resolve) => {
      this.#wake = resolve;
    });
  }
}

class OpenCall {
  readonly callId: string;
  readonly nodeId: string;
  readonly stream: NodeRequestStream;
  ended = false;
  readonly #chunks: Uint8Array[] = [];
  #error: unknown;
  #left = false;
  /** Wakes the caller when a chunk arrives or the call ends. */
  #arrived: () => void = () => undefined;
  /** Wakes `add` when the caller has taken a chunk or has left. */
  #taken: () => void = () => undefined;

  constructor(callId: string, nodeId: string, stream: NodeRequestStream) {
    this.callId = callId;
    this.nodeId = nodeId;
    this.stream = stream;
  }

  async *chunks(): AsyncGenerator<Uint8Array, void> {
    for (;;) {
      const chunk = this.#chunks.shift();
      this.#taken();
      if (chunk !== undefined) yield chunk;
      else if (this.#error !== undefined) throw this.#error;
      else if (this.ended) return;
      else {
        await new Promise<void>((resolve) => {
          this.#arrived = resolve;
        });
      }
    }
  }

  async add(chunk: Uint8Array): Promise<void> {
    this.#chunks.push(chunk);
    this.#arrived();
    while (this.#isFull() && !this.#left) {
      await new Promise<void>((resolve) => {
        this.#taken = resolve;
      });
    }
  }

  #isFull(): boolean {
    const bytes = this.#chunks.reduce((sum, { length }) => sum + length, 0);
    return this.#chunks.length > AHEAD_MAX.chunks || bytes > AHEAD_MAX.bytes;
  }

  end(): void {
    this.ended = true;
    this.#arrived();
  }

  /** Buffered chunks are still delivered before the error. */
  fail(error: unknown): void {
    if (this.ended || this.#error !== undefined) return;
    this.#error = error;
    if (error instanceof SteppeError) this.ended = true;
    this.#arrived();
  }

  leave(): void {
    this.#left = true;
    this.#taken();
  }
}
