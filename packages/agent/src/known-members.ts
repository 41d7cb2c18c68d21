import type { Call, Clock, Logger } from "@steppe/model";
import { type Member, StatusRequest } from "@steppe/proto";
import { ALIVE, type RegionServices } from "@steppe/rpc";

/** A member list older than this is refreshed in the background when a request reads it. */
const AGE_MAX_MS = 10_000;

/** Caches the member list on an agent that is not a server, and so has to fetch the list from a server. */
export class KnownMembers {
  readonly #servers: RegionServices;
  readonly #clock: Clock;
  readonly #logger: Logger;
  #members: readonly Member[] = [];
  #atMs = Number.NEGATIVE_INFINITY;

  constructor(servers: RegionServices, clock: Clock, logger: Logger) {
    this.#servers = servers;
    this.#clock = clock;
    this.#logger = logger;
  }

  /** Returns the cached list, and starts a refresh if the list is stale. */
  all(): readonly Member[] {
    if (this.#clock.monotonicMs() - this.#atMs > AGE_MAX_MS) {
      const call = { signal: new AbortController().signal, timeoutMs: AGE_MAX_MS };
      this.learn(call).catch((err: unknown) => this.#logger.debug({ err }, "no server tells its members now"));
    }
    return this.#members;
  }

  regions(): string[] {
    return [...new Set(this.all().flatMap((it) => (it.Status === ALIVE ? [it.Region] : [])))];
  }

  async learn(call: Call): Promise<void> {
    this.#atMs = this.#clock.monotonicMs();
    this.#members = (await this.#servers.serverCalls.members(StatusRequest.create(), call)).Members;
  }
}
