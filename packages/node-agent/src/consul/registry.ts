// Keeps the Consul agent's registrations in sync with the services of this node's allocations.
//
// 1. The desired services are compared with the registered ones after each change, and periodically.
// 2. Only services with this node's ID are deregistered, because several node agents may share one Consul agent.
// 3. Services of a previous agent process stay until `start`. By then the restored allocations have declared theirs.
import type { Clock, Logger } from "@steppe/model";
import * as v from "valibot";
import { type ApiCall, ApiError } from "../json-api.ts";
import * as is from "../shape.ts";
import type { ConsulApi } from "./consul-api.ts";
import { type ConsulService, DIGEST_META, NODE_META } from "./offered-services.ts";

const SYNC_MS = 30_000;
/** The sync interval while an allocation's deployment health depends on Consul's checks. */
const WATCH_MS = 500;
const CLOSE_MS = 3_000;

const LISTED = is.map(is.object({ Meta: v.nullish(is.map(v.string())) }));

const CHECKS = is.map(is.object({ Status: v.string() }));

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
  /** The desired services, by allocation ID. */
  readonly #offers = new Map<string, Offer>();
  readonly #watchers = new Map<string, (nowNs: number) => void>();
  /** The digests of the services that Consul has. `#refusedMs` holds, by digest, the time of the last rejection. */
  #registered = new Set<string | undefined>();
  #refusedMs = new Map<string | undefined, number>();
  /** By check ID. */
  #statuses = new Map<string, { readonly Status: string }>();
  /** The last result of each script check, by check ID. */
  readonly #reports = new Map<string, object>();
  readonly #closing = new AbortController();
  #changed = Promise.withResolvers<void>();
  #nextSync = Promise.withResolvers<void>();
  #running: Promise<void> | undefined;
  #isReached = true;

  constructor(api: ConsulApi, nodeId: string, clock: Clock, logger: Logger) {
    this.api = api;
    this.#nodeId = nodeId;
    this.#clock = clock;
    this.#logger = logger;
  }

  /** Replaces the allocation's desired services. */
  offer(allocId: string, services: readonly ConsulService[], refused: Refused = () => {}): void {
    const before = this.#offers.get(allocId)?.services ?? [];
    if (before.map(digestOf).join() === services.map(digestOf).join()) return;
    if (services.length === 0) this.#offers.delete(allocId);
    else this.#offers.set(allocId, { services, refused });
    this.#changed.resolve();
  }

  /** Calls `seen` after each sync with Consul. Pass undefined to stop watching. */
  watch(allocId: string, seen: ((nowNs: number) => void) | undefined): void {
    if (seen !== undefined && this.#watchers.size === 0) this.#changed.resolve();
    if (seen === undefined) this.#watchers.delete(allocId);
    else this.#watchers.set(allocId, seen);
  }

  /** Resolves once a sync that began after this call has succeeded or failed. */
  synced(): Promise<void> {
    this.#changed.resolve();
    return this.#nextSync.promise;
  }

  isRegistered(service: ConsulService): boolean {
    return this.#registered.has(digestOf(service));
  }

  /** Check statuses are fetched only while there is a watcher. */
  statusOf(checkId: string): string | undefined {
    return this.#statuses.get(checkId)?.Status;
  }

  /** Reports the result of a script check, which Consul cannot run itself. */
  report(checkId: string, Status: "passing" | "warning" | "critical", Output: string): void {
    this.#reports.set(checkId, { Status, Output });
    void this.#sendReport(checkId);
  }

  async #sendReport(checkId: string): Promise<void> {
    const body = this.#reports.get(checkId);
    if (body === undefined) return;
    await this.api.call("PUT", `/v1/agent/check/update/${checkId}`, v.unknown(), { body }).catch((error: unknown) => {
      // The check may not be registered at the moment. Its result is sent again after each registration.
      this.#logger.debug({ err: error }, "failed to report a check result to Consul");
    });
  }

  start(): void {
    this.#running ??= this.#run();
  }

  /** Resolves once a final sync has succeeded, failed or timed out. */
  async close(): Promise<void> {
    this.#closing.abort();
    await this.#running;
    if (this.#running !== undefined) await this.#sync(CLOSE_MS);
  }

  async #run(): Promise<void> {
    const { signal } = this.#closing;
    while (!signal.aborted) {
      this.#changed = Promise.withResolvers();
      const { resolve } = this.#nextSync;
      this.#nextSync = Promise.withResolvers();
      await this.#sync();
      resolve();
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

  /** If Consul rejects the request, resolves with its message, so that one bad service does not block the others. */
  async #put(path: string, call: ApiCall): Promise<string | undefined> {
    try {
      await this.api.call("PUT", path, v.unknown(), call);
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
