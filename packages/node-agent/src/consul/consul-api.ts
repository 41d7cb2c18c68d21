// A client for the parts of Consul's HTTP API that the agent uses.
import { setTimeout } from "node:timers/promises";
import { textOfBytes } from "@steppe/template";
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

const TAGS = is.optional(is.array(is.string));
const META = is.optional(is.map(is.string));
const PAIRS = is.array(is.object({ Key: is.string, Value: is.optional(is.string) }));
const TEXT = is.optional(is.string);
const NODE = is.object({
  ID: TEXT,
  Node: is.string,
  Address: is.string,
  Datacenter: TEXT,
  TaggedAddresses: META,
  Meta: META,
});
const SERVICE = is.object({
  ID: is.string,
  Service: is.string,
  Tags: TAGS,
  Meta: META,
  Address: TEXT,
  Port: is.optional(is.int32),
  TaggedAddresses: is.optional(is.map(is.object({ Address: is.string, Port: is.int32 }))),
  Weights: is.optional(is.object({ Passing: is.int32, Warning: is.int32 })),
});
const CHECK = is.object({
  CheckID: is.string,
  Name: is.string,
  Status: is.string,
  Notes: TEXT,
  Output: TEXT,
  ServiceID: TEXT,
});
const HEALTH_ENTRY = is.object({ Node: NODE, Service: SERVICE, Checks: is.array(CHECK) });
const NODE_SERVICES = is.optional(is.object({ Node: NODE, Services: is.optional(is.map(SERVICE)) }));
const ROOTS = is.object({
  Roots: is.array(is.object({ ID: is.string, Name: is.string, RootCert: is.string, Active: is.boolean })),
});
const LEAF = is.object({
  SerialNumber: is.string,
  CertPEM: is.string,
  PrivateKeyPEM: is.string,
  Service: is.string,
  ServiceURI: is.string,
});
const NAMED = is.array(is.object({ Name: is.string, ID: TEXT, State: TEXT, Description: TEXT }));
const SELF = is.object({ Config: is.object({ NodeName: is.string }) });

/** A service instance, with its Consul node and its checks. */
export type HealthEntry = ReturnType<typeof HEALTH_ENTRY>;
export type CatalogNode = ReturnType<typeof NODE>;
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
    const read = (body: unknown) => pairsOf(body)[0]?.value;
    return this.#query(`kv.block(${named(path, place)})`, `/v1/kv/${urlPath(path)}`, place, read, undefined);
  }

  /** All keys under the prefix, with their full paths. */
  keys(prefix: string, place: ConsulPlace): Query<readonly ConsulPair[]> {
    const query = { ...place, recurse: "" };
    return this.#query(`kv.list(${named(prefix, place)})`, `/v1/kv/${urlPath(prefix)}`, query, pairsOf, []);
  }

  /** All instances of the service, whether or not their checks pass. */
  service(name: string, place: ConsulPlace, kind: "service" | "connect" = "service"): Query<readonly HealthEntry[]> {
    const path = `/v1/health/${kind}/${encodeURIComponent(name)}`;
    return this.#query(`health.${kind}(${named(name, place)})`, path, place, is.array(HEALTH_ENTRY), []);
  }

  /** Maps each service name to the tags of all its instances. */
  services(place: ConsulPlace): Query<Readonly<Record<string, ReturnType<typeof TAGS>>>> {
    return this.#query(`catalog.services(${named("", place)})`, "/v1/catalog/services", place, is.map(TAGS), {});
  }

  node(name: string, place: ConsulPlace): Query<ReturnType<typeof NODE_SERVICES>> {
    const path = `/v1/catalog/node/${encodeURIComponent(name)}`;
    return this.#query(`catalog.node(${named(name, place)})`, path, place, NODE_SERVICES, null);
  }

  nodes(place: ConsulPlace): Query<readonly CatalogNode[]> {
    return this.#query(`catalog.nodes(${named("", place)})`, "/v1/catalog/nodes", place, is.array(NODE), []);
  }

  roots(): Query<ReturnType<typeof ROOTS>["Roots"]> {
    return this.#query("connect.caroots", "/v1/agent/connect/ca/roots", {}, (body) => ROOTS(body).Roots, []);
  }

  leafCertificate(service: string): Query<ReturnType<typeof LEAF> | undefined> {
    const path = `/v1/agent/connect/ca/leaf/${encodeURIComponent(service)}`;
    return this.#query(`connect.caleaf(${service})`, path, {}, LEAF, undefined);
  }

  datacenters(): Query<readonly string[]> {
    return this.#polled("catalog.datacenters", "/v1/catalog/datacenters", is.array(is.string));
  }

  /** The node name of the Consul agent that this client talks to. */
  ownName(): Query<string> {
    return this.#polled("agent.self", "/v1/agent/self", (body) => SELF(body).Config.NodeName);
  }

  named(kind: "partitions" | "peerings"): Query<ReturnType<typeof NAMED>> {
    return this.#polled(`list.${kind}`, `/v1/${kind}`, NAMED);
  }

  /** Emulates a blocking query by polling, for endpoints that cannot block. */
  #polled<T>(name: string, path: string, read: (body: unknown) => T): Query<T> {
    let last = "";
    return {
      name,
      fetch: async (index, signal) => {
        if (index > 0) await setTimeout(POLL_MS, undefined, { signal });
        const { body: value } = await this.call("GET", path, read, { signal });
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
  return is.count(Number(headers["x-consul-index"]), "X-Consul-Index");
}

function pairsOf(body: unknown): ConsulPair[] {
  return PAIRS(body).map(({ Key, Value }) => ({
    key: Key,
    value: textOfBytes(Buffer.from(Value ?? "", "base64")),
  }));
}
