// Client stubs that forward calls to a server of another region.
//
// 1. A forwarded request has `Forwarded` set. A write also carries a request ID, which stays the same across attempts
//    so that the region can deduplicate it.
// 2. The next server is tried if a server does not respond, or responds with `no-quorum`: a server that gives that
//    error is cut off from its log and did nothing, and other servers may still reach the log. Any other response, even
//    an error, is final.
// 3. A request takes at most `timeoutMs`, capped at 5 s, plus the wait of a blocking query, the slack of a poor link
//    (`round-trip.ts`), and any time spent queued behind a large message on a slow link.
// 4. The server that last responded is tried first, because its connection is warm.
// 5. With relaying on, a relay is one more server to try within the same timeout: see `hops.ts`. The relay gets the
//    same request with `Relay` set, clears that flag, and calls only the target region's servers, so no request is
//    relayed twice.
// 6. A blocking query that moves to another server waits only for the rest of its time. It also outlasts an election:
//    see `election-wait.ts`.
// 7. Any other call with an effect is not sent again once it may have arrived, and its outcome is unknown. Only a call
//    to a node goes on, as a repeat that the node recognises: see `node-call.ts`.
import {
  type Call,
  type Clock,
  formatTraceparent,
  type Logger,
  parseTraceparent,
  type Random,
  SteppeError,
  subjectOfWrite,
  type Tracer,
} from "@steppe/model";
import { type ClientCallRequest, QueryOptions, type SnapshotPiece, WriteOptions } from "@steppe/proto";
import { blockingMs, queryOf, withRestOfWait } from "../blocking.ts";
import type { ServerChannel } from "../channel.ts";
import type { Channels } from "../channels.ts";
import { type GrpcMethod, grpcMethods } from "../grpc-definition.ts";
import type { Directory } from "../members/directory.ts";
import { type Hop, hopsOf } from "../members/hops.ts";
import { callNode, INCONCLUSIVE, NODE_CALLS, type Sending, sendingOf } from "../node-call.ts";
import { mapRegionServices, REGION_DEFINITIONS, type RegionServices } from "../region-services.ts";
import { firstThatStreams, isCutOff } from "../stream-call.ts";
import { TransportFailure } from "../transport-failure.ts";
import { ElectionWait, ROUND_PAUSE_MS } from "./election-wait.ts";
import { noPathToRegion, type RegionView, routeRequest } from "./route.ts";

const FORWARD_TIMEOUT_MS = 5_000;

export interface ForwardOptions {
  readonly self: { readonly region: string };
  readonly directory: Directory;
  readonly channels: Channels;
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
  readonly tracer?: Tracer | undefined;
  /** Sorts candidate relay regions by preference. By default, relays are ordered by name. */
  nearestFirst?(regions: readonly string[]): readonly string[];
}

/**
 * Returns stubs for another region's services. If the region is unknown, every call rejects. A server that calls on its
 * own behalf passes `token`, which replaces the token of each request.
 */
export type Forward = (region: string, token?: string) => RegionServices;

/**
 * In the `relay` role, this server passes on another region's requests. It then calls only servers that it is already
 * connected to, so that the original sender has time left to try other routes.
 */
export function createForward(options: ForwardOptions, role: Role = "origin"): Forward {
  const forwarders = new Map<string, Forwarder>();
  const view = viewOf(options);
  return (region, token) => {
    const forwarder = forwarders.get(region) ?? new Forwarder(region, options, view, role);
    // Cache only known regions: requests can name arbitrary regions, which would grow the map without bound.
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

/**
 * A leader's request for another region's status report tests the direct link, from which the leader decides whether to
 * vote that region lost. If that link is broken, the leader itself asks a third region to relay the report.
 */
const NEVER_RELAYED = methodOf("federation", "report");
const EXEC_INPUT = methodOf("clientCalls", "input");
const REMOVE_PEER = methodOf("operator", "removePeer");
const RESTORE = methodOf("serverCalls", "restore");

/**
 * Whether a unary call has an effect that the log does not deduplicate. A second attempt would repeat the effect, or be
 * refused because of it. The sender of exec input knows whether the node drops duplicates, and repeats it if so.
 */
function isSentOnce(method: GrpcMethod<object, object>, request: object): boolean {
  return method === EXEC_INPUT || method === REMOVE_PEER || (method === RESTORE && (request as SnapshotPiece).End);
}

/** The state of one forwarded call across its attempts. */
interface Attempts {
  readonly write: boolean;
  readonly isSentOnce: boolean;
  readonly startedMs: number;
  /** The time limit of all attempts together, including the wait of a blocking query. */
  readonly timeoutMs: number;
  /** What the poorest link that was tried adds to `timeoutMs`. */
  slackMs: number;
  /** Only for a blocking query, and only on the server that forwards it first. */
  readonly election: ElectionWait | undefined;
  /** Whether a server may have received the request without responding. */
  reached: boolean;
  last: TransportFailure | undefined;
  /** The last `no-quorum` error, from a server that is cut off from its log. */
  refusal: SteppeError | undefined;
  /** The call was tried through a relay, a server of a third region. */
  relayed: boolean;
}

type OpenStream = (channel: ServerChannel) => AsyncIterable<object>;

class Forwarder {
  #region: string;
  #options: ForwardOptions;
  #view: RegionView;
  #role: Role;
  /** The relay region of the route that was last logged; undefined for the direct link. */
  #via: string | undefined;
  /** The name of the server that last responded, which is tried first. */
  #preferred: string | undefined;
  /** Cached client stubs, keyed by the ACL token that they put in each request; undefined keeps the request's own. */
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

  /** Streams have no timeout. They are retried on another server only until the first message arrives. */
  #stream(method: GrpcMethod<object, object>, request: object, { signal }: Call): AsyncIterable<object> {
    const open = (hop: Hop, as = method) =>
      this.#streamThrough(hop, (channel) => channel.stream(as, this.#markedFor(hop, request), signal), hasEffect);
    const unreachable = (cause: unknown) => (isCutOff(cause) ? noLeader(cause) : noPathToRegion(cause));
    const hops = this.#hops(this.#candidates(), method);
    const first = sendingOf(method, request);
    const hasEffect = first !== undefined;
    if (!hasEffect) return firstThatStreams(hops, open, unreachable);
    const routes = (function* () {
      for (const hop of hops) yield (sending: Sending) => open(hop, NODE_CALLS[sending]);
    })();
    const lost = this.#role === "relay" ? noPathToRegion : undefined;
    return callNode(request as ClientCallRequest, first, { routes, unreachable, lost });
  }

  async *#streamThrough(hop: Hop, open: OpenStream, hasEffect: boolean): AsyncGenerator<object, void> {
    let began = false;
    try {
      for await (const message of this.#streamFrom(hop, open)) {
        if (!began) this.#logPath(hop);
        began = true;
        yield message;
      }
    } catch (error) {
      throw this.#isRelay(hop) ? failureBehindRelay(error, hasEffect) : error;
    }
  }

  /**
   * Streams over the server's `streams` connection. If that cannot be opened, as when a saturated link drops the
   * handshake, uses the already open connection that carries unary calls.
   */
  async *#streamFrom({ address, region }: Hop, open: OpenStream): AsyncGenerator<object, void> {
    const { channels } = this.#options;
    try {
      yield* open(channels.to(address, region, "streams"));
    } catch (error) {
      const calls = channels.to(address, region);
      if (!(error instanceof TransportFailure && isNotConnected(error) && calls.state === "ready")) throw error;
      yield* open(calls);
    }
  }

  /**
   * Copies `mark`, such as `Forwarded: true`, into the request's `Query` or `Write`, or to its top level if there is
   * neither, as in status requests.
   */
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
    const query = queryOf(request);
    const attempts: Attempts = {
      write,
      isSentOnce: isSentOnce(method, request),
      startedMs: clock.monotonicMs(),
      timeoutMs: timeoutOf(request, call),
      slackMs: 0,
      election: query?.MinQueryIndex && this.#role === "origin" ? new ElectionWait(query.AllowStale) : undefined,
      reached: false,
      last: undefined,
      refusal: undefined,
      relayed: false,
    };
    for (;;) {
      const answer = await this.#tryServers(method, request, call, attempts);
      if (answer !== undefined) return answer;
      const nextMs = clock.monotonicMs() + ROUND_PAUSE_MS;
      const hasTime = nextMs + ROUND_PAUSE_MS < attempts.startedMs + attempts.timeoutMs;
      if (!hasTime || !attempts.election?.takeRound(nextMs)) throw exhausted(this.#region, attempts);
      await clock.after(ROUND_PAUSE_MS, call.signal);
      attempts.refusal = undefined;
    }
  }

  /** One round of attempts, on the servers that are known now. Undefined if no server gave a final response. */
  async #tryServers(
    method: GrpcMethod<object, object>,
    request: object,
    call: Call,
    attempts: Attempts,
  ): Promise<object | undefined> {
    const { clock } = this.#options;
    const { startedMs, election } = attempts;
    const leftMs = () => startedMs + attempts.timeoutMs + attempts.slackMs - clock.monotonicMs();
    const queue = this.#candidates();
    this.#warm(queue);
    // `queue` can grow during the loop, because a server whose connection broke may get a second attempt (`again`).
    for (const server of this.#hops(queue, method)) {
      attempts.relayed ||= this.#isRelay(server);
      const sentMs = clock.monotonicMs();
      // The server subtracts the wait from the timeout, so the whole wait would leave it no time to catch up.
      const rest = withRestOfWait(request, sentMs - startedMs);
      const channel = this.#channelFor(method, server);
      const { roundTrip } = channel;
      attempts.slackMs = Math.max(attempts.slackMs, roundTrip.slackMs);
      try {
        const options = { signal: call.signal, timeoutMs: Math.min(leftMs(), timeoutOf(rest, call)) };
        const send = (sent: object) => channel.unary(method, sent, options);
        const answer = await this.#traced(server, this.#markedFor(server, rest), send);
        this.#answered(server);
        return answer;
      } catch (thrown) {
        const error = this.#isRelay(server)
          ? failureBehindRelay(thrown, attempts.isSentOnce && !attempts.write)
          : thrown;
        if (isCutOff(error) || (election && isNoLeader(error))) this.#passedOver(server, error, attempts);
        else if (error instanceof TransportFailure) this.#failed(server, error, attempts);
        else throw this.#answeredError(error, attempts, server);
        this.#warm(queue);
        election?.failed(error, sentMs + (roundTrip.shortestMs ?? 0), clock.monotonicMs());
        attempts.slackMs = Math.max(attempts.slackMs, roundTrip.slackMs);
        if (leftMs() <= 0 || (error instanceof TransportFailure && error.kind === "deadline")) break;
        if (attempts.reached && attempts.isSentOnce) break;
        if (error instanceof TransportFailure && again(error, server, queue)) queue.push(server);
      }
    }
    return undefined;
  }

  /** Each attempt of a traced write has a span. */
  #traced(server: Hop, request: { Write?: WriteOptions }, send: (request: object) => Promise<object>): Promise<object> {
    const { tracer } = this.#options;
    const parent = parseTraceparent(request.Write?.Traceparent);
    if (tracer === undefined || parent === undefined) return send(request);
    const detail = this.#isRelay(server) ? `to ${this.#region} through ${server.name}` : `to ${server.name}`;
    const span = tracer.start({ name: "forward", detail, waiting: server.name }, parent, subjectOfWrite(request));
    const Write = { ...request.Write, Traceparent: formatTraceparent(span) };
    return tracer.endAfter(span, () => send({ ...request, Write }));
  }

  *#hops(servers: readonly Hop[], method: GrpcMethod<object, object>): Generator<Hop, void> {
    const isConnected = (hop: Hop) => this.#channel(hop).state === "ready";
    if (this.#role === "relay") {
      for (const server of servers) if (isConnected(server)) yield server;
      return;
    }
    yield* method === NEVER_RELAYED ? servers : hopsOf(servers, { isConnected, relays: () => this.#relays() });
  }

  /**
   * The servers of third regions that offer to relay. Their order is always the same, so that all chunks of an upload,
   * such as a snapshot to restore, take the same route.
   */
  #relays(): Hop[] {
    const { directory, clock, nearestFirst = (regions) => regions } = this.#options;
    const byRegion = Map.groupBy(directory.relays(this.#region, clock.monotonicMs()), ({ region }) => region);
    return nearestFirst([...byRegion.keys()]).flatMap((region) => byRegion.get(region) ?? []);
  }

  #channel({ address, region }: Hop): ServerChannel {
    return this.#options.channels.to(address, region);
  }

  /**
   * Exec input takes the connection for streams once that is open. On a slow link, a large upload would otherwise delay
   * every other call to the region for as long as the upload lasts.
   */
  #channelFor(method: GrpcMethod<object, object>, hop: Hop): ServerChannel {
    if (method !== EXEC_INPUT) return this.#channel(hop);
    const streams = this.#options.channels.to(hop.address, hop.region, "streams");
    streams.warm();
    return streams.state === "ready" ? streams : this.#channel(hop);
  }

  /** Dials all servers unless the first is connected, so that if the region is gone, they time out in parallel. */
  #warm([first, ...others]: readonly Hop[]): void {
    if (first === undefined || this.#channel(first).state === "ready") return;
    for (const server of [first, ...others]) this.#channel(server).warm();
  }

  /** The servers in the order to try: starts at the preferred server, or at a random live server to spread the load. */
  #candidates(): Hop[] {
    const route = routeRequest({ region: this.#region, forwarded: false }, this.#options.self, this.#view);
    if (route.kind !== "forward") throw route.kind === "refuse" ? route.error : noPathToRegion();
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

  /** Logs only when the route changes, not for each request. */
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
    // An earlier attempt may have applied the write, and these errors do not show whether it did.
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

function timeoutOf(request: object, call: Call): number {
  return Math.min(call.timeoutMs, FORWARD_TIMEOUT_MS) + blockingMs(queryOf(request));
}

function isNotConnected({ kind }: TransportFailure): boolean {
  return kind === "refused" || kind === "connect-timeout";
}

/** How a relay reports that the target region's servers responded with `no-quorum`. */
function isNoLeader(error: unknown): error is SteppeError {
  return error instanceof SteppeError && error.code === "no-leader";
}

/**
 * Whether to retry the server once, after the other servers: a connection can break although the server is still up.
 */
function again(failure: TransportFailure, server: Hop, queue: readonly Hop[]): boolean {
  return failure.kind === "lost" && !failure.silent && queue.filter((it) => it === server).length === 1;
}

/**
 * Treats a relay's failure to reach the target region as a transport failure. Other errors come from the target region
 * itself. A relay says only of a write whether it may have arrived, so any other call that `hasEffect` may have.
 */
function failureBehindRelay(error: unknown, hasEffect: boolean): unknown {
  if (!(error instanceof SteppeError)) return error;
  const reached = hasEffect ? INCONCLUSIVE.has(error.code) : error.code === "outcome-unknown";
  if (!reached && error.code !== "no-path-to-region") return error;
  return new TransportFailure(reached ? "lost" : "refused", error.message, { reached, silent: false, cause: error });
}

function exhausted(region: string, attempts: Attempts): SteppeError {
  const { last, refusal, reached, relayed, write } = attempts;
  if (attempts.isSentOnce && reached) {
    const text = `No response from region "${region}": the request may or may not have taken effect`;
    return new SteppeError("outcome-unknown", text, { cause: last });
  }
  if (write && reached) return outcomeUnknown(region, last ?? refusal);
  if (refusal !== undefined) return noLeader(refusal);
  // Report a timeout only for a slow region, not if time ran out while dialling a dead server after a relay failed.
  if (last?.kind === "deadline" && !last.silent && (last.reached || !relayed)) {
    const text = `Region "${region}" did not answer within ${Math.round(attempts.timeoutMs + attempts.slackMs)} ms`;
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
