// Receives users' requests for this node on a stream from a server, and sends the responses back in chunks.
//
// 1. A response goes to the server that sent the request, because the caller waits on that server.
// 2. A chunk is sent only after the previous one was accepted, so a slow reader causes no buffering.
// 3. A request is aborted when its caller has gone, or its stream has ended: the server then has failed it.
import { backoffMs, pause } from "@steppe/concurrency";
import { type Clock, type Logger, messageOf, type Random, SteppeError } from "@steppe/model";
import { OLDEST_PEER } from "@steppe/model/version";
import type { NodeCall, NodeIdentity } from "@steppe/proto";
import type { NodeAgentServer } from "../server-api.ts";
import type { ServerPool } from "../server-pool.ts";

/** A queue of the input messages that the caller sends during a call. */
class CallInput {
  readonly #waiting: Uint8Array[] = [];
  #closed = false;
  #wake: () => void = () => undefined;

  push(data: Uint8Array): void {
    if (!this.#closed) this.#waiting.push(data);
    this.#wake();
  }

  close(): void {
    this.#closed = true;
    this.#wake();
  }

  /** Ends when the call does. */
  async *messages(): AsyncGenerator<Uint8Array, void> {
    try {
      for (;;) {
        const next = this.#waiting.shift();
        if (next !== undefined) yield next;
        else if (this.#closed) return;
        else {
          await new Promise<void>((resolve) => {
            this.#wake = resolve;
          });
        }
      }
    } finally {
      // The consumer has stopped reading, so drop any further input.
      this.#closed = true;
    }
  }
}

export interface CallContext {
  /** Aborts when the caller no longer waits for the response. */
  readonly signal: AbortSignal;
  /** What the caller sends while the call is open. */
  readonly input: CallInput;
}

/** Yields the chunks of a call's response. Throws `SteppeError` to reject the call. */
export type RequestHandler = (call: NodeCall, context: CallContext) => AsyncIterable<Uint8Array>;

export interface RequestServerDeps {
  readonly identity: NodeIdentity;
  readonly pool: ServerPool;
  /** Must run a call with an effect only once for each `ID`, because servers are told that they may repeat calls. */
  readonly answer: RequestHandler;
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
}

const RETRY = { baseMs: 100, maxMs: 5_000 };
/** Long, because the server accepts a chunk only when the reader has room for it. */
const ANSWER_TIMEOUT_MS = 300_000;
/** Such a server gives a call no ID, without which the node cannot run it exactly once. */
const OLDER_SERVER = {
  Code: "refused",
  Message: `this node agent requires servers of Steppe ${OLDEST_PEER.release} or later: upgrade them`,
};
const EMPTY = new Uint8Array(0);

interface Running {
  readonly controller: AbortController;
  readonly input: CallInput;
}

export class RequestServer {
  readonly #deps: RequestServerDeps;
  readonly #closing = new AbortController();

  constructor(deps: RequestServerDeps) {
    this.#deps = deps;
  }

  /** Serves until closed. Never rejects. */
  async run(): Promise<void> {
    const { pool, clock, random, logger } = this.#deps;
    for (let failures = 0; !this.#closing.signal.aborted; failures++) {
      const { moved } = pool;
      // `done` prevents a leak: Node.js retains a combined signal that has a listener until the signal aborts.
      const done = new AbortController();
      const signal = AbortSignal.any([this.#closing.signal, moved, done.signal]);
      try {
        await this.#follow(signal, () => {
          failures = 0;
        });
      } catch (error) {
        if (this.#closing.signal.aborted) return;
        // Do not switch servers here. The allocation stream uses the same server, and switches if that fails.
        logger.debug({ err: error, server: pool.current }, "request stream failed; reconnecting");
      }
      // Callers wait only seconds for the node, so the backoff does not carry over to another server.
      await pause(clock, backoffMs(RETRY, failures, random), signal);
      if (moved.aborted) failures = 0;
      done.abort();
    }
  }

  close(): void {
    this.#closing.abort();
  }

  async #follow(signal: AbortSignal, alive: () => void): Promise<void> {
    const { pool, identity } = this.#deps;
    const server = pool.server();
    const open = new Map<string, Running>();
    try {
      for await (const { CallID, Kind: kind } of server.takeRequests({ Node: identity, RunsOnce: true }, signal)) {
        alive();
        const running = open.get(CallID);
        if (kind?.$case === "Cancel") running?.controller.abort();
        else if (kind?.$case === "Input") running?.input.push(kind.value);
        else if (kind?.$case === "Call") {
          const started = { controller: new AbortController(), input: new CallInput() };
          open.set(CallID, started);
          void this.#serve(CallID, kind.value, started, server).then(() => open.delete(CallID));
        }
      }
    } finally {
      for (const { controller } of open.values()) controller.abort();
    }
  }

  /** Never rejects. */
  async #serve(CallID: string, call: NodeCall, running: Running, server: NodeAgentServer): Promise<void> {
    const { identity, answer, logger } = this.#deps;
    const { signal } = running.controller;
    const base = { Node: identity, CallID, Data: EMPTY, End: false, Refusal: undefined };
    const send = (fields: Partial<Parameters<NodeAgentServer["answer"]>[0]>) =>
      server.answer({ ...base, ...fields }, ANSWER_TIMEOUT_MS, this.#closing.signal);
    try {
      const refusal =
        call.ID === undefined
          ? OLDER_SERVER
          : await this.#pump(answer(call, { signal, input: running.input }), signal, send);
      if (!signal.aborted) await send({ End: true, Refusal: refusal });
    } catch (error) {
      logger.debug({ err: error, method: call.Method }, "failed to send a response");
    } finally {
      running.controller.abort();
      running.input.close();
    }
  }

  /** Sends the response's chunks. Resolves with the handler's error, if it threw one. */
  async #pump(
    chunks: AsyncIterable<Uint8Array>,
    signal: AbortSignal,
    send: (fields: { Data: Uint8Array }) => Promise<{ readonly Gone: boolean }>,
  ): Promise<{ Code: string; Message: string } | undefined> {
    const iterator = chunks[Symbol.asyncIterator]();
    try {
      for (;;) {
        const next = await this.#next(iterator, signal);
        if ("refusal" in next) return next.refusal;
        if (next.done || signal.aborted) return undefined;
        // An empty chunk is sent too: it signals that the response has begun.
        for (let at = 0; at === 0 || at < next.chunk.length; at += CHUNK_BYTES_MAX) {
          const { Gone } = await send({ Data: next.chunk.subarray(at, at + CHUNK_BYTES_MAX) });
          if (Gone) return undefined;
        }
      }
    } finally {
      await iterator.return?.();
    }
  }

  async #next(iterator: AsyncIterator<Uint8Array>, signal: AbortSignal) {
    try {
      const { done, value } = await iterator.next();
      return { done: done === true, chunk: value ?? EMPTY };
    } catch (error) {
      if (signal.aborted) return { done: true, chunk: EMPTY };
      if (!(error instanceof SteppeError))
        this.#deps.logger.warn({ err: error }, "failed to handle a node API request");
      const Code = error instanceof SteppeError ? error.code : "refused";
      return { refusal: { Code, Message: messageOf(error) } };
    }
  }
}

/** The most response bytes in one message. */
const CHUNK_BYTES_MAX = 1024 * 1024;
