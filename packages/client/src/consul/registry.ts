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
/** While a rollout waits for Consul's word. */
const WATCH_MS = 500;
const CLOSE_MS = 3_000;

const LISTED = is.map(is.object({ Meta: is.optional(is.map(is.string)) }));

const CHECKS = is.map(is.object({ Status: is.string }));

type Refused = (service: ConsulService, why: string) => void;

interface Offer {
  readonly services: readonly ConsulService[];
  readonly refused: Refused;
}

export class ConsulRegistry {
  readonly api: ConsulApi;
  readonly #nodeId: string;
  readonly #clock: Clock;
  readonly #logger: Logger;
  /** By allocation. */
  readonly #offers = new Map<string, Offer>();
  readonly #watchers = new Map<string, (nowNs: number) => void>();
  /** By digest: the services that Consul has, and when it last refused the others. */
  #registered = new Set<string | undefined>();
  #refusedMs = new Map<string | undefined, number>();
  /** By check ID. */
  #statuses = new Map<string, { readonly Status: string }>();
  /** The last answer of each script. */
  readonly #reports = new Map<string, object>();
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
  offer(allocId: string, services: readonly ConsulService[], refused: Refused = () => {}): void {
    const before = this.#offers.get(allocId)?.services ?? [];
    if (before.map(digestOf).join() === services.map(digestOf).join()) return;
    if (services.length === 0) this.#offers.delete(allocId);
    else this.#offers.set(allocId, { services, refused });
    this.#changed.resolve();
  }

  /** `seen` is called after each look at Consul, until it is replaced with undefined. */
  watch(allocId: string, seen: ((nowNs: number) => void) | undefined): void {
    if (seen !== undefined && this.#watchers.size === 0) this.#changed.resolve();
    if (seen === undefined) this.#watchers.delete(allocId);
    else this.#watchers.set(allocId, seen);
  }

  isRegistered(service: ConsulService): boolean {
    return this.#registered.has(digestOf(service));
  }

  /** Known only while somebody watches. */
  statusOf(checkId: string): string | undefined {
    return this.#statuses.get(checkId)?.Status;
  }

  /** The answer of a check that Consul cannot make itself. */
  report(checkId: string, Status: "passing" | "warning" | "critical", Output: string): void {
    this.#reports.set(checkId, { Status, Output });
    void this.#sendReport(checkId);
  }

  async #sendReport(checkId: string): Promise<void> {
    const body = this.#reports.get(checkId);
    if (body === undefined) return;
    await this.api.call("PUT", `/v1/agent/check/update/${checkId}`, is.anything, { body }).catch((error: unknown) => {
      // Not registered yet, or gone meanwhile: it is told again after its registration.
      this.#logger.debug({ err: error }, "failed to report a check result to Consul");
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
      for (const seen of [...this.#watchers.values()]) seen(this.#clock.wallNs());
      const waited = new AbortController();
      const pauseMs = this.#watchers.size > 0 ? WATCH_MS : SYNC_MS;
      const pause = this.#clock.after(pauseMs, AbortSignal.any([signal, waited.signal])).catch(() => undefined);
      await Promise.race([pause, this.#changed.promise]);
      waited.abort();
    }
  }

  async #sync(timeoutMs?: number): Promise<void> {
    const call = timeoutMs === undefined ? {} : { timeoutMs };
    try {
      const { body } = await this.api.call("GET", "/v1/agent/services", LISTED, call);
      const offers = [...this.#offers.values()];
      const wanted = offers.flatMap(({ services }) => services);
      this.#forgetAllBut(wanted);
      this.#registered = new Set(Object.values(body).map(({ Meta }) => Meta?.[DIGEST_META]));
      for (const { services, refused } of offers) {
        for (const service of services) if (!this.isRegistered(service)) await this.#register(service, refused, call);
      }
      for (const [id, { Meta }] of Object.entries(body)) {
        if (Meta?.[NODE_META] !== this.#nodeId || wanted.some(({ ID }) => ID === id)) continue;
        await this.#put(`/v1/agent/service/deregister/${encodeURIComponent(id)}`, call);
      }
      const checks = this.#watchers.size > 0 ? await this.api.call("GET", "/v1/agent/checks", CHECKS, call) : undefined;
      this.#statuses = new Map(Object.entries(checks?.body ?? {}));
      this.#isReached = true;
    } catch (error) {
      if (this.#isReached) this.#logger.warn({ err: error }, "failed to sync services with Consul; retrying");
      this.#registered.clear();
      this.#isReached = false;
    }
  }

  #forgetAllBut(wanted: readonly ConsulService[]): void {
    const digests = new Set(wanted.map(digestOf));
    const checks = new Set(wanted.flatMap(({ Checks }) => Checks.map(({ CheckID }) => CheckID)));
    this.#refusedMs = new Map([...this.#refusedMs].filter(([digest]) => digests.has(digest)));
    for (const id of this.#reports.keys()) if (!checks.has(id)) this.#reports.delete(id);
  }

  async #register(service: ConsulService, refused: Refused, call: ApiCall): Promise<void> {
    const [digest, nowMs] = [digestOf(service), this.#clock.monotonicMs()];
    const refusedMs = this.#refusedMs.get(digest);
    if (refusedMs !== undefined && nowMs - refusedMs < SYNC_MS) return;
    const query = { "replace-existing-checks": "true" };
    const refusal = await this.#put("/v1/agent/service/register", { ...call, query, body: service });
    if (refusal === undefined) {
      this.#registered.add(digest);
      for (const { CheckID } of service.Checks) await this.#sendReport(CheckID);
      return;
    }
    this.#refusedMs.set(digest, nowMs);
    if (refusedMs === undefined) refused(service, refusal);
  }

  /** Resolves with Consul's refusal, if any: one service does not hold up the others. */
  async #put(path: string, call: ApiCall): Promise<string | undefined> {
    try {
      await this.api.call("PUT", path, is.anything, call);
      return undefined;
    } catch (error) {
      if (!(error instanceof ApiError) || error.status === 0) throw error;
      this.#logger.warn({ err: error, path }, "Consul rejected a service update");
      return error.message;
    }
  }
}

function digestOf({ Meta }: ConsulService): string | undefined {
  return Meta[DIGEST_META];
}
