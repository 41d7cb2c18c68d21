// The blocking queries with which templates read the region's variables and services.
import type { RegionServices } from "@steppe/model";
import {
  QueryOptions,
  ServiceGetRequest,
  type ServiceRegistration,
  type ServiceStub,
  type Variable,
  type VariableMetadata,
} from "@steppe/proto";
import type { Query } from "../query.ts";
import type { LastKnown, RegionInstance } from "./last-known.ts";

/** The server APIs through which a node reads variables, services, allocations and other nodes' files. */
export type RegionReads = Pick<RegionServices, "variables" | "services" | "clientCalls"> & {
  readonly allocations: Pick<RegionServices["allocations"], "get">;
};

export interface ReadContext {
  readonly reads: RegionReads;
  readonly namespace: string;
  /** Identifies to the servers the allocation on whose behalf the node reads. */
  readonly token: string;
}

export interface ServiceOptions {
  /** `<count>|<key>` selects that many instances. The same key selects the same instances. */
  readonly choose?: string;
  /** The instances whose checks pass: in the region, or in the nearest region that has any. */
  readonly only?: "passing" | "nearest";
  /** The server filters by tag before it applies `choose` and `nearest`. */
  readonly tag?: string;
}

/** How long a server holds a blocking query if nothing changes. */
const WAIT_NS = 60e9;
/** The time allowed for a response, on top of `WAIT_NS`. */
const TIMEOUT_MS = 10_000;

export class Queries {
  readonly #reads: RegionReads;
  readonly #namespace: string;
  readonly #token: string;

  constructor({ reads, namespace, token }: ReadContext) {
    this.#token = token;
    this.#reads = reads;
    this.#namespace = namespace;
  }

  /** Undefined when there is no such variable. `path`: `path[@namespace[.region]]`. */
  variable(path: string): Query<Variable | undefined> {
    const { name, ...place } = this.#place(path);
    return this.#query(`nomad.var(${describe(name, place)})`, place, async (Query, call) => {
      const { Variable, Meta } = await this.#reads.variables.get({ Query, Path: name }, call);
      return { value: Variable, Meta };
    });
  }

  variables(prefix: string): Query<readonly VariableMetadata[]> {
    const { name, ...place } = this.#place(prefix);
    return this.#query(`nomad.vars(${describe(name, place)})`, place, async (options, call) => {
      const Query = { ...options, Prefix: name };
      const { Variables, Meta } = await this.#reads.variables.list({ Query }, call);
      return { value: Variables, Meta };
    });
  }

  service(name: string, region: string, options: ServiceOptions = {}): Query<readonly ServiceRegistration[]> {
    const { choose = "", only, tag = "" } = options;
    const place = { namespace: this.#namespace, region };
    const shown = `${tag && `${tag}.`}${name}${choose && `:${choose}`}${only ? `|${only}` : ""}`;
    return this.#query(`nomad.service(${describe(shown, place)})`, place, async (Query, call) => {
      const request = ServiceGetRequest.create({ ServiceName: name, Choose: choose, Passing: only !== undefined });
      const read = this.#reads.services[only === "nearest" ? "nearest" : "get"];
      const { Registrations, Meta } = await read({ ...request, Query: { ...Query, Filter: tagFilter(tag) } }, call);
      return { value: Registrations, Meta };
    });
  }

  /** The service's instances in all regions. For an unreachable region they come from `lastKnown`. */
  serviceInAllRegions(
    name: string,
    tag: string,
    Passing: boolean,
    lastKnown: LastKnown,
  ): Query<readonly RegionInstance[]> {
    const place = { namespace: this.#namespace, region: "" };
    const shown = `nomad.service(${describe(`${tag && `${tag}.`}${name}|all${Passing ? "|passing" : ""}`, place)})`;
    return this.#query(shown, place, async (options, call, isPeek) => {
      const Query = { ...options, Filter: tagFilter(tag) };
      const response = await this.#reads.services.all({ Query, ServiceName: name, Choose: "", Passing }, call);
      return {
        value: isPeek ? lastKnown.peek(shown, response) : lastKnown.update(shown, response),
        Meta: response.Meta,
      };
    });
  }

  services(region: string): Query<readonly ServiceStub[]> {
    const place = { namespace: this.#namespace, region };
    return this.#query(`nomad.services(${describe("", place)})`, place, async (Query, call) => {
      const { Services, Meta } = await this.#reads.services.list({ Query }, call);
      return { value: Services, Meta };
    });
  }

  #place(text: string): Place & { readonly name: string } {
    const [name = "", at = ""] = text
      .trim()
      .replace(/^\/+|\/+$/g, "")
      .split("@");
    const [namespace = "", region = ""] = at.split(".");
    return { name, namespace: namespace || this.#namespace, region };
  }

  #query<T>(
    name: string,
    { namespace, region }: Place,
    read: (query: QueryOptions, call: { signal: AbortSignal; timeoutMs: number }, isPeek: boolean) => Promise<Read<T>>,
  ): Query<T> {
    const ask = async (index: number, signal: AbortSignal, isPeek: boolean) => {
      const options = { Namespace: namespace, Region: region, MinQueryIndex: index, MaxQueryTime: WAIT_NS };
      const query = QueryOptions.create({ ...options, AuthToken: this.#token });
      const { value, Meta } = await read(query, { signal, timeoutMs: TIMEOUT_MS }, isPeek);
      return { value, index: Meta?.Index ?? 0 };
    };
    return {
      name,
      fetch: (index, signal) => ask(index, signal, false),
      peek: async (signal) => (await ask(0, signal, true)).value,
    };
  }
}

interface Place {
  readonly namespace: string;
  /** Empty means the node's own region. */
  readonly region: string;
}

interface Read<T> {
  readonly value: T;
  readonly Meta: { readonly Index: number } | undefined;
}

function tagFilter(tag: string): string {
  return tag && `Tags contains ${JSON.stringify(tag)}`;
}

function describe(name: string, { namespace, region }: Place): string {
  return `${name}@${namespace}${region === "" ? "" : `.${region}`}`;
}
