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
// 5. Where relaying is on, a relay is one more server to try, within the same time: see `hops.ts`. It gets the request
//    that the region would get, with the relay mark. It removes that mark and calls only the region's own servers, so
//    there is no second relay. A server that does not know the mark rejects the request for its hop mark.
import { type Call, type Clock, type Logger, type Random, SteppeError } from "@steppe/model";
import { QueryOptions, WriteOptions } from "@steppe/proto";
import { blockingMs, queryOf, withRestOfWait } from "./blocking.ts";
import type { ServerChannel } from "./channel.ts";
import type { Channels } from "./channels.ts";
import type { Directory } from "./directory.ts";
import { type GrpcMethod, grpcMethods } from "./grpc-definition.ts";
import { type Hop, hopsOf, withoutRelayedRetries } from "./hops.ts";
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
  /** Orders the regions of relays. Default: by name. */
  nearestFirst?(regions: readonly string[]): readonly string[];
}

/**
 * The services of another region, by calls to its servers. Of one that is unknown every call rejects. A server that
 * calls for itself gives its `token`, which replaces that of each request.
 */
export type Forward = (region: string, token?: string) => RegionServices;

/** As a `relay`, it calls only servers that are connected: the caller has other ways to try in the time that is left. */
export function createForward(options: ForwardOptions, role: Role = "origin"): Forward {
  const forwarders = new Map<string, Forwarder>();
  const view = viewOf(options);
  return (region, token) => {
    const forwarder = forwarders.get(region) ?? new Forwarder(region, options, view, role);
    // A request may name any region.
    if (view.knows(region)) forwarders.set(region, forwarder);
    return forwarder.services(token);
  };
}

type Role = "origin" | "relay";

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

/** A region's vote is about direct contact, and leaders relay each other's reports themselves. */
const NEVER_RELAYED = methodOf("federation", "report");
/** A node has no request IDs: it would send a signal, or run a command or its input, a second time. */
const NOT_IDEMPOTENT = new Set(Object.values(METHODS.clientCalls));

/** What one call has met so far. */
interface Attempts {
  readonly write: boolean;
  readonly timeoutMs: number;
  /** A server may have got the request and not answered it. */
  reached: boolean;
  last: TransportFailure | undefined;
  /** What a server said that can do nothing. */
  refusal: SteppeError | undefined;
  /** A relay was tried. */
  relayed: boolean;
}

type OpenStream = (channel: ServerChannel) => AsyncIterable<object>;

class Forwarder {
  #region: string;
  #options: ForwardOptions;
  #view: RegionView;
  #role: Role;
  /** Region of the relay that was last logged; undefined for the direct link. */
  #via: string | undefined;
  /** Name of the server that last answered. */
  #preferred: string | undefined;
  /** By token. */
  readonly #services = new Map<string | undefined, RegionServices>();

  constructor(region: string, options: ForwardOptions, view: RegionView, role: Role) {
    this.#region = region;
    this.#options = options;
    this.#view = view;
    this.#role = role;
  }

  services(token: string | undefined): RegionServices {
    let services = this.#services.get(token);
    if (services === undefined) {
      const AuthToken = token !== undefined && { AuthToken: token };
      const mark = { Region: this.#region, Forwarded: true, Relay: undefined, ...AuthToken };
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
      this.#hops(this.#candidates(), method),
      (hop) => this.#streamThrough(hop, (channel) => channel.stream(method, this.#markedFor(hop, request), signal)),
      (cause) => (isCutOff(cause) ? noLeader(cause) : noPathToRegion(cause)),
    );
  }

  async *#streamThrough(hop: Hop, open: OpenStream): AsyncGenerator<object, void> {
    let began = false;
    try {
      for await (const message of this.#streamFrom(hop, open)) {
        if (!began) this.#logPath(hop);
        began = true;
        yield message;
      }
    } catch (error) {
      throw this.#isRelay(hop) ? failureBehindRelay(error) : error;
    }
  }

  /** A saturated link may drop the handshake of the streams' own connection. The calls' one serves then, if it is up. */
  async *#streamFrom({ address, region }: Hop, open: OpenStream): AsyncGenerator<object, void> {
    const { channels } = this.#options;
    try {
      yield* open(channels.to(address, region, "streams"));
    } catch (error) {
      const calls = channels.to(address, region);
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

  #markedFor(hop: Hop, request: object): object {
    return this.#isRelay(hop) ? this.#marked(request, { Relay: true }) : request;
  }

  #isRelay(hop: Hop): boolean {
    return hop.region !== this.#region;
  }

  async #forward(method: GrpcMethod<object, object>, request: object, call: Call, write: boolean): Promise<object> {
    const { clock } = this.#options;
    const startedMs = clock.monotonicMs();
    const timeoutMs = Math.min(call.timeoutMs, FORWARD_TIMEOUT_MS) + blockingMs(queryOf(request));
    const attempts: Attempts = {
      write,
      timeoutMs,
      reached: false,
      last: undefined,
      refusal: undefined,
      relayed: false,
    };
    const queue = this.#candidates();
    this.#warm(queue);
    let leftMs = timeoutMs;
    // Grows while it is walked: see `again`.
    for (const server of this.#hops(queue, method)) {
      attempts.relayed ||= this.#isRelay(server);
      const rest = attempts.relayed || this.#role === "relay" ? withRestOfWait(request, timeoutMs - leftMs) : request;
      try {
        const options = { signal: call.signal, timeoutMs: leftMs };
        const answer = await this.#channel(server).unary(method, this.#markedFor(server, rest), options);
        this.#answered(server);
        return answer;
      } catch (thrown) {
        const error = this.#isRelay(server) ? failureBehindRelay(thrown) : thrown;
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

  *#hops(servers: readonly Hop[], method: GrpcMethod<object, object>): Generator<Hop, void> {
    const isConnected = (hop: Hop) => this.#channel(hop).state === "ready";
    if (this.#role === "relay") {
      for (const server of servers) if (isConnected(server)) yield server;
      return;
    }
    const hops = method === NEVER_RELAYED ? servers : hopsOf(servers, { isConnected, relays: () => this.#relays() });
    yield* NOT_IDEMPOTENT.has(method) ? withoutRelayedRetries(hops, this.#region) : hops;
  }

  /** Always in the same order, so that the chunks of an upload take one way. */
  #relays(): Hop[] {
    const { directory, clock, nearestFirst = (regions) => regions } = this.#options;
    const byRegion = Map.groupBy(directory.relays(this.#region, clock.monotonicMs()), ({ region }) => region);
    return nearestFirst([...byRegion.keys()]).flatMap((region) => byRegion.get(region) ?? []);
  }

  #channel({ address, region }: Hop): ServerChannel {
    return this.#options.channels.to(address, region);
  }

  /**
   * Unless the first is connected, connects to all: where a whole region has vanished, connections time out
   * at once and not one after the other.
   */
  #warm([first, ...others]: readonly Hop[]): void {
    if (first === undefined || this.#channel(first).state === "ready") return;
    for (const server of [first, ...others]) this.#channel(server).warm();
  }

  /** The preferred server first; without one, the live ones from a random place on, to spread the load. */
  #candidates(): Hop[] {
    const route = routeRequest({ region: this.#region, forwarded: false }, this.#options.self, this.#view);
    if (route.kind !== "forward") throw noPathToRegion();
    const servers = route.servers.map((server) => ({ ...server, region: this.#region }));
    const live = servers.filter((server) => server.alive);
    let first = live.findIndex((server) => server.name === this.#preferred);
    if (first < 0) first = Math.floor(this.#options.random.fraction() * live.length);
    if (first === 0) return servers;
    return [...live.slice(first), ...live.slice(0, first), ...servers.slice(live.length)];
  }

  #answered(server: Hop): void {
    if (!this.#isRelay(server)) this.#preferred = server.name;
    this.#heard(server);
    this.#logPath(server);
  }

  /** One line per change, not per request. */
  #logPath(hop: Hop): void {
    const via = this.#isRelay(hop) ? hop.region : undefined;
    if (via === this.#via) return;
    this.#via = via;
    const { logger } = this.#options;
    if (via === undefined) logger.info({ region: this.#region }, "requests for a region take the direct link again");
    else logger.warn({ region: this.#region, via }, "relaying requests for a region through a third one");
  }

  #heard(server: Hop): void {
    if (!server.alive) this.#options.directory.heard(server.name, this.#options.clock.monotonicMs());
  }

  #answeredError(error: unknown, attempts: Attempts, server: Hop): unknown {
    if (!(error instanceof SteppeError)) return error;
    this.#answered(server);
    // After a try without an answer, only a result of the log is one: it is that of the first try.
    if (attempts.write && attempts.reached && INCONCLUSIVE.has(error.code)) return outcomeUnknown(this.#region, error);
    return error;
  }

  #passedOver(server: Hop, refusal: SteppeError, attempts: Attempts): void {
    attempts.refusal = refusal;
    if (this.#preferred === server.name) this.#preferred = undefined;
    this.#heard(server);
  }

  #failed(server: Hop, failure: TransportFailure, attempts: Attempts): void {
    attempts.reached ||= failure.reached;
    attempts.last = failure;
    if (failure.kind === "deadline" && !failure.silent) return;
    this.#preferred = undefined;
    if (!failure.silent) return;
    this.#options.directory.suspect(server.name);
    const { logger } = this.#options;
    logger.warn(
      { err: failure, server: server.name, region: server.region },
      "a server in another region is not responding",
    );
  }
}

const INCONCLUSIVE = new Set(["no-leader", "no-path-to-region", "timeout", "internal"]);

/** A connection that broke under the call says little of the server behind it: once more, after the others. */
function again(failure: TransportFailure, server: Hop, queue: readonly Hop[]): boolean {
  return failure.kind === "lost" && !failure.silent && queue.filter((it) => it === server).length === 1;
}

/** A relay that got no response from the region is like a server that gave none. Any other error is the region's. */
function failureBehindRelay(error: unknown): unknown {
  if (!(error instanceof SteppeError) || !["no-path-to-region", "outcome-unknown"].includes(error.code)) return error;
  const reached = error.code === "outcome-unknown";
  return new TransportFailure(reached ? "lost" : "refused", error.message, { reached, silent: false, cause: error });
}

function exhausted(region: string, attempts: Attempts): SteppeError {
  const { last, refusal, reached, relayed, write } = attempts;
  if (write && reached) return outcomeUnknown(region, last ?? refusal);
  if (refusal !== undefined) return noLeader(refusal);
  // After a relay has failed, the time may run out while a dead server is dialled. The region is not merely slow then.
  if (last?.kind === "deadline" && !last.silent && (last.reached || !relayed)) {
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
