import { copiedRegions, indexOf, lastContactMs, missingRegions, nextToken, readText, tokenHeader } from "./http.ts";
import type { Route, Routes, StreamRoute } from "./routes.ts";
import type { HttpRequest, HttpResponse, Transport } from "./transports.ts";

/** Empty and undefined values are left out. An array repeats the parameter. */
export type Query = Readonly<Record<string, string | number | boolean | readonly string[] | undefined>>;

/** Set for a client; a call may override them. */
interface Defaults extends Pick<HttpRequest, "timeoutMs"> {
  /** Default: the agent's own. */
  readonly region?: string | undefined;
  readonly namespace?: string | undefined;
  /** Any server may answer a read, and a copy may answer for an unreachable region. */
  readonly stale?: boolean | undefined;
  /** How long a write may wait for an unreachable region, such as `10m`. */
  readonly queue?: string | undefined;
}

export interface Connection extends Defaults {
  readonly transport: Transport;
  /** Precedes `/v1/…`. */
  readonly baseUrl?: string;
  readonly token?: string | undefined;
}

interface CallOptions extends Defaults, Pick<HttpRequest, "signal" | "upload"> {
  /** Replaces `{id}` in the route; a list is several segments of the path. */
  readonly id?: string | readonly string[];
  readonly query?: Query;
  readonly body?: unknown;
}

/** A route with `{id}` requires one. */
export type OptionsFor<R> =
  | [options: CallOptions & Required<Pick<CallOptions, "id">>]
  | (R extends `${string}{id}${string}` ? never : [options?: CallOptions]);

export interface Reply<Body> {
  readonly body: Body;
  readonly index: number;
  /** Empty on the last page. */
  readonly nextToken: string;
  /** The regions that did not answer a request for all regions. */
  readonly missing: readonly string[];
  /** The regions that a copy answered for. */
  readonly copied: readonly string[];
  /** The age of the oldest state in the answer. */
  readonly lastContactMs: number;
}

/** A response whose status is not 2xx. The message is the agent's. */
export class ApiError extends Error {
  override readonly name = "ApiError";
  readonly status: number;

  constructor(status: number, text: string) {
    super(text || `the agent answered with status ${status}`);
    this.status = status;
  }
}

/** For `catch`, to ignore an error status but not a failed connection. */
export function ignoreApiError(error: unknown): undefined {
  if (!(error instanceof ApiError)) throw error;
}

/** For `catch`, to ignore one error status. */
export function ignoreStatus(status: number): (error: unknown) => undefined {
  return (error) => {
    if (!(error instanceof ApiError && error.status === status)) throw error;
  };
}

/** `api.call("GET /v1/job/{id}", { id })` resolves with a `Job`. Rejects with an `ApiError` or the transport's error. */
export class ApiClient<C extends Connection = Connection> {
  readonly connection: C;

  constructor(connection: C) {
    this.connection = connection;
  }

  with(changes: Partial<C>): ApiClient<C> {
    return new ApiClient({ ...this.connection, ...changes });
  }

  async call<R extends Route>(route: R, ...[options]: OptionsFor<R>): Promise<Routes[R]> {
    return (await this.#read(route, options)).body;
  }

  /** Like `call`, with the index, paging and region headers. */
  reply<R extends Route>(route: R, ...[options]: OptionsFor<R>): Promise<Reply<Routes[R]>> {
    return this.#read(route, options);
  }

  /** Yields the current value, then the result of one blocking query after another. */
  async *watch<R extends Route>(route: R, ...[options]: OptionsFor<R>): AsyncGenerator<Routes[R], never> {
    let query = options?.query ?? {};
    for (;;) {
      const { body, index } = await this.#read(route, { ...options, query });
      query = { wait: "5m", ...query, index };
      yield body;
    }
  }

  /** The body's bytes as they arrive. */
  async stream<R extends Route | StreamRoute>(route: R, ...[options]: OptionsFor<R>): Promise<HttpResponse["body"]> {
    return (await this.#send(route, options)).body;
  }

  url(route: Route | StreamRoute, options: CallOptions = {}): string {
    const { baseUrl = "", region, namespace, stale, queue, id = "", query } = { ...this.connection, ...options };
    const search = new URLSearchParams();
    for (const [name, values] of Object.entries({ region, namespace, stale: stale || undefined, queue, ...query })) {
      for (const value of [values ?? []].flat()) if (value !== "") search.append(name, String(value));
    }
    // A variable's ID is a path, and keeps its slashes.
    const segments = [id].flat().flatMap((it) => (route.endsWith("/var/{id}") ? it.split("/") : it));
    const path = route.slice(route.indexOf("/")).replace("{id}", segments.map(encodeURIComponent).join("/"));
    return `${baseUrl}${path}${search.size === 0 ? "" : `?${search}`}`;
  }

  async #read<R extends Route>(route: R, options?: CallOptions): Promise<Reply<Routes[R]>> {
    const response = await this.#send(route, options);
    const text = await readText(response.body);
    return {
      body: text === "" ? undefined : JSON.parse(text),
      index: indexOf(response),
      nextToken: nextToken(response),
      missing: missingRegions(response),
      copied: copiedRegions(response),
      lastContactMs: lastContactMs(response),
    };
  }

  async #send(route: Route | StreamRoute, options: CallOptions = {}): Promise<HttpResponse> {
    const { transport, token, timeoutMs, signal, upload } = { ...this.connection, ...options };
    const method = route.slice(0, route.indexOf(" "));
    const url = this.url(route, options);
    const body = JSON.stringify(options.body ?? (method === "PUT" ? {} : undefined));
    const response = await transport({ method, url, headers: tokenHeader(token), body, upload, timeoutMs, signal });
    if (response.status >= 300) throw new ApiError(response.status, (await readText(response.body)).trim());
    return response;
  }
}
