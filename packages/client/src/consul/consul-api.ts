// What the agent asks of Consul's HTTP API.
import { setTimeout } from "node:timers/promises";
import type { ConsulConfig } from "../config.ts";
import { type ApiAnswer, type ApiCall, ApiError, JsonApi, urlPath } from "../json-api.ts";
import type { Query } from "../query.ts";
import * as is from "../shape.ts";

/** How long Consul holds a query without news. */
const WAIT = "60s";
/** Consul adds up to a sixteenth of the wait. */
const WAIT_TIMEOUT_MS = 75_000;
/** Before each blocking query: a server that answers them at once must not cause a busy loop. */
const QUERY_GAP_MS = 100;

export interface ConsulPair {
  readonly key: string;
  readonly value: string;
}

const TAGS = is.optional(is.array(is.string));
const META = is.optional(is.map(is.string));
const PAIRS = is.array(is.object({ Key: is.string, Value: is.optional(is.string) }));
const HEALTH_ENTRY = is.object({
  Node: is.object({
    ID: is.optional(is.string),
    Node: is.string,
    Address: is.string,
    Datacenter: is.optional(is.string),
    Meta: META,
  }),
  Service: is.object({
    ID: is.string,
    Service: is.string,
    Tags: TAGS,
    Meta: META,
    Address: is.optional(is.string),
    Port: is.optional(is.int32),
  }),
  Checks: is.array(is.object({ CheckID: is.string, Name: is.string, Status: is.string })),
});

/** A service on a node of Consul's, with its checks. */
export type HealthEntry = ReturnType<typeof HEALTH_ENTRY>;

export class ConsulApi {
  readonly #api: JsonApi;
  readonly #headers: Readonly<Record<string, string>>;
  readonly #namespace: string | undefined;

  /** Throws when a certificate cannot be read. */
  constructor(config: ConsulConfig) {
    this.#api = new JsonApi(config);
    this.#headers = { "X-Consul-Token": config.token };
    this.#namespace = config.namespace || undefined;
  }

  call<T>(method: string, path: string, shape: is.Shape<T>, call: ApiCall = {}): Promise<ApiAnswer<T>> {
    const query = { ns: this.#namespace, ...call.query };
    return this.#api.call(method, path, shape, { ...call, query, headers: { ...this.#headers, ...call.headers } });
  }

  /** Undefined where there is no such key. */
  key(path: string, dc: string): Query<string | undefined> {
    return this.#query(
      `kv.block(${named(path, dc)})`,
      `/v1/kv/${urlPath(path)}`,
      { dc },
      (body) => pairsOf(body)[0]?.value,
      undefined,
    );
  }

  /** All below it, by their whole names. */
  keys(prefix: string, dc: string): Query<readonly ConsulPair[]> {
    return this.#query(`kv.list(${named(prefix, dc)})`, `/v1/kv/${urlPath(prefix)}`, { dc, recurse: "" }, pairsOf, []);
  }

  /** Whatever its checks say. `near`: a node, by the way to which they are sorted. */
  service(name: string, { tag, dc, near }: { readonly tag: string; readonly dc: string; readonly near: string }) {
    const shown = `health.service(${tag === "" ? "" : `${tag}.`}${named(name, dc)}${near === "" ? "" : `~${near}`})`;
    const query = { tag, dc, near };
    return this.#query(shown, `/v1/health/service/${encodeURIComponent(name)}`, query, is.array(HEALTH_ENTRY), []);
  }

  /** Names, with the tags of all that have them. */
  services(dc: string): Query<Readonly<Record<string, ReturnType<typeof TAGS>>>> {
    return this.#query(`catalog.services(${named("", dc)})`, "/v1/catalog/services", { dc }, is.map(TAGS), {});
  }

  #query<T>(
    name: string,
    path: string,
    options: Readonly<Record<string, string>>,
    read: (body: unknown) => T,
    absent: T,
  ): Query<T> {
    const given = Object.fromEntries(
      Object.entries(options).filter(([key, value]) => value !== "" || key === "recurse"),
    );
    return {
      name,
      fetch: async (index, signal) => {
        const query = { ...given, ...(index > 0 && { index, wait: WAIT }) };
        if (index > 0) await setTimeout(QUERY_GAP_MS, undefined, { signal });
        try {
          const { body, headers } = await this.call("GET", path, read, { query, signal, timeoutMs: WAIT_TIMEOUT_MS });
          return { value: body, index: indexIn(headers) };
        } catch (error) {
          // Nothing is there yet, which is an answer too.
          if (!(error instanceof ApiError) || error.status !== 404) throw error;
          return { value: absent, index: indexIn(error.headers) };
        }
      },
    };
  }
}

const named = (name: string, dc: string): string => (dc === "" ? name : `${name}@${dc}`);

/** Throws without an index: a proxy's 404 must not be taken for a deleted key. */
function indexIn(headers: ApiAnswer["headers"]): number {
  return is.count(Number(headers["x-consul-index"]), "X-Consul-Index");
}

function pairsOf(body: unknown): ConsulPair[] {
  return PAIRS(body).map(({ Key, Value }) => ({
    key: Key,
    value: Buffer.from(Value ?? "", "base64").toString("utf8"),
  }));
}
