import type { IncomingHttpHeaders, IncomingMessage, ServerResponse } from "node:http";
import { setImmediate as nextTurn } from "node:timers/promises";
import {
  allValues,
  authToken,
  chooseEncoding,
  type Encoding,
  fingerprintOf,
  metaHeaders,
  type Params,
  Payload,
  parseParams,
  queryOf,
  rowsOfRegions,
  type Target,
} from "@steppe/api";
import { type Call, type CallerAccess, HTTP_STATUS, listToJson, SteppeError, timer } from "@steppe/model";
import type { QueryMeta } from "@steppe/proto";
import { admit, corsHeaders } from "./admission.ts";
import type { Held, Lifecycle } from "./lifecycle.ts";
import type { HttpNeeds, RegionServices } from "./needs.ts";
import type { CompleteOptions } from "./options.ts";
import { readBody } from "./read-body.ts";
import type { ListTexts } from "./reply/list-texts.ts";
import { ReplyStream } from "./reply/reply-stream.ts";

/** One reason for all: the default one is a new exception with its stack trace. */
const CLIENT_GONE = new Error("the client went away");
/** How long a body that is too large is read on. */
const DISCARDING_MS = 10_000;
const PLAIN_TEXT = "text/plain; charset=utf-8";
/** Rows of a list that is written in one piece. */
const SHORT_LIST = 256;

/** What all requests of one app share. */
export interface AppContext {
  readonly needs: HttpNeeds;
  readonly options: CompleteOptions;
  /** The configured response headers, as name, value, name, value … */
  readonly fixedHeaders: readonly string[];
  readonly lifecycle: Lifecycle;
  readonly lists: ListTexts;
}

/**
 * One request and its reply. The reply is written straight to the socket's response, in one piece:
 * headers are gathered here until the body is known. It is also the `Call` that services get; its
 * signal is made only when a service looks at it, which one that answers at once never does.
 */
export class HttpExchange implements Call, Held {
  readonly needs: HttpNeeds;
  readonly timeoutMs: number;
  id = "";
  readonly #context: AppContext;
  readonly #request: IncomingMessage;
  readonly #response: ServerResponse;
  #params: Params = parseParams("");
  #headers: string[] = [];
  #body: Buffer | undefined;
  #controller: AbortController | undefined;
  /** Of an answer of all regions: where each row of the list that follows is from. */
  #regionsOfRows: readonly string[] = [];
  #isHeld = false;
  #isEnded = false;

  constructor(context: AppContext, request: IncomingMessage, response: ServerResponse) {
    this.needs = context.needs;
    this.timeoutMs = context.options.timeoutMs;
    this.#context = context;
    this.#request = request;
    this.#response = response;
  }

  get method(): string {
    return this.#request.method ?? "";
  }

  /** The query parameters. */
  get params(): Params {
    return this.#params;
  }

  get headers(): IncomingHttpHeaders {
    return this.#request.headers;
  }

  /** Aborts when the client goes away, and for a blocking query also when the app closes. */
  get signal(): AbortSignal {
    if (this.#controller === undefined) {
      const controller = new AbortController();
      this.#controller = controller;
      if (this.#isEnded) this.end();
      else if (this.#response.destroyed) controller.abort(CLIENT_GONE);
      // It closes too when the reply was given, and then nobody listens any more.
      else this.#response.once("close", () => this.#response.writableFinished || controller.abort(CLIENT_GONE));
    }
    return this.#controller.signal;
  }

  /** This read may wait long: it is ended when the app closes. */
  mayBlock(): void {
    if (!this.#isHeld) this.#count(-1);
    this.#isHeld = true;
    this.#context.lifecycle.hold(this);
  }

  end(): void {
    this.#isEnded = true;
    this.#controller?.abort(new SteppeError("no-quorum", "server is shutting down"));
  }

  /** Whether it may have waited for a change: then its duration says nothing about the server. */
  get isHeld(): boolean {
    return this.#isHeld;
  }

  /** The status of the reply. */
  get status(): number {
    return this.#response.statusCode;
  }

  /** Counts the request as one that waits for its answer. */
  begin(): void {
    this.#count(1);
  }

  /**
   * Every request passes here before its handler runs: it is refused when a web page may not send it, or when its query
   * cannot be read. `isWrite`: it may change something.
   */
  enter(isWrite: boolean): void {
    admit(this.#request, isWrite, this.#context.options);
    this.#params = parseParams(queryOf(this.#request.url));
  }

  /** Must be called once the reply has been given. */
  done(): void {
    if (!this.#isHeld) {
      this.#count(-1);
      return;
    }
    const { lifecycle } = this.#context;
    lifecycle.release(this);
    if (lifecycle.closing) this.#response.once("finish", () => lifecycle.sent());
  }

  #count(by: number): void {
    const { waiting } = this.needs;
    if (waiting !== undefined) waiting.requests += by;
  }

  /** Every value of a query parameter that may be repeated. */
  all(name: string): string[] {
    return allValues(queryOf(this.#request.url), name);
  }

  /** What the caller may do; undefined where access control is off. */
  async callerAccess(): Promise<CallerAccess | undefined> {
    return await this.needs.access?.(authToken(this.headers), this);
  }

  /** The services of the region that a request is for, which check what its token may do. */
  services({ Region }: Target): RegionServices {
    return this.needs.route(Region);
  }

  async body(): Promise<Buffer> {
    this.#body = await readBody(this.#request, this.#context.options.bodyLimit);
    return this.#body;
  }

  /** Tells requests apart by what they ask for: path, parameters and body, but not the region they are sent by. */
  fingerprint(): string {
    const { method, url = "" } = this.#request;
    return fingerprintOf(`${method} ${url.split("?")[0]}`, this.params, this.#body);
  }

  /** The body as it comes, of any size. */
  bodyPieces(): AsyncIterable<Uint8Array> {
    return this.#request;
  }

  /** Headers that go with whatever reply follows. */
  header(name: string, value: string): void {
    this.#headers.push(name, value);
  }

  meta(meta: QueryMeta | undefined): void {
    if (meta === undefined) return;
    this.#headers.push(...Object.entries(metaHeaders(meta)).flat());
    this.#regionsOfRows = meta.Regions?.OfRows ?? [];
  }

  /** Answers 200 with JSON, indented when `?pretty` asks for it. */
  json(body: Payload | string): void | Promise<void> {
    if (!this.isPretty) {
      return this.send(200, "application/json", typeof body === "string" ? new Payload(body) : body);
    }
    const text = typeof body === "string" ? body : body.text;
    return this.send(200, "application/json", new Payload(`${JSON.stringify(JSON.parse(text), null, 4)}\n`));
  }

  /** Answers 200 with a list. All replies with the same list share its text, and a long one is sent in pieces. */
  list(message: string, values: readonly object[]): void | Promise<void> {
    return this.listOf(values, (some) => listToJson(message, some));
  }

  /** The same, where `toJson` writes some of the values as a list. */
  listOf<T>(values: readonly T[], toJson: (some: readonly T[]) => string): void | Promise<void> {
    if (this.#regionsOfRows.length === 0) return this.#listOf(values, toJson);
    const placed = rowsOfRegions(values, this.#regionsOfRows, toJson);
    return this.#listOf(placed.rows, placed.toJson);
  }

  #listOf<T>(values: readonly T[], toJson: (some: readonly T[]) => string): void | Promise<void> {
    if (this.isPretty || values.length <= SHORT_LIST) return this.json(shortList(values, toJson));
    return this.#writeList(values, toJson);
  }

  async #writeList<T>(values: readonly T[], toJson: (some: readonly T[]) => string): Promise<void> {
    const { lists } = this.#context;
    const encoding = chooseEncoding(this.headers["accept-encoding"]);
    const text = lists.open(values, toJson, encoding);
    try {
      const reply = this.#beginStream("application/json", encoding, undefined);
      for (let n = 0; !this.isHead && !this.#response.destroyed; n++) {
        const piece = await text.at(n);
        if (piece === undefined) break;
        await lists.send(() => reply.write(piece));
      }
      reply.end();
    } finally {
      lists.close(text);
    }
  }

  /** Answers 200 with text that is made piece by piece, while other requests have their turn in between. */
  async inPieces(type: string, pieces: Iterable<string>): Promise<void> {
    const reply = this.stream(type);
    for (const piece of this.isHead ? [] : pieces) {
      await reply.write(piece);
      await nextTurn();
    }
    reply.end();
  }

  /** As `json`, with another status. */
  jsonWith(status: number, text: string): void | Promise<void> {
    return this.send(status, "application/json", new Payload(text));
  }

  /** 200 without a body, as the API answers when there is nothing to tell. */
  empty(): void | Promise<void> {
    return this.send(200, "application/json", new Payload(""));
  }

  /** 204. */
  noContent(): void {
    this.#response.writeHead(204, [...this.#context.fixedHeaders, ...this.#headers]);
    this.#response.end();
  }

  text(status: number, text: string): void | Promise<void> {
    return this.send(status, PLAIN_TEXT, new Payload(text));
  }

  /** Answers a failure: expected ones in their own words, any other as `internal error`, with the chain in the log. */
  fail(error: unknown): void | Promise<void> {
    const { method, url } = this.#request;
    if (this.#response.destroyed) {
      this.needs.logger.debug({ err: error, method, url }, "client went away");
      return;
    }
    if (this.#response.headersSent) throw error;
    if (error instanceof SteppeError) {
      if (error.code === "queued") return this.#queued(error.message);
      if (error.code === "outcome-unknown") this.header("Steppe-Outcome", "unknown");
      if (error.code === "too-large" && this.#body === undefined) return this.#refuseBody(error);
      return this.text(HTTP_STATUS[error.code], error.message);
    }
    this.needs.logger.error({ err: error, method, url }, "request failed unexpectedly");
    // What was gathered so far may be what is broken.
    this.#headers = [];
    return this.text(500, "internal error");
  }

  /** The write waits for its region. */
  #queued(ID: string): void | Promise<void> {
    this.header("Location", `/v1/queued-write/${ID}`);
    return this.jsonWith(HTTP_STATUS.queued, JSON.stringify({ QueuedWriteID: ID }));
  }

  /**
   * Answers while the body still comes. What is left of it is read for a while and thrown away: a client that sends all
   * of it first would else find its connection reset, and no answer.
   */
  async #refuseBody({ code, message }: SteppeError): Promise<void> {
    const { clock } = this.needs;
    this.header("Connection", "close");
    this.#response.writeHead(HTTP_STATUS[code], this.#head(PLAIN_TEXT, Buffer.byteLength(message)));
    this.#response.write(message);
    await new Promise<void>((resolve) => {
      if (this.#request.complete || this.#request.readableEnded) return resolve();
      const stop = timer(clock, DISCARDING_MS, resolve);
      const ended = () => {
        stop();
        resolve();
      };
      this.#request.once("end", ended).once("close", ended).resume();
    });
    this.#response.end();
  }

  /** Cuts the connection: the reply has begun, so a failure can no longer be told. */
  abandon(error: unknown): void {
    const { method, url } = this.#request;
    this.needs.logger.error({ err: error, method, url }, "reply could not be written");
    this.#response.destroy();
  }

  /** Begins a reply that is written piece by piece: each one goes out at once, packed where the client takes that. */
  stream(type: string): ReplyStream {
    const encoding = chooseEncoding(this.headers["accept-encoding"]);
    const reply = this.#beginStream(type, encoding, encoding);
    // The first piece may be long in coming.
    this.#response.flushHeaders();
    return reply;
  }

  /** `packing`: what is to be done to the pieces, which may come packed. */
  #beginStream(type: string, encoding: Encoding | undefined, packing: Encoding | undefined): ReplyStream {
    const head = this.#head(type, undefined);
    if (encoding !== undefined) head.push("Content-Encoding", encoding);
    this.#response.writeHead(200, head);
    return new ReplyStream(this.#response, packing, this.isHead);
  }

  /**
   * Answers with pieces as they come, of the type that the first one tells. A failure before the first has a status
   * of its own; a later one cuts the reply.
   */
  async pipe(pieces: AsyncIterable<Uint8Array>, typeOf: (first: Uint8Array) => string): Promise<void> {
    const read = pieces[Symbol.asyncIterator]();
    const first = await read.next();
    const reply = this.stream(typeOf(first.done === true ? new Uint8Array(0) : first.value));
    try {
      for (let next = first; next.done !== true && !this.isHead; next = await read.next()) {
        if (next.value.length > 0) await reply.write(next.value);
      }
      reply.end();
    } catch (error) {
      this.abandon(error);
    } finally {
      await read.return?.();
    }
  }

  get isPretty(): boolean {
    const { pretty } = this.params;
    return pretty !== undefined && pretty !== "0";
  }

  get isHead(): boolean {
    return this.#request.method === "HEAD";
  }

  send(status: number, type: string, payload: Payload): void | Promise<void> {
    const isHead = this.#request.method === "HEAD";
    const accepted = this.#request.headers["accept-encoding"];
    if (isHead || accepted === undefined || payload.bytes === 0) return this.#end(status, type, payload, isHead);
    const encoding = chooseEncoding(accepted);
    if (encoding === undefined) return this.#end(status, type, payload, false);
    return payload.packed(encoding).then((packed) => {
      this.#response.writeHead(status, [...this.#head(type, packed.length), "Content-Encoding", encoding]);
      this.#response.end(packed);
    });
  }

  #end(status: number, type: string, payload: Payload, isHead: boolean): void {
    this.#response.writeHead(status, this.#head(type, payload.bytes));
    if (isHead || payload.bytes === 0) this.#response.end();
    // ASCII goes out in one write with the headers. Other text must not: Node would encode both alike, and
    // header bytes above ASCII, as in a page token, would be encoded twice.
    else if (payload.bytes === payload.text.length) this.#response.end(payload.text, "latin1");
    else this.#response.end(Buffer.from(payload.text));
  }

  /** Undefined `bytes`: not known yet. */
  #head(type: string, bytes: number | undefined): string[] {
    const { lifecycle, fixedHeaders, options } = this.#context;
    const head = ["Content-Type", type, "Vary", "Accept-Encoding"];
    if (bytes !== undefined) head.push("Content-Length", String(bytes));
    if (lifecycle.closing) head.push("Connection", "close");
    if (fixedHeaders.length > 0) head.push(...fixedHeaders);
    if (options.cors !== undefined) head.push(...corsHeaders(options.cors, this.headers.origin, false));
    return this.#headers.length === 0 ? head : head.concat(this.#headers);
  }

  /** Answers an OPTIONS request with the methods that the path takes. */
  options(methods: readonly string[]): void {
    const { fixedHeaders, options } = this.#context;
    const cors = corsHeaders(options.cors, this.headers.origin, true);
    this.#response.writeHead(204, ["Allow", methods.join(", "), ...fixedHeaders, ...cors]);
    this.#response.end();
  }

  /** Redirects the client. */
  redirect(status: number, location: string): void | Promise<void> {
    this.header("Location", location);
    return this.text(status, "");
  }
}

const shortLists = new WeakMap<readonly unknown[], Payload>();

/** Kept as long as the list is: those who waited for the same are given the same. */
function shortList<T>(values: readonly T[], toJson: (some: readonly T[]) => string): Payload {
  let payload = shortLists.get(values);
  if (payload === undefined) {
    payload = new Payload(toJson(values));
    shortLists.set(values, payload);
  }
  return payload;
}
