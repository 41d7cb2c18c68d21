// The gRPC server, called by servers of this and other regions, by node agents, and by external gRPC clients.

import { subscribe, unsubscribe } from "node:diagnostics_channel";
import type { ServerHttp2Stream } from "node:http2";
import {
  type ServiceDefinition as GrpcJsDefinition,
  Metadata,
  Server,
  ServerCredentials,
  type ServerUnaryCall,
  type ServerWritableStream,
  type StatusObject,
  type sendUnaryData,
  type UntypedServiceImplementation,
} from "@grpc/grpc-js";
import { Capacity, timer } from "@steppe/concurrency";
import { type Clock, type Logger, RETRY_AFTER_MS, type ServiceDefinition } from "@steppe/model";
import {
  type Answerer,
  CallsDefinition,
  MembershipDefinition,
  NodeAgentsDefinition,
  WriteOptions,
} from "@steppe/proto";
import { markingStrangers, refusal, type ServiceGroup } from "./admission.ts";
import { answerCall, endOf, type ServedMethod } from "./answer-call.ts";
import { MESSAGE_BYTES_MAX, WINDOW_BYTES } from "./call-batches.ts";
import type { CertificateName } from "./certificate-names.ts";
import { type GrpcMethod, grpcJsDefinition, grpcMethods } from "./grpc-definition.ts";
import { CODE_TRAILER, trailerText, type WireStatus } from "./grpc-errors.ts";
import { InboundConnections, PING_CALLER_MS } from "./inbound-connections.ts";
import { type GrpcListener, listenForGrpc } from "./listener.ts";
import { multiplexHandler } from "./multiplex.ts";
import { OpenCalls } from "./open-calls.ts";
import { addReflection } from "./reflection/service.ts";
import {
  type AnyMethod,
  type AnyStream,
  type MembershipService,
  type NodeAgentsService,
  type PeerCall,
  REGION_DEFINITIONS,
  type RegionServices,
} from "./region-services.ts";
import type { TlsIdentity } from "./tls-identity.ts";

/** The timeout for callers that set no deadline. The wait of a blocking query comes on top. */
const TIMEOUT_DEFAULT_MS = 30_000;

/**
 * grpc-js only sends the pings; `InboundConnections` decides when a client is gone. Clients may ping as often as they
 * like. channelz stays on, though nothing reads it: without channelz, grpc-js 1.14 loses track of its HTTP/2 sessions,
 * and `forceShutdown` then closes no session.
 */
const SERVER_OPTIONS = {
  "grpc.keepalive_time_ms": PING_CALLER_MS,
  "grpc.keepalive_timeout_ms": 2 ** 31 - 1,
  "grpc.keepalive_permit_without_calls": 1,
  "grpc.max_receive_message_length": MESSAGE_BYTES_MAX,
  "grpc.max_send_message_length": MESSAGE_BYTES_MAX,
};

/**
 * Raises a connection's receive window to `WINDOW_BYTES` when its first stream begins. grpc-js has no such option for
 * servers, and with the default window a request of 0.9 MB would take 14 round trips.
 */
function widen(message: unknown): void {
  const { session } = (message as { readonly stream: ServerHttp2Stream }).stream;
  if (session === undefined || (session.state.effectiveLocalWindowSize ?? 0) >= WINDOW_BYTES) return;
  session.settings({ initialWindowSize: WINDOW_BYTES });
  session.setLocalWindowSize(WINDOW_BYTES);
}

const STREAM_BEGINS = "http2.server.stream.created";

/** The services to serve. Calls to an omitted service fail with UNIMPLEMENTED. */
export interface Implementations {
  readonly region?: RegionServices;
  readonly membership?: MembershipService;
  readonly nodeAgents?: NodeAgentsService;
}

export interface GrpcServerOptions {
  readonly host: string;
  /** 0 picks a free port. */
  readonly port: number;
  readonly tls?: TlsIdentity;
  /** This server's region, against which the names in callers' TLS certificates are checked. */
  readonly region?: string;
  /** This server, as its replies to other agents name it. */
  readonly answerer?: Answerer;
  /** If absent, open calls are not bounded. */
  readonly capacity?: Capacity;
  readonly clock: Clock;
  readonly logger: Logger;
}

export interface GrpcServer {
  readonly port: number;
  /**
   * Stops accepting calls. Streams and blocking queries end immediately, so that their callers try another server.
   * Other calls get `graceMs` to finish, and are then aborted. Resolves when all connections are closed or aborted.
   */
  close(graceMs: number): Promise<void>;
}

/** Listens and serves. Rejects if the port cannot be bound. */
export async function createGrpcServer(
  options: GrpcServerOptions,
  implementations: Implementations,
): Promise<GrpcServer> {
  const listener = await listenForGrpc(options);
  const server = serveGrpc(listener, options, implementations);
  return {
    port: server.port,
    close(graceMs) {
      listener.close();
      return server.close(graceMs);
    },
  };
}

/** Serves the connections that `listener` accepts, until this server is closed. */
export function serveGrpc(
  listener: GrpcListener,
  options: Omit<GrpcServerOptions, "host" | "port">,
  implementations: Implementations,
): GrpcServer {
  const server = new Server(SERVER_OPTIONS);
  const calls = new OpenCalls(options.capacity ?? new Capacity(options.clock, options.logger));
  const callerOf = (peer: string) => listener.namesOf(peer);
  const carried = new Map<string, ServedMethod>();
  // With TLS, every caller has shown a certificate.
  const region =
    implementations.region && (options.tls ? implementations.region : markingStrangers(implementations.region));
  for (const [group, definition, implementation] of served({ ...implementations, ...(region && { region }) })) {
    const serving: Serving = { ...options, group, calls, admit: admission(group, options), callerOf };
    server.addService(measuring(grpcJsDefinition(definition)), handlers(definition, implementation, serving, carried));
  }
  const connections = new InboundConnections(options.clock);
  const multiplex = multiplexHandler({ ...options, methods: carried, calls, connections, callerOf });
  server.addService(grpcJsDefinition(CallsDefinition), { multiplex });
  // Reflection needs no authorization: it exposes only the protobuf schema, and no data of the region.
  const definitions = [...served(implementations)].map(([, definition]) => definition);
  addReflection(
    server,
    [...definitions, CallsDefinition].map(({ fullName }) => fullName),
  );
  const { injectConnection } = server.createConnectionInjector(ServerCredentials.createInsecure());
  subscribe(STREAM_BEGINS, widen);
  listener.handTo((socket) => {
    connections.add(socket);
    injectConnection(socket);
  });
  let closing: Promise<void> | undefined;
  return {
    port: listener.port,
    close(graceMs) {
      if (closing === undefined) {
        closing = closeServer(server, calls, options.clock, graceMs);
        connections.close(graceMs);
        listener.handTo(undefined);
        unsubscribe(STREAM_BEGINS, widen);
      }
      return closing;
    },
  };
}

/**
 * Returns a check that throws unless the names in a caller's certificate permit calls to the services in `group`.
 * Without TLS, every caller passes.
 */
function admission(
  group: ServiceGroup,
  { tls, region = "" }: Pick<GrpcServerOptions, "tls" | "region">,
): Serving["admit"] {
  return (names) => {
    const error = tls?.verifyNames ? refusal(group, names ?? [], region) : undefined;
    if (error !== undefined) throw error;
  };
}

function* served(given: Implementations): Generator<[ServiceGroup, ServiceDefinition, object]> {
  for (const [name, definition] of Object.entries(REGION_DEFINITIONS)) {
    if (given.region !== undefined) yield ["region", definition, given.region[name as keyof RegionServices]];
  }
  if (given.membership !== undefined) yield ["membership", MembershipDefinition, given.membership];
  if (given.nodeAgents !== undefined) yield ["nodeAgents", NodeAgentsDefinition, given.nodeAgents];
}

/** The encoded size of each request. grpc-js gives a handler only the decoded one. */
const sizes = new WeakMap<object, number>();

function measuring(definition: GrpcJsDefinition): GrpcJsDefinition {
  const entries = Object.entries(definition).map(([name, method]) => {
    const requestDeserialize = (bytes: Buffer): object => {
      const request = method.requestDeserialize(bytes);
      sizes.set(request, bytes.length);
      return request;
    };
    return [name, { ...method, requestDeserialize }];
  });
  return Object.fromEntries(entries);
}

function closeServer(server: Server, calls: OpenCalls, clock: Clock, graceMs: number): Promise<void> {
  return new Promise((resolve) => {
    const stop = timer(clock, graceMs, () => {
      calls.abortAll();
      server.forceShutdown();
      // Do not wait for `tryShutdown`: a hung client never acknowledges the close of its connection.
      resolve();
    });
    server.tryShutdown(() => {
      stop();
      resolve();
    });
    calls.close();
  });
}

/** Dependencies shared by the handlers of one group of services that admit the same callers, such as `nodeAgents`. */
interface Serving {
  readonly group: ServiceGroup;
  readonly logger: Logger;
  readonly calls: OpenCalls;
  /** Throws if a caller with these certificate names may not call this service group. */
  admit(names: readonly CertificateName[] | undefined): void;
  /** The certificate names of the caller at `address:port`; undefined if unverified. */
  callerOf(peer: string): readonly CertificateName[] | undefined;
}

/** Without these, other regions would take this one for lost, and its singletons would lose their leases. */
const VITAL_OF_REGION = /\.Federation\/(Report|Vote)$/;

function handlers(
  definition: ServiceDefinition,
  implementation: object,
  serving: Serving,
  carried: Map<string, ServedMethod>,
): UntypedServiceImplementation {
  const made: UntypedServiceImplementation = {};
  for (const [name, grpc] of Object.entries<AnyGrpcMethod>(grpcMethods(definition))) {
    const method = (implementation as Record<string, unknown>)[name];
    const isVital = serving.group !== "region" || VITAL_OF_REGION.test(grpc.path);
    if (grpc.responseStream) made[name] = streamHandler(method as AnyStream, grpc, isVital, serving);
    else {
      const served = { grpc, method: method as AnyMethod, isVital, admit: serving.admit };
      made[name] = unaryHandler(served, serving);
      carried.set(grpc.path, served);
    }
  }
  return made;
}

type AnyGrpcMethod = GrpcMethod<object, object>;

function unaryHandler(served: ServedMethod, serving: Serving) {
  return async (call: ServerUnaryCall<object, Uint8Array>, callback: sendUnaryData<Uint8Array>): Promise<void> => {
    const peer = call.getPeer();
    const received = {
      request: () => withTraceparent(call.request, call.metadata.get("traceparent")[0]),
      bytes: sizes.get(call.request) ?? 0,
      names: serving.callerOf(peer),
      peer,
      timeoutMs: (heldMs: number) => timeLeft(call, heldMs),
      began: (controller: AbortController) =>
        void call.on("cancelled", () => controller.abort(new Error("the caller disconnected"))),
    };
    const answer = await answerCall(served, received, serving);
    if (answer instanceof Uint8Array) callback(null, answer);
    else callback(grpcStatus(answer));
  };
}

/** OpenTelemetry's gRPC clients send the traceparent as metadata. */
function withTraceparent(request: { Write?: WriteOptions }, traceparent: string | Buffer | undefined): object {
  if (typeof traceparent !== "string" || !("Write" in request)) return request;
  return { ...request, Write: { ...(request.Write ?? WriteOptions.create()), Traceparent: traceparent } };
}

function streamHandler(
  method: AnyStream,
  grpc: AnyGrpcMethod,
  isVital: boolean,
  { logger, calls, admit, callerOf }: Serving,
) {
  return async (call: ServerWritableStream<object, Uint8Array>): Promise<void> => {
    let controller: AbortController | undefined;
    try {
      const peer = call.getPeer();
      const names = callerOf(peer);
      admit(names);
      controller = calls.add({ peer, isHeld: true, isVital, bytes: sizes.get(call.request) ?? 0 });
      const { signal } = controller;
      call.on("cancelled", () => controller?.abort(new Error("the caller disconnected")));
      const given: PeerCall = { signal, timeoutMs: Number.POSITIVE_INFINITY, names, peer };
      for await (const message of method(call.request, given)) {
        if (signal.aborted) break;
        if (!call.write(grpc.encodeResponse(message))) await drained(call, signal);
      }
      signal.throwIfAborted();
      call.end();
    } catch (error) {
      call.emit("error", grpcStatus(endOf(error, controller?.signal, grpc.path, logger)));
    } finally {
      if (controller !== undefined) calls.remove(controller);
    }
  };
}

function drained(call: ServerWritableStream<object, Uint8Array>, signal: AbortSignal): Promise<void> {
  return new Promise((resolve) => {
    const go = () => {
      call.off("drain", go);
      signal.removeEventListener("abort", go);
      resolve();
    };
    call.once("drain", go);
    signal.addEventListener("abort", go);
    if (signal.aborted) go();
  });
}

/** Milliseconds until the caller's deadline, less the time for which a blocking read may be held. */
function timeLeft(call: ServerUnaryCall<object, Uint8Array>, heldMs: number): number {
  const deadline = Number(call.getDeadline());
  if (deadline === Number.POSITIVE_INFINITY) return TIMEOUT_DEFAULT_MS;
  // grpc-js has just made the deadline from this clock.
  return Math.max(1, deadline - Date.now() - heldMs);
}

export function grpcStatus({ status, message, code }: WireStatus): StatusObject {
  const metadata = new Metadata();
  if (code !== undefined) metadata.set(CODE_TRAILER, code);
  if (code === "overloaded") metadata.set("grpc-retry-pushback-ms", String(RETRY_AFTER_MS));
  return { code: status, details: trailerText(message), metadata };
}
