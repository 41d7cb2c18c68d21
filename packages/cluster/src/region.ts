import { tokenHeader } from "@steppe/api-client";
import type { BaseCluster } from "./base-cluster.ts";
import { apiAt } from "./http/api.ts";
import { type HttpResponse, type RequestOptions, request } from "./http/request.ts";
import type { ClusterProcess } from "./process.ts";

/** One region of a cluster, with access to its HTTP API. Get it from `cluster.region(name)`. */
export class Region {
  readonly name: string;
  readonly processes: ClusterProcess[] = [];
  /** Another name for `processes`. */
  readonly parts: ClusterProcess[] = this.processes;
  /** True if its servers run the schedulers; false if separate worker processes do. */
  readonly schedules: boolean;
  /** The ACL token that is sent with each request, unless the request sets its own. */
  token: string | undefined;
  readonly #cluster: BaseCluster;

  /** @internal */
  constructor(cluster: BaseCluster, name: string, { schedules }: { readonly schedules: boolean }) {
    this.#cluster = cluster;
    this.name = name;
    this.schedules = schedules;
  }

  get cluster(): BaseCluster {
    return this.#cluster;
  }

  /** Its NATS nodes. Empty for a region on the embedded log. */
  get nats(): readonly ClusterProcess[] {
    return this.parts.filter(({ role }) => role === "nats");
  }

  get servers(): readonly ClusterProcess[] {
    return this.parts.filter(({ role }) => role === "server");
  }

  get workers(): readonly ClusterProcess[] {
    return this.parts.filter(({ role }) => role === "worker");
  }

  /** Its node agents. */
  get clients(): readonly ClusterProcess[] {
    return this.parts.filter(({ role }) => role === "client");
  }

  /** The servers whose state is `running`. */
  get runningServers(): readonly ClusterProcess[] {
    return this.servers.filter(({ state }) => state === "running");
  }

  /** `http://host:port` of its first running server. Throws if no server is running. */
  get http(): string {
    return this.#firstServer().http;
  }

  /** Sends an HTTP API request, such as `GET /v1/jobs`, to its first running server. */
  request<Body = unknown>(
    method: string,
    path: string,
    body?: unknown,
    options?: RequestOptions,
  ): Promise<HttpResponse<Body>> {
    return request<Body>(method, `${this.http}${path}`, body, this.#withToken(options));
  }

  /** Like `request`, but bypasses the API proxy: API faults do not affect it, and the ledger does not record it. */
  requestDirect<Body = unknown>(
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

  /**
   * @internal Whether the server has a leader and the region's nodes, and knows just these regions. Throws with what is
   * missing.
   */
  async isReady(server: ClusterProcess, regions: readonly string[]): Promise<boolean> {
    const { body: known } = await this.#ask(server, "/v1/regions");
    if (JSON.stringify(known) !== JSON.stringify(regions))
      throw new Error(`${server.id} lists the regions ${JSON.stringify(known)}, expected ${JSON.stringify(regions)}`);
    await this.#checkNodes(server);
    const { body: leader } = await this.#ask(server, "/v1/status/leader");
    if (!/:\d+$/.test(String(leader))) throw new Error(`${server.id} reports no leader: ${leader}`);
    return true;
  }

  async #checkNodes(server: ClusterProcess): Promise<void> {
    const clients = this.clients.filter(({ state }) => state === "running");
    const { status, body, text } = await this.#ask<{ Status: string }[]>(server, "/v1/nodes");
    if (status === 403 && this.token === undefined) {
      // Access control is the user's to bootstrap. A node agent tells its health to anyone.
      for (const client of clients) {
        const health = await this.#ask(client, "/v1/agent/health");
        if (health.status !== 200) throw new Error(`${client.id} is not healthy: ${health.text}`);
      }
      return;
    }
    if (status !== 200) throw new Error(`${server.id} does not list its nodes: ${text}`);
    const ready = body.filter(({ Status }) => Status === "ready").length;
    if (ready < clients.length) throw new Error(`${server.id} has ${ready} of ${clients.length} nodes ready: ${text}`);
  }

  #ask<Body>({ directHttp }: ClusterProcess, path: string): Promise<HttpResponse<Body>> {
    return request<Body>("GET", `${directHttp}${path}`, undefined, this.#withToken({ timeoutMs: 5_000 }));
  }

  #firstServer(): ClusterProcess {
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
