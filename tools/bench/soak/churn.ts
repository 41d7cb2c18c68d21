// The load of the soak test. Everything that it creates has a new name and ends, so whatever is left behind adds up.
import { once } from "node:events";
import type { ApiClient } from "@steppe/api-client";
import { largeJob, mockTaskJob } from "../../../test/support/jobs.ts";
import { simulateNodesAt } from "../../../test/support/simulate-nodes.ts";
import { every, pause } from "./every.ts";
import { OTHER_REGION, REAL_NODES, REGION, rpcAddress, type Site } from "./site.ts";

const SECOND_NS = 1e9;
/** Without progress. Long enough for a node that has left to be missed, and for its allocations to be replaced. */
const DEPLOYMENT_TIMEOUT_MS = 120_000;
const NODES = 10;
/** A group of short-lived nodes comes this often, and stays twice as long. */
const NODES_EVERY_MS = 30_000;
const RESTART_EVERY_MS = 45_000;
/** Longer than a heartbeat's TTL and grace period. */
const OUTAGE_MS = 25_000;
/** Sent with each job, as the command line does. */
const Submission = { Format: "hcl2", Source: "# a line of the job's file\n".repeat(600) };

/**
 * A round is two deployments, a dispatch, a token, five dropped watchers, and a large job. Two of three large jobs run
 * on the real nodes, and the third goes to the other region.
 */
export class Churn {
  /** Latencies of the requests that succeeded, without blocking queries. The reader empties it. */
  readonly timesMs: number[] = [];
  /** Each ended the rest of its task. */
  readonly errors: string[] = [];
  readonly #site: Site;
  readonly #running = new Set<Promise<unknown>>();

  constructor(site: Site) {
    this.#site = site;
  }

  /** Rounds start on time, however long earlier ones take. Resolves when all have ended. */
  async run(roundsPerSecond: number, signal: AbortSignal): Promise<void> {
    const steady = await simulateNodesAt(this.#site.servers.map(rpcAddress), NODES);
    try {
      await this.#prepare(this.#api(0));
      await Promise.all([
        every(NODES_EVERY_MS, signal, () => this.#start("nodes", this.#passingNodes(signal))),
        every(1000 / roundsPerSecond, signal, (n) => {
          this.#start("deployment", this.#deploy(this.#api(n), n, signal));
          this.#start("dispatch", this.#dispatch(this.#api(n + 1)));
          this.#start("token", this.#useToken(this.#api(n + 2), n));
          this.#start("watchers", this.#dropWatchers(this.#api(n), n, signal));
          if (n % 3 < 2) this.#start("large job", this.#runLarge(this.#api(n >> 1), n, signal));
          else this.#start("other region", this.#writeElsewhere(this.#api(n >> 1), n));
        }),
        this.#restartNode(signal),
      ]);
      await Promise.all(this.#running);
    } finally {
      await steady.stop();
    }
  }

  async #prepare(api: ApiClient): Promise<void> {
    const Rules = 'namespace "default" { policy = "read" }';
    await api.call("PUT /v1/acl/policy/{id}", { id: "reader", body: { Name: "reader", Rules } });
    const job = { ParameterizedJob: { Payload: "optional" }, Datacenters: ["dc1"] };
    await this.#register(api, mockTaskJob("batch", { type: "batch", config: { run_for: "2s" }, job }));
    await this.#register(
      api,
      mockTaskJob("everywhere", { type: "system", config: {}, job: { Datacenters: ["dc1", "passing"] } }),
    );
  }

  async #passingNodes(signal: AbortSignal): Promise<void> {
    const nodes = await simulateNodesAt(this.#site.servers.map(rpcAddress), NODES, ["-datacenters", "passing"]);
    await pause(2 * NODES_EVERY_MS, signal);
    await nodes.stop();
  }

  /** Every fourth runs on the short-lived nodes, and every other is left to the garbage collector. */
  async #deploy(api: ApiClient, n: number, signal: AbortSignal): Promise<void> {
    const id = `service-${n}`;
    const Update = { MaxParallel: 1, MinHealthyTime: SECOND_NS };
    const group = { Update, Services: [{ Name: id, Provider: "nomad" }] };
    const job = { Datacenters: n % 4 === 3 ? ["passing"] : ["dc1"] };
    try {
      for (const version of [0, 1]) {
        await this.#register(api, mockTaskJob(id, { count: 2, cpu: 20 + version, config: {}, group, job }));
        await deployed(api, id, version, signal);
      }
    } catch (error) {
      // The short-lived nodes end with the run, so nobody waits for deployments beyond it.
      if (!signal.aborted) throw error;
    } finally {
      await this.#timed(api.call("DELETE /v1/job/{id}", { id, query: { purge: n % 2 === 0 } }));
    }
  }

  async #dispatch(api: ApiClient): Promise<void> {
    await this.#timed(api.call("PUT /v1/job/{id}/dispatch", { id: "batch", body: { Payload: btoa("payload") } }));
  }

  /** Half of them are global, and half of each kind are left to expire. */
  async #useToken(api: ApiClient, n: number): Promise<void> {
    const body = { Type: "client" as const, Policies: ["reader"], Global: n % 4 < 2, ExpirationTTL: "1m" };
    const { AccessorID, SecretID } = await this.#timed(api.call("PUT /v1/acl/token", { body }));
    await this.#timed(api.with({ token: SecretID }).call("GET /v1/jobs", { query: { per_page: 20 } }));
    if (n % 2 === 0) await this.#timed(api.call("DELETE /v1/acl/token/{id}", { id: AccessorID }));
  }

  /** Some are stopped before their node has seen them. Every other is left to the garbage collector. */
  async #runLarge(api: ApiClient, n: number, signal: AbortSignal): Promise<void> {
    const id = `large-${n}`;
    await this.#register(api, largeJob(id, { Datacenters: [REAL_NODES] }));
    await pause([200, 2_000, 5_000, 10_000, 20_000][n % 5] ?? 0, signal);
    await this.#timed(api.call("DELETE /v1/job/{id}", { id, query: { purge: n % 2 === 0 } }));
  }

  /** In turn a graceful restart, a crash, and a crash after which the node is marked down. */
  async #restartNode(signal: AbortSignal): Promise<void> {
    const node = this.#site.restartedNode;
    for (let n = 0; !signal.aborted; n++) {
      await pause(RESTART_EVERY_MS, signal);
      await (n % 3 === 0 ? node.stop() : node.crash());
      if (n % 3 === 2) await pause(OUTAGE_MS, signal);
      await node.start();
    }
  }

  /** Clients that go away in the middle of a blocking query or a stream. One of the streams is never read. */
  async #dropWatchers(api: ApiClient, n: number, stop: AbortSignal): Promise<void> {
    const signal = AbortSignal.any([stop, AbortSignal.timeout(1_000 * (1 + (n % 20)))]);
    const ignoreAbort = (error: unknown) => {
      if (!signal.aborted) throw error;
    };
    const watch = async (region: string) => {
      for await (const _ of api.watch("GET /v1/jobs", { region, query: { prefix: `none-${n}` }, signal }));
    };
    const follow = async (region: string, isRead: boolean) => {
      const body = await api.stream("GET /v1/event/stream", { region, query: { index: "now" }, signal });
      if (isRead) for await (const _ of body);
      else if (!signal.aborted) await once(signal, "abort");
    };
    const watchers = [watch(REGION), watch(OTHER_REGION), follow(REGION, true), follow(REGION, false)];
    await Promise.all([...watchers, follow(OTHER_REGION, true)].map((it) => it.catch(ignoreAbort)));
  }

  /** So that the read replicas on this side change and are read, too. */
  async #writeElsewhere(here: ApiClient, n: number): Promise<void> {
    const api = here.with({ region: OTHER_REGION });
    const id = `elsewhere-${n}`;
    await this.#register(api, largeJob(id));
    await this.#timed(api.call("GET /v1/jobs", { query: { max_stale: "10s", per_page: 20 } }));
    await this.#timed(api.call("DELETE /v1/job/{id}", { id, query: { purge: true } }));
  }

  #api(n: number): ApiClient {
    const { apis } = this.#site;
    return apis[n % apis.length] as ApiClient;
  }

  #register(api: ApiClient, Job: object): Promise<unknown> {
    return this.#timed(api.call("PUT /v1/jobs", { body: { Job, Submission } }));
  }

  async #timed<T>(request: Promise<T>): Promise<T> {
    const from = performance.now();
    const answer = await request;
    this.timesMs.push(performance.now() - from);
    return answer;
  }

  #start(what: string, task: Promise<void>): void {
    const running = task
      .catch((error: Error) => this.errors.push(`${what}: ${error.message.split("\n", 1)[0]}`))
      .finally(() => this.#running.delete(running));
    this.#running.add(running);
  }
}

async function deployed(api: ApiClient, id: string, version: number, signal: AbortSignal): Promise<void> {
  const options = { id, signal, timeoutMs: DEPLOYMENT_TIMEOUT_MS };
  for await (const deployment of api.watch("GET /v1/job/{id}/deployment", options)) {
    if (deployment?.JobVersion !== version || ["pending", "running"].includes(deployment.Status)) continue;
    if (deployment.Status === "successful") return;
    throw new Error(deployment.StatusDescription);
  }
}
