import { once } from "node:events";
import type { IncomingHttpHeaders, IncomingMessage, ServerResponse } from "node:http";
import type { TLSSocket } from "node:tls";
import { allValues, fingerprintOf, type Params, parseParams, queryOf } from "@steppe/api";
import type { Capacity, Limit, Ticket } from "@steppe/concurrency";
import { type HttpExchange, isLoopback, SteppeError } from "@steppe/model";
import type { HttpDeps } from "./deps.ts";
import type { CompleteOptions } from "./options.ts";
import { hasOwnLoopback } from "./own-loopback.ts";
import type { Match } from "./paths.ts";
import { readBody } from "./read-body.ts";
import type { RouteRequest } from "./route.ts";

declare module "fastify" {
  interface FastifyRequest {
    /** Set by the first `onRequest` hook. */
    api: IncomingRequest;
  }
}

/** The state that all requests of one app share. */
export interface AppContext {
  readonly deps: HttpDeps;
  readonly capacity: Capacity;
  /** Requests that may wait long, and are ended when the app closes. */
  readonly held: Set<IncomingRequest>;
  isClosing: boolean;
  /** Replaced when the configuration is reloaded. */
  options: CompleteOptions;
}

/** A shared abort reason. By default, each abort would create an exception and capture a stack trace. */
const CLIENT_GONE = new Error("the client disconnected");

/** A reverse proxy on this machine connects from loopback for callers anywhere, and says so in one of these headers. */
const PROXY_HEADERS = ["forwarded", "via", "x-forwarded-for", "x-real-ip"];

/** A request as routes see it. Its abort signal is created on demand, so a method that answers at once needs none. */
export class IncomingRequest implements RouteRequest {
  readonly deps: HttpDeps;
  readonly timeoutMs: number;
  /** Undefined for an unknown path. */
  readonly match: Match | undefined;
  /** The query parameters, set by the hook in `plugins/admission.ts`. */
  params: Params = parseParams("");
  /** Whether `mayBlock` has marked the request as long-running, such as a blocking query or a stream. */
  isHeld = false;
  /** Set by the hook in `plugins/open-requests.ts`. */
  ticket: Ticket | undefined;
  readonly replyHeaders: Record<string, string> = {};
  readonly #context: AppContext;
  readonly #request: IncomingMessage;
  readonly #response: ServerResponse;
  #body: Buffer | undefined;
  #controller: AbortController | undefined;
  #waitingSinceMs: number | undefined;
  /** The limit for which this request may not block. */
  #overLimit: Limit | undefined;

  constructor(context: AppContext, request: IncomingMessage, response: ServerResponse, match: Match | undefined) {
    this.deps = context.deps;
    this.timeoutMs = context.options.timeoutMs;
    this.match = match;
    this.#context = context;
    this.#request = request;
    this.#response = response;
  }

  get id(): string {
    return this.match?.id ?? "";
  }

  get idSegments(): readonly string[] {
    return this.match?.idSegments ?? [];
  }

  get headers(): IncomingHttpHeaders {
    return this.#request.headers;
  }

  all(name: string): string[] {
    return allValues(queryOf(this.#request.url), name);
  }

  async body(): Promise<Buffer> {
    if (this.#body !== undefined) return this.#body;
    const { capacity, options } = this.#context;
    this.#body = await readBody(this.#request, options.bodyLimit);
    this.deps.heap?.checkMessage("request", this.#body.length);
    // A body counts once it has arrived. Otherwise announcing one would be enough to take the room.
    if (!capacity.hasRoom("short")) throw capacity.refusal("requests");
    this.ticket?.addMessage(this.#body.length);
    return this.#body;
  }

  get bytes(): number {
    return this.#body?.length ?? 0;
  }

  get isBodyRead(): boolean {
    return this.#body !== undefined;
  }

  bodyChunks(): AsyncIterable<Uint8Array> {
    return this.#request;
  }

  fingerprint(): string {
    const { method, url = "" } = this.#request;
    return fingerprintOf(`${method} ${url.split("?")[0]}`, this.params, this.#body);
  }

  /** Whether no response can reach the client any more. Its connection ends some turns before the response closes. */
  get isClientGone(): boolean {
    return this.#response.destroyed || this.#request.socket?.writable === false;
  }

  /** Aborts when the client goes away, and for a blocking query also when the app closes. */
  get signal(): AbortSignal {
    if (this.#controller === undefined) {
      const controller = new AbortController();
      this.#controller = controller;
      if (this.#response.destroyed) controller.abort(CLIENT_GONE);
      // `close` also fires after a complete response, when there is nothing left to abort.
      else this.#response.once("close", () => this.#response.writableFinished || controller.abort(CLIENT_GONE));
    }
    return this.#controller.signal;
  }

  async httpExchange(): Promise<HttpExchange> {
    const { method = "", url = "", socket } = this.#request;
    const response = this.#response;
    // A pipelined response whose client has gone emits no `close`.
    if (!response.destroyed) await once(response, "close", { signal: this.signal }).catch(() => undefined);
    return {
      method,
      route: this.match?.routes.get(method)?.route.replace(/^\S+ /, "") ?? "",
      path: url.split("?")[0] ?? "",
      scheme: "encrypted" in socket ? "https" : "http",
      status: response.headersSent ? response.statusCode : undefined,
    };
  }

  hasOwnLoopback(): boolean {
    return hasOwnLoopback(this.#request.socket);
  }

  isStranger(): boolean {
    const { socket, headers } = this.#request;
    const isProven = (socket as Partial<TLSSocket>).authorized === true || isLoopback(socket.remoteAddress);
    return !isProven || PROXY_HEADERS.some((name) => Object.hasOwn(headers, name));
  }

  mayBlock(): void {
    const { capacity } = this.#context;
    if (this.#overLimit !== undefined || !capacity.hasRoom("held"))
      throw capacity.refusal(this.#overLimit ?? "requests");
    if (this.ticket !== undefined) capacity.hold(this.ticket);
    // Exclude the request from the latency metrics: time spent blocking does not reflect the server's speed.
    this.stopWaiting();
    this.isHeld = true;
    this.#context.held.add(this);
    if (this.#context.isClosing) this.end();
  }

  /** Aborts a blocking query or stream at shutdown, so that it responds now. */
  end(): void {
    this.#abort(new SteppeError("no-quorum", "server is shutting down"));
  }

  /** Ends a blocking query or stream with `overloaded`, now or when it begins. Any other request goes on. */
  refuseToBlock(limit: Limit): void {
    if (this.isHeld && this.#overLimit === undefined) this.#abort(this.#context.capacity.refusal(limit));
    this.#overLimit = limit;
  }

  /** For a request whose client has closed the connection. */
  abandon(): void {
    this.ticket?.close();
    if (!this.#response.writableFinished) this.#abort(CLIENT_GONE);
  }

  #abort(reason: Error): void {
    this.#controller ??= new AbortController();
    this.#controller.abort(reason);
  }

  /** Counts the request as in flight (`deps.waiting`), and starts timing it for the metrics. */
  startWaiting(): void {
    this.#waitingSinceMs = this.deps.clock.monotonicMs();
    if (this.deps.waiting !== undefined) this.deps.waiting.requests += 1;
  }

  /**
   * Stops counting the request as in flight. Returns the milliseconds since `startWaiting`, or undefined if it was not
   * counted.
   */
  stopWaiting(): number | undefined {
    const sinceMs = this.#waitingSinceMs;
    if (sinceMs === undefined) return undefined;
    this.#waitingSinceMs = undefined;
    if (this.deps.waiting !== undefined) this.deps.waiting.requests -= 1;
    return this.deps.clock.monotonicMs() - sinceMs;
  }
}
