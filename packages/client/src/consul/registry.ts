// Keeps in Consul what this node's allocations offer.
//
// 1. What is wanted is compared with what Consul's agent has, after each change and now and then.
// 2. Only what bears this node's ID is taken back: several agents may share one of Consul's.
// 3. An earlier life's services are left until `start`, by which time the allocations that live on have said theirs.
import type { Clock, Logger } from "@steppe/model";
import { type ApiCall, ApiError } from "../json-api.ts";
import * as is from "../shape.ts";
import type { ConsulApi } from "./consul-api.ts";
import { type ConsulService, DIGEST_META, NODE_META } from "./offered-services.ts";

const SYNC_MS = 30_000;
const CLOSE_MS = 3_000;

const LISTED = is.map(is.object({ Meta: is.optional(is.map(is.string)) }));

export class ConsulRegistry {
  readonly api: ConsulApi;
  readonly #nodeId: string;
  readonly #clock: Clock;
  readonly #logger: Logger;
  /** By allocation. */
  readonly #offers = new Map<string, readonly ConsulService[]>();
  readonly #closing = new AbortController();
  #changed = Promise.withResolvers<void>();
  #running: Promise<void> | undefined;
  #isReached = true;

  constructor(api: ConsulApi, nodeId: string, clock: Clock, logger: Logger) {
    this.api = api;
    this.#nodeId = nodeId;
    this.#clock = clock;
    this.#logger = logger;
  }

  /** In place of what the allocation offered before. */
  offer(allocId: string, services: readonly ConsulService[]): void {
    const digestsOf = (list: readonly ConsulService[] = []) => list.map(({ Meta }) => Meta[DIGEST_META]).join();
    if (digestsOf(this.#offers.get(allocId)) === digestsOf(services)) return;
    if (services.length === 0) this.#offers.delete(allocId);
    else this.#offers.set(allocId, services);
    this.#changed.resolve();
  }

  /** The answer of a check that Consul cannot make itself. */
  report(checkId: string, isWell: boolean, output: string): void {
    const body = { Status: isWell ? "passing" : "critical", Output: output };
    this.api.call("PUT", `/v1/agent/check/update/${checkId}`, is.anything, { body }).catch((error: unknown) => {
      // Not registered yet, or gone meanwhile: the next answer is told as well.
      this.#logger.debug({ err: error }, "a check's answer could not be told to Consul");
    });
  }

  start(): void {
    this.#running ??= this.#run();
  }

  /** Resolves once the last changes are told, or Consul does not answer. */
  async close(): Promise<void> {
    this.#closing.abort();
    await this.#running;
    if (this.#running !== undefined) await this.#sync(CLOSE_MS);
  }

  async #run(): Promise<void> {
    const { signal } = this.#closing;
    while (!signal.aborted) {
      this.#changed = Promise.withResolvers();
      await this.#sync();
      const waited = new AbortController();
      const pause = this.#clock.after(SYNC_MS, AbortSignal.any([signal, waited.signal])).catch(() => undefined);
      await Promise.race([pause, this.#changed.promise]);
      waited.abort();
    }
  }

  async #sync(timeoutMs?: number): Promise<void> {
    const call = timeoutMs === undefined ? {} : { timeoutMs };
    try {
      const { body } = await this.api.call("GET", "/v1/agent/services", LISTED, call);
      const there = new Map(Object.entries(body));
      const wanted = new Map([...this.#offers.values()].flat().map((service) => [service.ID, service]));
      const query = { "replace-existing-checks": "true" };
      for (const [id, service] of wanted) {
        if (there.get(id)?.Meta?.[DIGEST_META] === service.Meta[DIGEST_META]) continue;
        await this.#put("/v1/agent/service/register", { ...call, query, body: service });
      }
      for (const [id, { Meta }] of there) {
        if (Meta?.[NODE_META] !== this.#nodeId || wanted.has(id)) continue;
        await this.#put(`/v1/agent/service/deregister/${encodeURIComponent(id)}`, call);
      }
      this.#isReached = true;
    } catch (error) {
      if (this.#isReached) this.#logger.warn({ err: error }, "services are not registered in Consul; trying again");
      this.#isReached = false;
    }
  }

  /** One that Consul refuses does not hold up the others. */
  async #put(path: string, call: ApiCall): Promise<void> {
    try {
      await this.api.call("PUT", path, is.anything, call);
    } catch (error) {
      if (!(error instanceof ApiError) || error.status === 0) throw error;
      this.#logger.warn({ err: error, path }, "Consul refuses a service");
    }
  }
}
