/**
 * An API client that tries one server after another, and classifies each call as successful, failed or of unknown
 * outcome. A write keeps its request ID across retries.
 */
import { HOUR, SteppeError } from "@steppe/model";
import { QueryOptions, WriteOptions } from "@steppe/proto";
import { type Channels, type RegionServices, TransportFailure } from "@steppe/rpc";
import { type GrpcMethod, grpcMethods, REGION_DEFINITIONS } from "@steppe/rpc/internal";
import { Life } from "../kernel/life.ts";
import type { SeededRandom } from "../kernel/random.ts";
import { MANAGEMENT } from "../world/machine.ts";
import { type Region, regionOf, type World } from "../world/world.ts";

export type Result<T> =
  | { readonly kind: "ok"; readonly value: T }
  /** The call had no effect, and never will. */
  | { readonly kind: "failed"; readonly error: Error }
  | { readonly kind: "unknown"; readonly error: Error }
  /** The server rejected the request, with one of the `REFUSED` codes. */
  | { readonly kind: "refused"; readonly error: SteppeError };

const CALL_TIMEOUT_MS = 8000;
const TRIES = 3;
const RETRY_MS = 500;

/** The error codes that guarantee that a write had no effect. */
const NO_EFFECT = new Set(["no-quorum", "no-path-to-region", "too-large", "invalid", "no-leader", "overloaded"]);
const REFUSED = new Set(["refused", "not-found", "stale-term", "permission-denied"]);

const METHODS = Object.fromEntries(
  Object.entries(REGION_DEFINITIONS).map(([name, it]) => [name, grpcMethods(it) as Record<string, GrpcMethod>]),
);

export type ServiceName = keyof RegionServices;
type Answer<S extends ServiceName, M extends keyof RegionServices[S]> = RegionServices[S][M] extends (
  ...args: never[]
) => Promise<infer T>
  ? T
  : never;
export type Request<S extends ServiceName, M extends keyof RegionServices[S]> = RegionServices[S][M] extends (
  request: infer T,
  ...rest: never[]
) => unknown
  ? T
  : never;

export class Client {
  readonly life: Life;
  readonly random: SeededRandom;
  readonly #world: World;
  readonly #channels: Channels;

  constructor(world: World, name: string) {
    this.#world = world;
    this.random = world.random.child(name);
    const skew = { wallMs: 0, rate: 1 };
    this.life = new Life({ name, kernel: world.kernel, random: this.random, logger: world.logger(name), skew });
    this.#channels = world.grpc.channels(this.life);
  }

  query(region: Region, fields: Partial<QueryOptions> = {}): QueryOptions {
    return { ...QueryOptions.create(), Region: region.name, Namespace: "default", AuthToken: MANAGEMENT, ...fields };
  }

  write(region: Region): WriteOptions {
    return {
      ...WriteOptions.create(),
      Region: region.name,
      Namespace: "default",
      AuthToken: MANAGEMENT,
      RequestID: this.random.id(),
    };
  }

  /** Options for a write that is queued, for up to an hour, if its region is unreachable. */
  patientWrite(region: Region): WriteOptions {
    return { ...this.write(region), WaitUntil: this.life.clock.wallNs() + HOUR };
  }

  /** Picks a random server, usually in the client's own region. */
  address(): string {
    const { regions } = this.#world;
    const own = regions.find(({ name }) => name === regionOf(this.life.name)) ?? (regions[0] as Region);
    const region = this.random.chance(0.8) ? own : this.random.pick(regions);
    return this.random.pick(region.servers).address;
  }

  /** Tries with one request ID until the write is accepted or rejected, and resolves with whether it was accepted. */
  async insist<S extends ServiceName, M extends keyof RegionServices[S] & string>(
    region: Region,
    service: S,
    method: M,
    fields: Omit<Request<S, M>, "Write">,
    AuthToken: string = MANAGEMENT,
  ): Promise<boolean> {
    const request = { ...fields, Write: { ...this.write(region), AuthToken } } as Request<S, M>;
    for (;;) {
      const { address } = this.random.pick(region.servers);
      const got = await this.call(service, method, request, { address, tries: 1 });
      if (got.kind === "ok") return true;
      if (got.kind === "refused" || (got.error instanceof SteppeError && got.error.code === "invalid")) {
        this.#world.addTrace(`operator: rejected: ${got.error.message}`);
        return false;
      }
      await this.life.clock.after(RETRY_MS);
    }
  }

  /** Makes one call. After a failure, retries on a random server, or on `address` if given. */
  async call<S extends ServiceName, M extends keyof RegionServices[S] & string>(
    service: S,
    name: M,
    request: Request<S, M>,
    options: { readonly timeoutMs?: number; readonly address?: string; readonly tries?: number } = {},
  ): Promise<Result<Answer<S, M>>> {
    const method = METHODS[service]?.[name] as GrpcMethod;
    let mayHaveActed = false;
    let last = new Error("not tried");
    for (let n = 0; n < (options.tries ?? TRIES); n++) {
      if (n > 0) await this.life.clock.after(this.random.between(20, 400));
      const signal = new AbortController().signal;
      try {
        const channel = this.#channels.to(options.address ?? this.address(), undefined);
        const value = await channel.unary(method, request, { signal, timeoutMs: options.timeoutMs ?? CALL_TIMEOUT_MS });
        return { kind: "ok", value: value as Answer<S, M> };
      } catch (error) {
        last = error as Error;
        if (error instanceof TransportFailure) mayHaveActed ||= error.reached;
        else if (!(error instanceof SteppeError)) throw error;
        // A queued write counts as acknowledged: it will be applied once its region is reachable.
        else if (error.code === "queued") return { kind: "ok", value: undefined as Answer<S, M> };
        // A retry has the same request ID and gets the first try's outcome, so a rejection proves that no earlier try
        // took effect.
        else if (REFUSED.has(error.code)) return { kind: "refused", error };
        else mayHaveActed ||= !NO_EFFECT.has(error.code);
      }
    }
    return { kind: mayHaveActed ? "unknown" : "failed", error: last };
  }
}
