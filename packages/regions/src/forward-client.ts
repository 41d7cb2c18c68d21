// Hands out another region's services: a stub that calls a server of that region.
//
// 1. A forwarded request carries the hop mark and, for a write, a request ID, which stays the same
//    over all tries, so that the region can tell a repeat.
// 2. A server that gives no answer is left for the next one, and so is one that answers `no-quorum`: it is cut
//    off from its region's log, did nothing, and its neighbours may be in touch. Any other answer, with an
//    error too, is the last word.
// 3. A request takes at most `timeoutMs`, and never more than 5 s, beyond the time that a blocking
//    read asks for and the time that it waits behind a transfer on a slow link.
// 4. The server that last answered is asked first: its connection is warm.
import { type Call, type Clock, type Logger, type Random, SteppeError } from "@steppe/model";
import { QueryOptions, WriteOptions } from "@steppe/proto";
import { blockingMs, queryOf } from "./blocking.ts";
import type { ServerChannel } from "./channel.ts";
import type { Channels } from "./channels.ts";
import type { Directory, RegionServer } from "./directory.ts";
import { type GrpcMethod, grpcMethods } from "./grpc-definition.ts";
import { mapRegionServices, REGION_DEFINITIONS, type RegionServices } from "./region-services.ts";
import { noPathToRegion, type RegionView, routeRequest } from "./route.ts";
import { firstThatStreams, isCutOff } from "./stream-call.ts";
import { TransportFailure } from "./transport-failure.ts";

const FORWARD_TIMEOUT_MS = 5_000;

export interface ForwardOptions {
  readonly self: { readonly region: string };
  readonly directory: Directory;
  readonly channels: Channels;
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
}

/**
 * The services of another region, by calls to its servers. Of one that is unknown every call rejects. A server that
 * calls for itself gives its `token`, which replaces that of each request.
 */
export type Forward = (region: string, token?: string) => RegionServices;

export function createForward(options: ForwardOptions): Forward {
  const forwarders = new Map<string, Forwarder>();
  const view = viewOf(options);
  return (region, token) => {
    const forwarder = forwarders.get(region) ?? new Forwarder(region, options, view);
    forwarders.set(region, forwarder);
    return forwarder.services(token);
  };
}

function viewOf({ directory, clock }: ForwardOptions): RegionView {
  return {
    knows: (region) => directory.knows(region),
    servers: (region) => directory.servers(region, clock.monotonicMs()),
  };
}

const METHODS = Object.fromEntries(
  Object.entries(REGION_DEFINITIONS).map(([service, definition]) => [service, grpcMethods(definition)]),
) as Record<keyof RegionServices, Record<string, GrpcMethod<object, object>>>;

function methodOf(service: keyof RegionServices, name: string): GrpcMethod<object, object> {
  const method = METHODS[service][name];
  if (method === undefined) throw new Error(`no method ${service}.${name}`);
  return method;
}

/** What one call has met so far. */
interface Attempts {
  readonly write: boolean;
  readonly timeoutMs: number;
  /** A server may have got the request and not answered it. */
  reached: boolean;
  last: TransportFailure | undefined;
  /** What a server said that can do nothing. */
  refusal: SteppeError | undefined;
}

class Forwarder {
  #region: string;
  #options: ForwardOptions;
  #view: RegionView;
  /** Name of the server that last answered. */
  #preferred: string | undefined;
  /** By token. */
  readonly #services = new Map<string | undefined, RegionServices>();

  constructor(region: string, options: ForwardOptions, view: RegionView) {
    this.#region = region;
    this.#options = options;
    this.#view = view;
  }

  services(token: string | undefined): RegionServices {
    let services = this.#services.get(token);
    if (services === undefined) {
      const mark = { Region: this.#region, Forwarded: true, ...(token !== undefined && { AuthToken: token }) };
      services = mapRegionServices(
        (service, name) => (request, call) =>
          this.#forward(methodOf(service, name), this.#marked(request, mark), call, "Write" in request),
        (service, name) => (request, call) => this.#stream(methodOf(service, name), this.#marked(request, mark), call),
      );
      this.#services.set(token, services);
    }
    return services;
  }

  /** Streams are reads. They have no time limit, so only their beginning is tried again elsewhere. */
  #stream(method: GrpcMethod<object, object>, request: object, { signal }: Call): AsyncIterable<object> {
    return firstThatStreams(
      this.#candidates(),
      (server) => this.#streamFrom(server, (channel) => channel.stream(method, request, signal)),
      (cause) => (isCutOff(cause) ? noLeader(cause) : noPathToRegion(cause)),
    );
  }

  /** A saturated link may drop the handshake of the streams' own connection. The calls' one serves then, if it is up. */
  async *#streamFrom(
    { address }: RegionServer,
    open: (channel: ServerChannel) => AsyncIterable<object>,
  ): AsyncGenerator<object, void> {
    const { channels } = this.#options;
    try {
      yield* open(channels.to(address, this.#region, "streams"));
    } catch (error) {
      const calls = channels.to(address, this.#region);
      if (!(error instanceof TransportFailure && error.kind === "refused" && calls.state === "ready")) throw error;
      yield* open(calls);
    }
  }

  /** A request without options, as those of the status service, has the mark's fields itself. */
  #marked(request: { Query?: QueryOptions; Write?: WriteOptions }, mark: Partial<QueryOptions>): object {
    if ("Query" in request) return { ...request, Query: { ...(request.Query ?? QueryOptions.create()), ...mark } };
    if (!("Write" in request)) return { ...request, ...mark };
    const write = request.Write ?? WriteOptions.create();
    return { ...request, Write: { ...write, RequestID: write.RequestID || this.#options.random.id(), ...mark } };
  }

  async #forward(method: GrpcMethod<object, object>, request: object, call: Call, write: boolean): Promise<object> {
    const { clock, channels } = this.#options;
    const startedMs = clock.monotonicMs();
    const timeoutMs = Math.min(call.timeoutMs, FORWARD_TIMEOUT_MS) + blockingMs(queryOf(request));
    const attempts: Attempts = { write, timeoutMs, reached: false, last: undefined, refusal: undefined };
    const queue = this.#candidates();
    this.#warm(queue);
    let leftMs = timeoutMs;
    // Grows while it is walked: see `again`.
    for (const server of queue) {
      try {
        const options = { signal: call.signal, timeoutMs: leftMs };
        const answer = await channels.to(server.address, this.#region).unary(method, request, options);
        this.#answered(server);
        return answer;
      } catch (error) {
        if (isCutOff(error)) this.#passedOver(server, error, attempts);
        else if (error instanceof TransportFailure) this.#failed(server, error, attempts);
        else throw this.#answeredError(error, attempts, server);
        this.#warm(queue);
        leftMs = startedMs + timeoutMs - clock.monotonicMs();
        if (leftMs <= 0 || (error instanceof TransportFailure && error.kind === "deadline")) break;
        if (error instanceof TransportFailure && again(error, server, queue)) queue.push(server);
      }
    }
    throw exhausted(this.#region, attempts);
  }

  /**
   * Unless the first is connected, connects to all: where a whole region has vanished, connections time out
   * at once and not one after the other.
   */
  #warm([first, ...others]: readonly RegionServer[]): void {
    const channelTo = (server: RegionServer) => this.#options.channels.to(server.address, this.#region);
    if (first === undefined || channelTo(first).state === "ready") return;
    for (const server of [first, ...others]) channelTo(server).warm();
  }

  /** The preferred server first; without one, the live ones from a random place on, to spread the load. */
  #candidates(): RegionServer[] {
    const route = routeRequest({ region: this.#region, forwarded: false }, this.#options.self, this.#view);
    if (route.kind !== "forward") throw noPathToRegion();
    const { servers } = route;
    const live = servers.filter((server) => server.alive);
    let first = live.findIndex((server) => server.name === this.#preferred);
    if (first < 0) first = Math.floor(this.#options.random.fraction() * live.length);
    if (first === 0) return [...servers];
    return [...live.slice(first), ...live.slice(0, first), ...servers.slice(live.length)];
  }

  #answered(server: RegionServer): void {
    this.#preferred = server.name;
    this.#heard(server);
  }

  #heard(server: RegionServer): void {
    if (!server.alive) this.#options.directory.heard(server.name, this.#options.clock.monotonicMs());
  }

  #answeredError(error: unknown, attempts: Attempts, server: RegionServer): unknown {
    if (!(error instanceof SteppeError)) return error;
    this.#answered(server);
    // After a try without an answer, only a result of the log is one: it is that of the first try.
    if (attempts.write && attempts.reached && INCONCLUSIVE.has(error.code)) return outcomeUnknown(this.#region, error);
    return error;
  }

  #passedOver(server: RegionServer, refusal: SteppeError, attempts: Attempts): void {
    attempts.refusal = refusal;
    if (this.#preferred === server.name) this.#preferred = undefined;
    this.#heard(server);
  }

  #failed(server: RegionServer, failure: TransportFailure, attempts: Attempts): void {
    attempts.reached ||= failure.reached;
    attempts.last = failure;
    if (failure.kind === "deadline" && !failure.silent) return;
    this.#preferred = undefined;
    if (!failure.silent) return;
    this.#options.directory.suspect(server.name);
    const { logger } = this.#options;
    logger.warn(
      { err: failure, server: server.name, region: this.#region },
      "a server in another region is not responding",
    );
  }
}

const INCONCLUSIVE = new Set(["no-leader", "no-path-to-region", "timeout", "internal"]);

/** A connection that broke under the call says little of the server behind it: once more, after the others. */
function again(failure: TransportFailure, server: RegionServer, queue: readonly RegionServer[]): boolean {
  return failure.kind === "lost" && !failure.silent && queue.filter((it) => it === server).length === 1;
}

function exhausted(region: string, attempts: Attempts): SteppeError {
  const { last, refusal, reached, write } = attempts;
  if (write && reached) return outcomeUnknown(region, last ?? refusal);
  if (refusal !== undefined) return noLeader(refusal);
  if (last?.kind === "deadline" && !last.silent) {
    const text = `Region "${region}" did not answer within ${Math.round(attempts.timeoutMs)} ms`;
    return new SteppeError("timeout", text, { cause: last });
  }
  return noPathToRegion(last);
}

function noLeader(cause: unknown): SteppeError {
  return new SteppeError("no-leader", "No cluster leader", { cause });
}

function outcomeUnknown(region: string, cause: unknown): SteppeError {
  const text =
    `No response from region "${region}": the write may or may not have taken effect. ` +
    "Sending it again with the same Idempotency-Key is safe.";
  return new SteppeError("outcome-unknown", text, { cause });
}
