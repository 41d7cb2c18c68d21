import { connect, type Socket } from "node:net";
import { OWNER_SECRET } from "@steppe/runtime/owner";
import type { Target } from "../links/proxy.ts";
import { type ApiFaults, matches, type RequestAction, type RequestRule } from "./api-faults.ts";
import { type ApiWrite, isWrite, WriteRecorder } from "./api-write.ts";
import type { HiddenHistory } from "./hidden-history.ts";
import { type Head, MessageReader, Truncated, textResponse, withHeader } from "./http-messages.ts";

export interface Route {
  readonly agent: string;
  readonly target: Target & { readonly secret?: string | undefined };
  readonly faults: ApiFaults;
  readonly history: HiddenHistory;
  readonly onWrite: (write: ApiWrite) => void;
}

type Rejection = Extract<RequestAction, { action: "reject" }>;

/** A forwarded request whose response has not ended. */
interface Exchange {
  readonly request: Head;
  readonly recorder: WriteRecorder | undefined;
  readonly losesResponse: boolean;
  response?: Head;
  onEnd?: () => void;
}

/** A client's connection to the proxy, paired with the proxy's upstream connection to the agent. */
export class ProxyConnection {
  readonly ended: Promise<unknown>;
  readonly #client: Socket;
  readonly #agent: Socket;
  readonly #route: Route;
  /** The forwarded requests whose responses have not ended, oldest first; several if the client pipelines. */
  readonly #open: Exchange[] = [];

  constructor(client: Socket, route: Route) {
    this.#route = route;
    this.#client = client.on("error", () => this.#reset());
    this.#agent = connect({ ...route.target, noDelay: true, allowHalfOpen: true }).on("error", () => this.#reset());
    const requests = this.#relay(client, this.#agent, (head, reader) => this.#request(head, reader));
    const responses = this.#relay(this.#agent, client, (head, reader) => this.#response(head, reader));
    this.ended = Promise.all([requests, responses.then(() => this.#abandon())]);
  }

  /** Resets the connection if the fault matches an open request, such as a stream. Returns whether it did. */
  interrupt(rule: RequestRule): boolean {
    const isHit = this.#open.some(({ request }) => matches(rule, this.#route.agent, request));
    if (isHit) this.#reset();
    return isHit;
  }

  async #relay(from: Socket, to: Socket, handle: (head: Head, reader: MessageReader) => Promise<void>): Promise<void> {
    const reader = new MessageReader(from.iterator({ destroyOnReturn: false }));
    try {
      for (let head = await reader.head(); head !== undefined; head = await reader.head()) await handle(head, reader);
      for await (const { bytes } of reader.rest()) await send(to, bytes);
      to.end();
    } catch (error) {
      if (error instanceof Truncated && from.readableEnded) to.end();
      else this.#reset();
    }
  }

  async #request(request: Head, reader: MessageReader): Promise<void> {
    const { agent, faults, history, target } = this.#route;
    const recorder = isWrite(request) ? new WriteRecorder(agent, request) : undefined;
    await faults.delay(agent, request);
    if (!this.#client.writable) return this.#reset();
    const failure = faults.takeFailure(agent, request);
    if (failure?.action === "reset" || failure?.action === "reject") {
      await this.#earlierResponses();
      return failure.action === "reject" ? this.#reject(request, reader, failure) : this.#reset();
    }
    this.#open.push({ request, recorder, losesResponse: failure?.action === "lose-response" });
    const head = history.rewrite(agent, request);
    await send(this.#agent, target.secret ? withHeader(head, OWNER_SECRET, target.secret) : head.bytes);
    for await (const { bytes, isContent } of reader.body(request, 0)) {
      if (isContent) recorder?.addRequest(bytes);
      await send(this.#agent, bytes);
    }
  }

  async #response(response: Head, reader: MessageReader): Promise<void> {
    const [exchange] = this.#open;
    const status = Number(response.words[1]);
    // An interim response is followed by the final one, or by a websocket's frames.
    if (exchange === undefined || status < 200) return send(this.#client, response.bytes);
    const { request, recorder, losesResponse } = exchange;
    exchange.response = response;
    if (!losesResponse) await send(this.#client, response.bytes);
    const hasBody = request.words[0] !== "HEAD" && status !== 204 && status !== 304;
    for await (const { bytes, isContent } of hasBody ? reader.body(response, Number.POSITIVE_INFINITY) : []) {
      if (isContent) recorder?.addResponse(bytes);
      if (!losesResponse) await send(this.#client, bytes);
    }
    this.#finishOldest(!losesResponse && this.#client.readable);
    if (losesResponse) this.#reset();
  }

  async #reject({ words: [method] }: Head, reader: MessageReader, { status, name }: Rejection): Promise<void> {
    const text = `Injected fault ${name}: the request was not forwarded to ${this.#route.agent}`;
    this.#client.end(textResponse(status, text, method));
    // Closing with an upload unread would reset the connection, and the client might miss the response.
    for await (const _ of reader.rest());
  }

  async #earlierResponses(): Promise<void> {
    const last = this.#open.at(-1);
    if (last === undefined) return;
    await new Promise<void>((resolve) => {
      last.onEnd = resolve;
    });
  }

  #finishOldest(delivered: boolean): void {
    const { recorder, response, onEnd } = this.#open.shift() ?? {};
    if (recorder !== undefined) this.#route.onWrite(recorder.finish(response, delivered));
    onEnd?.();
  }

  #abandon(): void {
    while (this.#open.length > 0) this.#finishOldest(false);
  }

  #reset(): void {
    this.#abandon();
    this.#agent.destroy();
    if (this.#client.writable) this.#client.resetAndDestroy();
    else this.#client.destroy();
  }
}

/** Resolves when the bytes are written, or the socket has closed. */
async function send(socket: Socket, bytes: Buffer): Promise<void> {
  if (socket.writable) await new Promise((resolve) => socket.write(bytes, resolve));
}
