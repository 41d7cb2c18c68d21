import { randomUUID } from "node:crypto";
import { once } from "node:events";
import { cp } from "node:fs/promises";
import { request as send } from "node:http";
import { createConnection } from "node:net";
import type { Duplex } from "node:stream";
import { text } from "node:stream/consumers";
import {
  type ClusterStatus,
  type ComposeContainer,
  type ComposeCopy,
  type ComposeService,
  type ContainerSettings,
  type Fault,
  type NetworkSettings,
  NO_TASK,
  type Operation,
  openTunnel,
  type Performed,
  request,
} from "@steppe/cluster";
import { createMutex } from "@steppe/concurrency";
import { messageOf } from "@steppe/model/text";
import { type ChaosTarget, CLUSTER_IN_USE, type TargetProcess } from "./target.ts";

/** Enough to restart a region of containers on a busy machine. */
const TIMEOUT_MS = 300_000;

/** A cluster that a daemon runs, reached through its control API. Call `refresh` first. */
export class RemoteTarget implements ChaosTarget {
  readonly token: string | undefined;
  containers: ContainerSettings | undefined;
  network: NetworkSettings | undefined;
  lossyDisks: boolean | undefined;
  networkName: string | undefined;
  composeServices: readonly ComposeService[] | undefined;
  composeCopy: ComposeCopy | undefined;
  parts: readonly TargetProcess[] = [];
  faults: readonly Fault[] = [];
  leaks: readonly string[] | undefined;
  readonly ledger: ChaosTarget["ledger"] = {
    check: ({ since }) => this.#call("GET", `/v1/ledger?since=${encodeURIComponent(since)}`),
    startWriting: (options) => this.#startWriting(options?.pauseMs),
  };
  readonly #url: string;
  readonly #headers: Readonly<Record<string, string>>;
  /** By which the daemon knows the faults of this run. */
  readonly #run = randomUUID();
  readonly #inOrder = createMutex();

  constructor(url: string, token: string | undefined) {
    this.#url = url;
    this.token = token;
    this.#headers = token === undefined ? {} : { "X-Nomad-Token": token };
  }

  /** One at a time, so that a late response cannot replace a newer one. */
  refresh(): Promise<void> {
    return this.#inOrder(() => this.#readStatus());
  }

  /**
   * Reserves the cluster until this process ends, however it ends. The daemon then undoes what is left of the faults of
   * `apply`. Rejects if another run has the cluster.
   */
  async lock(): Promise<void> {
    const open = send(`${this.#url}/v1/chaos-lock?run=${this.#run}`, {
      method: "POST",
      agent: false,
      headers: this.#headers,
    });
    open.flushHeaders();
    const [response] = await once(open, "response");
    // If the daemon dies, the run's next request reports it.
    for (const stream of [open, response]) stream.on("error", () => undefined);
    if (response.statusCode === 409) throw new Error(CLUSTER_IN_USE);
    if (response.statusCode !== 200) throw new Error(`cannot reserve the cluster: ${await text(response)}`);
    response.socket.unref();
    // The daemon may have undone the faults of an earlier run meanwhile.
    await this.refresh();
  }

  async check(operation: Operation): Promise<void> {
    await this.#call("POST", "/v1/operations?check=true", operation);
  }

  async apply(operation: Operation): Promise<Fault | undefined> {
    return (await this.perform(operation)).fault;
  }

  perform(operation: Operation): Promise<Performed> {
    const path = `/v1/operations?observe=false&run=${this.#run}`;
    return this.#call<Performed>("POST", path, operation).finally(() => this.refresh());
  }

  async performTogether(operations: readonly Operation[]): Promise<Performed[]> {
    if (operations.length <= 1) return await Promise.all(operations.map((it) => this.perform(it)));
    const path = `/v1/simultaneous-operations?run=${this.#run}`;
    return await this.#call<Performed[]>("POST", path, operations).finally(() => this.refresh());
  }

  liveAllocations(region: string): Promise<string[]> {
    return this.#call("GET", `/v1/allocations?region=${encodeURIComponent(region)}`);
  }

  async composeContainers(): Promise<ComposeContainer[]> {
    return this.composeServices?.length ? await this.#call("GET", "/v1/compose-containers") : [];
  }

  /** A probe may name any address, but the daemon opens tunnels only to tasks. */
  async connect(host: string, port: number): Promise<Duplex> {
    if ((this.network ?? this.containers) === undefined) return await connectDirectly(host, port);
    return await this.connectToTask(host, port).catch((error: Error) => {
      if (error.message !== NO_TASK) throw error;
      return connectDirectly(host, port);
    });
  }

  connectToTask(host: string, port: number): Promise<Duplex> {
    return openTunnel(this.#url, host, port, this.#headers);
  }

  commandIn(name = ""): Promise<string[]> {
    return this.#call("GET", `/v1/command?in=${encodeURIComponent(name)}`);
  }

  async saveLogs(folder: string): Promise<void> {
    const saved = await this.#call<{ folder: string }>("POST", "/v1/logs");
    await cp(saved.folder, folder, { recursive: true });
  }

  async #readStatus(): Promise<void> {
    const { regions, faults, leaks, containers, network, lossyDisks, networkName, composeServices, composeCopy } =
      await this.#call<ClusterStatus>("GET", "/v1/cluster?leaders=false");
    this.parts = regions.flatMap(({ name, parts }) => parts.map((it) => ({ ...it, region: name }) as TargetProcess));
    this.faults = faults;
    this.leaks = leaks;
    this.containers = containers;
    this.network = network;
    this.lossyDisks = lossyDisks;
    this.networkName = networkName;
    this.composeServices = composeServices;
    this.composeCopy = composeCopy;
  }

  /** The daemon writes for as long as this request is open. */
  #startWriting(pauseMs: number | undefined): { stop(): Promise<unknown> } {
    const query = pauseMs === undefined ? "" : `?pause=${pauseMs}`;
    const open = send(`${this.#url}/v1/ledger/writer${query}`, {
      method: "POST",
      agent: false,
      headers: this.#headers,
    });
    const ended = new Promise((resolve, reject) => open.on("error", reject).on("response", (it) => resolve(text(it))));
    // Avoids an unhandled rejection: `stop` reports the error.
    ended.catch(() => undefined);
    open.flushHeaders();
    return {
      stop() {
        open.end();
        return ended;
      },
    };
  }

  async #call<Body>(method: string, path: string, body?: object): Promise<Body> {
    const sent = request<Body & { error?: string }>(method, `${this.#url}${path}`, body, {
      headers: this.#headers,
      timeoutMs: TIMEOUT_MS,
    });
    const response = await sent.catch((cause) => {
      throw new Error(`the cluster's control API did not respond: ${messageOf(cause)}`, { cause });
    });
    if (response.status !== 200) throw new Error(response.body.error ?? response.text);
    return response.body;
  }
}

async function connectDirectly(host: string, port: number): Promise<Duplex> {
  const socket = createConnection({ host, port });
  await once(socket, "connect");
  return socket;
}
