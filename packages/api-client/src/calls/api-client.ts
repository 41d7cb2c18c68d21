// Calls routes over a transport. The named methods, such as `jobs.get`, are a table over these calls.
import { own } from "@steppe/proto/own";
import { METHODS, type Methods, TRAITS } from "../../gen/methods.ts";
import type { BlockingRoute, ByteStream, PagedRoute } from "../../gen/operations.ts";
import { ApiError, errorOf } from "../transport/errors.ts";
import {
  answeringRegion,
  copiedRegions,
  indexOf,
  lastContactMs,
  missingRegions,
  nextToken,
  readText,
  tokenHeader,
} from "../transport/http.ts";
import { stringify } from "../transport/json.ts";
import type { Settings } from "../transport/options.ts";
import type { HttpRequest, HttpResponse, Transport } from "../transport/transport.ts";
import { isStreamed } from "../transport/transports.ts";
import { bodyOf } from "./body.ts";
import type { CallOptions, OptionsFor, Reply, ResponseOf, Route, TextOptions, Traits } from "./method.ts";
import { watch } from "./watch.ts";

export interface Connection extends Settings {
  readonly transport: Transport;
  /** Precedes `/v1/…`. */
  readonly baseUrl?: string;
}

/** The options of any route. */
interface AnyOptions extends Omit<CallOptions<Route>, "query" | "body"> {
  readonly query?: object | undefined;
  readonly body?: unknown;
}

const PER_PAGE = 100;
/** The event stream's heartbeats come at least this often. */
const HEARTBEAT_MS = 30_000;

const UNIT_MS: Readonly<Record<string, number>> = { ms: 1, s: 1_000, m: 60_000, h: 3_600_000 };
const WAIT_MS = { usual: 300_000, longest: 600_000 };

const WithMethods = class {} as new () => Readonly<Methods>;

/** `api.call("GET /v1/job/{id}", { id })` resolves with a `Job`. Rejects with an `ApiError` or the transport's error. */
export class ApiClient<C extends Connection = Connection> extends WithMethods {
  readonly connection: C;

  constructor(connection: C) {
    super();
    this.connection = connection;
    // Hidden from logs, because it holds the token.
    Object.defineProperty(this, "connection", { enumerable: false });
  }

  /** A client with other settings, which shares this one's connections. */
  with(changes: Partial<C>): this {
    const connection = { value: { ...this.connection, ...changes } };
    return Object.create(Object.getPrototypeOf(this), { connection });
  }

  /** Calls a route by its HTTP method and path, such as `GET /v1/job/{id}`. */
  call<R extends Route>(route: R, ...options: TextOptions<R>): Promise<string>;
  call<R extends Route>(route: R, ...options: OptionsFor<R>): Promise<ResponseOf<R>>;
  async call(route: Route, options?: AnyOptions): Promise<unknown> {
    return (await read(this.connection, route, options)).body;
  }

  /** Like `call`, with what the response's headers say. */
  reply<R extends Route>(route: R, ...[options]: OptionsFor<R>): Promise<Reply<ResponseOf<R>>> {
    return read(this.connection, route, options);
  }

  /** Yields the current value, and then each change, by blocking queries. */
  watch<R extends BlockingRoute>(route: R, ...[options]: OptionsFor<R>): AsyncGenerator<ResponseOf<R>, void> {
    const signal = options?.signal ?? this.connection.signal;
    return watch((query) => read<R>(this.connection, route, { ...options, query }), options?.query, signal);
  }

  /** Yields one page after another. */
  async *pages<R extends PagedRoute>(
    route: R,
    ...[options]: OptionsFor<R>
  ): AsyncGenerator<Reply<ResponseOf<R>>, void> {
    let query: object = { ...options?.query, per_page: options?.query?.per_page ?? PER_PAGE };
    for (;;) {
      const page = await read(this.connection, route, { ...options, query });
      yield page;
      if (page.nextToken === "") return;
      query = { ...query, next_token: page.nextToken };
    }
  }

  /** The body's bytes as they arrive, whatever the route. */
  async stream<R extends Route>(route: R, ...[options]: OptionsFor<R>): Promise<ByteStream> {
    return (await send(this.connection, route, options, true)).body;
  }

  /** The URL of a call, without the agent's address. */
  url<R extends Route>(route: R, options: CallOptions<R> = {}): string {
    return urlOf(route, { ...this.connection, ...options });
  }
}

for (const [group, routes] of Object.entries(METHODS)) {
  Object.defineProperty(ApiClient.prototype, group, {
    get(this: ApiClient) {
      const value = Object.fromEntries(Object.entries(routes).map(([name, route]) => [name, methodOf(this, route)]));
      return Object.defineProperty(this, group, { value, writable: true })[group as keyof Methods];
    },
  });
}

function methodOf(api: ApiClient, route: Route): object {
  const positional = [...(route.includes("{id}") ? ["id"] : []), ...(TRAITS[route].hasBody ? ["body"] : [])];
  const through =
    (name: "call" | "reply" | "watch" | "pages") =>
    (...args: unknown[]): unknown => {
      const given = Object.fromEntries(positional.map((it, n) => [it, args[n]]));
      return Reflect.apply(api[name], api, [route, { ...(args[positional.length] as object), ...given }]);
    };
  const method = (...args: unknown[]): unknown => through("call")(...args);
  method.reply = through("reply");
  method.watch = through("watch");
  method.pages = through("pages");
  return method;
}

async function read<R extends Route>(
  connection: Connection,
  route: R,
  options?: AnyOptions,
): Promise<Reply<ResponseOf<R>>> {
  const traits = traitsOf(route);
  const { isStream = false } = traits;
  const response = await send(connection, route, options, isStream);
  const body = isStream ? response.body : bodyOf(traits, options?.query, response, await readText(response.body));
  return {
    body: body as ResponseOf<R>,
    index: indexOf(response),
    nextToken: nextToken(response),
    region: answeringRegion(response),
    missing: missingRegions(response),
    copied: copiedRegions(response),
    lastContactMs: lastContactMs(response),
    headers: response.headers,
  };
}

async function send(
  connection: Connection,
  route: Route,
  options: AnyOptions = {},
  isStream: boolean,
): Promise<HttpResponse> {
  const all = { ...connection, ...definedIn(options) };
  const { transport, token, timeoutMs, retryForMs, signal, idempotencyKey } = all;
  const method = route.slice(0, route.indexOf(" "));
  const key = idempotencyKey === undefined ? {} : { "Idempotency-Key": idempotencyKey };
  const headers = { ...connection.headers, ...options.headers, ...tokenHeader(token), ...key };
  const body = encoded(options.body ?? (method === "PUT" ? {} : undefined));
  const waitMs = waitMsOf(route, options.query);
  const { effect, layout, isSteppeOnly } = traitsOf(route);
  const url = urlOf(route, all);
  const response = await transport({
    method,
    url,
    headers,
    body,
    timeoutMs,
    retryForMs,
    signal,
    effect,
    isStream,
    waitMs,
  });
  const { status } = response;
  // A queued write has no result yet.
  if (status < 300 && status !== 202) return response;
  const error = errorOf(response, await readText(response.body), layout);
  // Nomad takes the end of such a path for a part of an ID. Steppe's responses have headers of its own.
  const isLacking =
    isSteppeOnly &&
    [400, 404, 405, 501].includes(status) &&
    !Object.keys(response.headers).some((it) => it.startsWith("steppe-"));
  const text = `the agent lacks ${route}, which only Steppe has: it runs Nomad, or an earlier Steppe`;
  throw isLacking ? new ApiError(status, text, { code: "unserved", cause: error }) : error;
}

/** A client for the many calls of one operation, which has the settings that one call would have. */
export function withSettings(api: ApiClient, settings: Settings): ApiClient {
  return api.with({ ...definedIn(settings), headers: { ...api.connection.headers, ...settings.headers } });
}

/** An option that is undefined leaves the client's setting in place. */
function definedIn<T extends object>(options: T): T {
  return Object.fromEntries(Object.entries(options).filter(([, value]) => value !== undefined)) as T;
}

/** A program without types can name a route that this release does not know. */
function traitsOf(route: Route): Traits {
  return TRAITS[route] ?? { effect: "once" };
}

function encoded(body: unknown): HttpRequest["body"] {
  const bytes = body as HttpRequest["body"];
  return body instanceof Uint8Array || isStreamed(bytes) ? bytes : stringify(body);
}

function urlOf(route: Route, options: Connection & AnyOptions): string {
  const { baseUrl = "", region, namespace, stale, queue, id = "", query } = options;
  // Empty and undefined values are left out. An array repeats the parameter.
  const search = new URLSearchParams();
  for (const [name, values] of Object.entries({ region, namespace, stale: stale || undefined, queue, ...query })) {
    for (const value of [values ?? []].flat()) if (value !== "") search.append(name, String(value));
  }
  // A variable's ID is a path, and keeps its slashes. With a dot it is invalid, and a URL must not turn `a/../b` into `b`.
  const segments = [id].flat().flatMap((it) => (route.endsWith("/var/{id}") && !it.includes(".") ? it.split("/") : it));
  const path = route.slice(route.indexOf("/")).replace("{id}", segments.map(encodeURIComponent).join("/"));
  return `${baseUrl}${path}${search.size === 0 ? "" : `?${search}`}`;
}

/** How long an agent that works may stay silent. */
function waitMsOf(route: Route, query: object = {}): number {
  const { index, wait, plain, follow = route.includes("/fs/stream/") }: Record<string, unknown> = { ...query };
  if (route === "GET /v1/event/stream") return HEARTBEAT_MS;
  // The frames of a file have a heartbeat every second. Plain text has none, nor has the monitor of Steppe 0.5.0.
  if (route === "GET /v1/agent/monitor") return Number.POSITIVE_INFINITY;
  if (route.startsWith("GET /v1/client/fs/")) return plain && follow ? Number.POSITIVE_INFINITY : 0;
  // A snapshot or a profile takes its time to make.
  if (traitsOf(route).isStream) return WAIT_MS.longest;
  if (!index) return 0;
  const parts = [...String(wait).matchAll(/([\d.]+)([a-zµ]+)/g)];
  const ms = parts.reduce((sum, [, count, unit = ""]) => sum + Number(count) * (own(UNIT_MS, unit) ?? 0.001), 0);
  return Math.min(ms || WAIT_MS.usual, WAIT_MS.longest);
}
