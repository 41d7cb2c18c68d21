// A client for the parts of Consul's HTTP API that the agent uses.
import { setTimeout } from "node:timers/promises";
import { textOfBytes } from "@steppe/template";
import * as v from "valibot";
import type { ConsulConfig } from "../config.ts";
import { type ApiAnswer, type ApiCall, ApiError, JsonApi, urlPath } from "../json-api.ts";
import type { Query } from "../query.ts";
import * as is from "../shape.ts";

/** How long Consul holds a blocking query if nothing changes. */
const WAIT = "60s";
/** Longer than `WAIT`, to which Consul adds up to a sixteenth as jitter. */
const WAIT_TIMEOUT_MS = 75_000;
/** A pause before each blocking query, so that a server that never blocks causes no busy loop. */
const QUERY_GAP_MS = 100;
const POLL_MS = 15_000;

export interface ConsulPair {
  readonly key: string;
  readonly value: string;
}

const TAGS = v.nullish(v.array(v.string()));
const META = v.nullish(is.map(v.string()));
const PAIRS = v.array(is.object({ Key: v.string(), Value: v.nullish(v.string()) }));
const TEXT = v.nullish(v.string());
const NODE = is.object({
  ID: TEXT,
  Node: v.string(),
  Address: v.string(),
  Datacenter: TEXT,
  TaggedAddresses: META,
  Meta: META,
});
const SERVICE = is.object({
  ID: v.string(),
  Service: v.string(),
  Tags: TAGS,
  Meta: META,
  Address: TEXT,
  Port: v.nullish(is.int32),
  TaggedAddresses: v.nullish(is.map(is.object({ Address: v.string(), Port: is.int32 }))),
  Weights: v.nullish(is.object({ Passing: is.int32, Warning: is.int32 })),
});
const CHECK = is.object({
  CheckID: v.string(),
  Name: v.string(),
  Status: v.string(),
  Notes: TEXT,
  Output: TEXT,
  ServiceID: TEXT,
});
const HEALTH_ENTRY = is.object({ Node: NODE, Service: SERVICE, Checks: v.array(CHECK) });
const NODE_SERVICES = v.nullish(is.object({ Node: NODE, Services: v.nullish(is.map(SERVICE)) }));
const ROOTS = is.object({
  Roots: v.array(is.object({ ID: v.string(), Name: v.string(), RootCert: v.string(), Active: v.boolean() })),
});
const LEAF = is.object({
  SerialNumber: v.string(),
  CertPEM: v.string(),
  PrivateKeyPEM: v.string(),
  Service: v.string(),
  ServiceURI: v.string(),
});
const NAMED = v.array(is.object({ Name: v.string(), ID: TEXT, State: TEXT, Description: TEXT }));
const SELF = is.object({ Config: is.object({ NodeName: v.string() }) });

/** A service instance, with its Consul node and its checks. */
export type HealthEntry = v.InferInput<typeof HEALTH_ENTRY>;
export type CatalogNode = v.InferInput<typeof NODE>;
/** Parameters of a query, such as `dc`, `near`, `tag` and `ns`. Empty ones are left out. */
export type ConsulPlace = Readonly<Record<string, string>>;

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
  key(path: string, place: ConsulPlace): Query<string | undefined> {
    const query = this.#query(`kv.block(${named(path, place)})`, `/v1/kv/${urlPath(path)}`, place, PAIRS, []);
    return mapped(query, (pairs) => pairsOf(pairs)[0]?.value);
  }

  /** All keys under the prefix, with their full paths. */
  keys(prefix: string, place: ConsulPlace): Query<readonly ConsulPair[]> {
    const options = { ...place, recurse: "" };
    return mapped(
      this.#query(`kv.list(${named(prefix, place)})`, `/v1/kv/${urlPath(prefix)}`, options, PAIRS, []),
      pairsOf,
    );
  }

  /** All instances of the service, whether or not their checks pass. */
  service(name: string, place: ConsulPlace, kind: "service" | "connect" = "service"): Query<readonly HealthEntry[]> {
    const path = `/v1/health/${kind}/${encodeURIComponent(name)}`;
    return this.#query(`health.${kind}(${named(name, place)})`, path, place, v.array(HEALTH_ENTRY), []);
  }

  /** Maps each service name to the tags of all its instances. */
  services(place: ConsulPlace): Query<Readonly<Record<string, v.InferInput<typeof TAGS>>>> {
    return this.#query(`catalog.services(${named("", place)})`, "/v1/catalog/services", place, is.map(TAGS), {});
  }

  node(name: string, place: ConsulPlace): Query<v.InferInput<typeof NODE_SERVICES>> {
    const path = `/v1/catalog/node/${encodeURIComponent(name)}`;
    return this.#query(`catalog.node(${named(name, place)})`, path, place, NODE_SERVICES, null);
  }

  nodes(place: ConsulPlace): Query<readonly CatalogNode[]> {
    return this.#query(`catalog.nodes(${named("", place)})`, "/v1/catalog/nodes", place, v.array(NODE), []);
  }

  roots(): Query<v.InferInput<typeof ROOTS>["Roots"]> {
    const query = this.#query("connect.caroots", "/v1/agent/connect/ca/roots", {}, ROOTS, { Roots: [] });
    return mapped(query, ({ Roots }) => Roots);
  }

  leafCertificate(service: string): Query<v.InferInput<typeof LEAF> | undefined> {
    const path = `/v1/agent/connect/ca/leaf/${encodeURIComponent(service)}`;
    return this.#query(`connect.caleaf(${service})`, path, {}, LEAF, undefined);
  }

  datacenters(): Query<readonly string[]> {
    return this.#polled("catalog.datacenters", "/v1/catalog/datacenters", v.array(v.string()), (it) => it);
  }

  /** The node name of the Consul agent that this client talks to. */
  ownName(): Query<string> {
    return this.#polled("agent.self", "/v1/agent/self", SELF, ({ Config }) => Config.NodeName);
  }

  named(kind: "partitions" | "peerings"): Query<v.InferInput<typeof NAMED>> {
    return this.#polled(`list.${kind}`, `/v1/${kind}`, NAMED, (it) => it);
  }

  /** Emulates a blocking query by polling, for endpoints that cannot block. */
  #polled<Body, T>(name: string, path: string, shape: is.Shape<Body>, read: (body: Body) => T): Query<T> {
    let last = "";
    return {
      name,
      fetch: async (index, signal) => {
        if (index > 0) await setTimeout(POLL_MS, undefined, { signal });
        const value = read((await this.call("GET", path, shape, { signal })).body);
        const before = last;
        last = JSON.stringify(value);
        return { value, index: last === before ? index : index + 1 };
      },
    };
  }

  #query<T>(
    name: string,
    path: string,
    options: Readonly<Record<string, string>>,
    shape: is.Shape<T>,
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
          const { body, headers } = await this.call("GET", path, shape, { query, signal, timeoutMs: WAIT_TIMEOUT_MS });
          return { value: body, index: indexIn(headers) };
        } catch (error) {
          // A 404 is a valid result: the object does not exist yet.
          if (!(error instanceof ApiError) || error.status !== 404) throw error;
          return { value: absent, index: indexIn(error.headers) };
        }
      },
    };
  }
}

/** Formats a query in template syntax: `tag.name?params@dc~near`. */
function named(name: string, { tag, dc, near, ...others }: ConsulPlace): string {
  const part = (mark: string, text: string | undefined) => (text ? mark + text : "");
  return `${tag ? `${tag}.` : ""}${name}${part("?", String(new URLSearchParams(others)))}${part("@", dc)}${part("~", near)}`;
}

/** Throws if the header is missing, so that a proxy's 404 is not mistaken for a deleted key. */
function indexIn(headers: ApiAnswer["headers"]): number {
  return is.checked(is.count, Number(headers["x-consul-index"]), "X-Consul-Index");
}

function mapped<Body, T>({ name, fetch }: Query<Body>, read: (body: Body) => T): Query<T> {
  return {
    name,
    fetch: (index, signal) => fetch(index, signal).then((result) => ({ ...result, value: read(result.value) })),
  };
}

function pairsOf(pairs: v.InferInput<typeof PAIRS>): ConsulPair[] {
  return pairs.map(({ Key, Value }) => ({
    key: Key,
    value: textOfBytes(Buffer.from(Value ?? "", "base64")),
  }));
}
