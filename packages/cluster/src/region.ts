import { Client, tokenHeader } from "@steppe/api-client";
import { apiAt } from "./http/api.ts";
import type { BodyAt } from "./http/body-at.ts";
import { type HttpResponse, type RequestOptions, request } from "./http/request.ts";
import type { ClusterProcess, ProcessInfo } from "./process.ts";
import type { RegionPlan } from "./topology/topology.ts";

/** The class behind the `Region` type. */
export class ClusterRegion<Owner, P extends ProcessInfo = ClusterProcess> {
  readonly name: string;
  readonly processes: P[] = [];
  /** True if its servers run the schedulers; false if separate worker processes do. */
  readonly schedules: boolean;
  /** The ACL token that is sent with each request, unless the request sets its own. */
  token: string | undefined;
  readonly #cluster: Owner;
  #api: Client | undefined;

  /** @internal */
  constructor(cluster: Owner, { name, schedules }: Pick<RegionPlan, "name" | "schedules">, token: string | undefined) {
    this.#cluster = cluster;
    this.name = name;
    this.schedules = schedules;
    this.token = token;
  }

  get cluster(): Owner {
    return this.#cluster;
  }

  /** Its NATS nodes. Empty for a region on the embedded log. */
  get nats(): readonly P[] {
    return this.processes.filter(({ role }) => role === "nats");
  }

  get servers(): readonly P[] {
    return this.processes.filter(({ role }) => role === "server");
  }

  get workers(): readonly P[] {
    return this.processes.filter(({ role }) => role === "worker");
  }

  /** Its node agents. */
  get clients(): readonly P[] {
    return this.processes.filter(({ role }) => role === "client");
  }

  /** The servers whose state is `running`. */
  get runningServers(): readonly P[] {
    return this.servers.filter(({ state }) => state === "running");
  }

  /**
   * `http://host:port` of the region's first running server. If none is running, the address of its first server, which
   * stays the same after a restart.
   */
  get http(): string {
    return (this.runningServers[0] ?? this.servers[0])?.http ?? "";
  }

  /** A client of `steppe/client` for all its servers, with the cluster's token. It ignores the `NOMAD_*` variables. */
  get api(): Client {
    this.#api ??= new Client({ address: this.servers.map(({ http }) => http), env: {} });
    return this.#api.with({ token: this.token });
  }

  /** Sends an HTTP API request, such as `GET /v1/jobs`, to its first running server. Throws if none is running. */
  request<Method extends string, Path extends string, Body = BodyAt<Method, Path>>(
    method: Method,
    path: Path,
    body?: unknown,
    options?: RequestOptions,
  ): Promise<HttpResponse<Body>>;
  /** With a type of your own for the body. */
  request<Body = unknown>(
    method: string,
    path: string,
    body?: unknown,
    options?: RequestOptions,
  ): Promise<HttpResponse<Body>>;
  request<Body>(method: string, path: string, body?: unknown, options?: RequestOptions): Promise<HttpResponse<Body>> {
    return request<Body>(method, `${this.#firstServer().http}${path}`, body, this.#withToken(options));
  }

  /**
   * Like `request`, but bypasses the API proxy: API faults do not affect it, and the cluster's ledger of acknowledged
   * writes does not record it.
   */
  requestDirect<Method extends string, Path extends string, Body = BodyAt<Method, Path>>(
    method: Method,
    path: Path,
    body?: unknown,
    options?: RequestOptions,
  ): Promise<HttpResponse<Body>>;
  /** With a type of your own for the body. */
  requestDirect<Body = unknown>(
    method: string,
    path: string,
    body?: unknown,
    options?: RequestOptions,
  ): Promise<HttpResponse<Body>>;
  requestDirect<Body>(
    method: string,
    path: string,
    body?: unknown,
    options?: RequestOptions,
  ): Promise<HttpResponse<Body>> {
    return request<Body>(method, `${this.#firstServer().directHttp}${path}`, body, this.#withToken(options));
  }

  /** Resolves with the leader's ID, such as `eu/server-1`, or undefined if its servers report no running leader. */
  async leader(): Promise<string | undefined> {
    for (const { directHttp } of this.runningServers) {
      const api = apiAt(directHttp, undefined, 2_000);
      const address = await api.call("GET /v1/status/leader").catch(() => "");
      const leader = this.runningServers.find(({ rpc }) => rpc === address);
      if (leader !== undefined) return leader.id;
    }
    return undefined;
  }

  #firstServer(): P {
    const [server] = this.runningServers;
    if (server === undefined) throw new Error(`no server in ${this.name} is running`);
    return server;
  }

  #withToken(options: RequestOptions = {}): RequestOptions {
    const hasOwn = Object.keys(options.headers ?? {}).some((name) => /^(x-nomad-token|authorization)$/i.test(name));
    if (this.token === undefined || hasOwn) return options;
    return { ...options, headers: { ...options.headers, ...tokenHeader(this.token) } };
  }
}
