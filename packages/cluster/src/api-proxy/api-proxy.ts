// Gives each agent's HTTP API a stable address, where faults between client and agent are injected. The proxy runs in
// its own thread, because a test may block its event loop on a client, as with `execFileSync("nomad")`.

import { Worker } from "node:worker_threads";
import { joinAddress } from "@steppe/model/address";
import { ownerOf } from "@steppe/runtime/owner";
import { threadFile } from "../host/command.ts";
import { codedError, urlOf } from "../host/ports.ts";
import type { Target } from "../links/proxy.ts";
import type { RequestRule } from "./api-faults.ts";
import type { ApiWrite } from "./api-write.ts";
import type { Call, Reply } from "./proxy-thread.ts";

export type { ApiWrite, RequestRule };

export interface ApiTarget extends Target {
  /** The agent serves HTTPS, which is passed through unread. */
  readonly isTls?: boolean | undefined;
  /** Sent with each request, as the header `OWNER_SECRET`. */
  readonly secret?: string | undefined;
}

export interface ApiListener {
  /** `http://host:port`. */
  readonly url: string;
  readonly port: number;
  /**
   * Sets the agent's address. Initially, and with undefined, the port stays reserved but refuses connections. Resolves
   * with a URL of the agent at which requests meet no fault and are not recorded.
   */
  forwardTo(target: ApiTarget | undefined): Promise<string | undefined>;
}

const LOOPBACK = "127.0.0.1";

export class ApiProxy {
  #thread: Worker | undefined;
  #isClosed = false;
  /** Calls that await their reply, oldest first. */
  readonly #waiting: ((reply: Reply) => void)[] = [];
  readonly #listeners: ((write: ApiWrite) => void)[] = [];
  /** By fault ID. `hits` is shared memory, in which the proxy's thread counts the requests that the fault affects. */
  readonly #faults = new Map<number, { readonly hits: Float64Array; readonly limit: number }>();
  readonly #servingTls = new Set<string>();
  readonly #folder: string | undefined;

  /** Serves only this user, root, and the tasks of the cluster in `folder`. */
  constructor(folder?: string) {
    this.#folder = folder;
  }

  /** Reserves an address for an agent's API, on a free port unless one is given. */
  async open(agent: string, wanted = 0, host = LOOPBACK): Promise<ApiListener> {
    const { port } = await this.#call({ kind: "open", agent, host, port: wanted });
    if (port === undefined) throw new Error("the cluster is closed");
    // An agent that requires a secret refuses direct requests, so they get a port that only adds the secret.
    const bypass = `${agent} bypass`;
    let bypassPort: number | undefined;
    const forwardTo = async (target: ApiTarget | undefined): Promise<string | undefined> => {
      if (target?.isTls) this.#servingTls.add(agent);
      else if (target !== undefined) this.#servingTls.delete(agent);
      await this.#call({ kind: "forward", agent, target });
      if (target?.secret !== undefined)
        bypassPort ??= (await this.#call({ kind: "open", agent: bypass, host: LOOPBACK, port: 0 })).port;
      if (bypassPort === undefined) return target && urlOf(target.host, target.port);
      await this.#call({ kind: "forward", agent: bypass, target, isUnrecorded: true });
      return urlOf(LOOPBACK, bypassPort);
    };
    return { url: `http://${joinAddress(host, port)}`, port, forwardTo };
  }

  /** Why faults cannot be injected at these agents; undefined if they can. */
  limitation(agents: readonly string[]): string | undefined {
    const agent = agents.find((it) => this.#servingTls.has(it));
    return (
      agent && `${agent} serves HTTPS, so the API proxy cannot see its requests: disable tls.http to use API faults`
    );
  }

  async add(id: number, rule: RequestRule): Promise<void> {
    const limitation = this.limitation(rule.processes);
    if (limitation !== undefined) throw new Error(limitation);
    const hits = new Float64Array(new SharedArrayBuffer(Float64Array.BYTES_PER_ELEMENT));
    this.#faults.set(id, { hits, limit: rule.count ?? Number.POSITIVE_INFINITY });
    await this.#call({ kind: "add", id, rule, hits });
  }

  async remove(id: number): Promise<void> {
    if (this.#faults.delete(id)) await this.#call({ kind: "remove", id });
  }

  /** False once the fault is removed, or has hit as many requests as its rule's `count` allows. */
  isActive(id: number): boolean {
    return this.hits(id) < (this.#faults.get(id)?.limit ?? 0);
  }

  /** How many requests the fault has hit. */
  hits(id: number): number {
    return this.#faults.get(id)?.hits[0] ?? 0;
  }

  /** Calls `listener` for every forwarded write, once it has a response or its connection has ended. */
  onWrite(listener: (write: ApiWrite) => void): void {
    this.#listeners.push(listener);
  }

  /** Resolves once the `onWrite` listeners have been called for every write whose outcome a client has seen. */
  async flush(): Promise<void> {
    await this.#call({ kind: "flush" });
  }

  /** Keeps later requests from meeting the idempotency keys so far, and the events up to each region's index. */
  async hideHistory(indexes: ReadonlyMap<string, number>): Promise<void> {
    await this.#call({ kind: "hide-history", indexes });
  }

  /** Closes all connections and frees the ports. Later calls do nothing. */
  async close(): Promise<void> {
    this.#isClosed = true;
    await this.#thread?.terminate();
    for (const resolve of this.#waiting.splice(0)) resolve({});
  }

  async #call(call: Call): Promise<Reply> {
    if (this.#isClosed) return {};
    this.#thread ??= this.#start();
    this.#thread.postMessage(call);
    this.#thread.ref();
    const reply = await new Promise<Reply>((resolve) => this.#waiting.push(resolve));
    // An idle proxy must not keep the process alive.
    if (this.#waiting.length === 0 && !this.#isClosed) this.#thread.unref();
    if (reply.failure !== undefined) throw codedError(reply.failure.message, reply.failure.code);
    return reply;
  }

  #start(): Worker {
    // The thread must not inherit the test runner's loaders and flags, from the command line or from NODE_OPTIONS.
    const options = { execArgv: ["--disable-warning=ExperimentalWarning"], env: {}, workerData: ownerOf(this.#folder) };
    const thread = new Worker(threadFile(import.meta.dirname, "proxy-thread"), options);
    return thread.on("message", (message: Reply | { readonly write: ApiWrite }) => {
      if ("write" in message) for (const listener of this.#listeners) listener(message.write);
      else this.#waiting.shift()?.(message);
    });
  }
}
