// The way to one server, over grpc-js. Owns the connection and the calls on it; does not choose servers.
//
// 1. A connection is a grpc-js client of its own: it shows the newest certificate and is given up when it breaks, or
//    when the server asks to leave (GOAWAY); calls on it are still answered then.
// 2. A server that refuses fails its callers at once, and those who come a moment later without a new attempt.
// 3. A server that has hung is found by pings within 3 s; all its calls fail then. A slow link is not taken for
//    one: see `keepalive.ts`.
import { isIP, type Socket } from "node:net";
import { createSecureContext } from "node:tls";
import {
  type ChannelCredentials,
  Client,
  type ClientOptions,
  type ClientReadableStream,
  connectivityState,
  credentials,
  type ServiceError,
} from "@grpc/grpc-js";
import type { Clock } from "@steppe/model";
import { splitAddress } from "./address.ts";
import { serverRefusal } from "./admission.ts";
import { MESSAGE_BYTES_MAX, WINDOW_BYTES } from "./call-batches.ts";
import { type CertificateName, certificateNames } from "./certificate-names.ts";
import { asBuffer, type GrpcMethod } from "./grpc-definition.ts";
import { CODE_TRAILER, decodeError } from "./grpc-errors.ts";
import { type HostLookups, resolvedBy } from "./host-lookups.ts";
import { Keepalive } from "./keepalive.ts";
import { SharedStream, type UnaryOptions } from "./shared-stream.ts";
import type { TlsIdentity } from "./tls-identity.ts";
import { refused, type TransportFailure } from "./transport-failure.ts";

/**
 * A connection that is not up by then never will be: three round trips over the longest lines (TCP, TLS,
 * HTTP/2) take a second. A region whose servers vanished must be given up within two.
 */
const CONNECT_TIMEOUT_MS = 1_500;
/**
 * Calls within this time of a failed attempt fail with it: a server that is too busy is not kept busy by handshakes.
 */
const REST_MS = 250;

const OPTIONS: ClientOptions = {
  // grpc-js would send a call again that may have reached the server.
  "grpc.enable_retries": 0,
  "grpc.use_local_subchannel_pool": 1,
  "grpc.enable_channelz": 0,
  // The servers of a cluster are dialled directly, whatever the environment says of proxies.
  "grpc.enable_http_proxy": 0,
  "grpc.service_config_disable_resolution": 1,
  "grpc.max_receive_message_length": MESSAGE_BYTES_MAX,
  "grpc.max_send_message_length": MESSAGE_BYTES_MAX,
  "grpc-node.flow_control_window": WINDOW_BYTES,
};

export type ChannelState = "idle" | "connecting" | "ready" | "down" | "closed";

/** A channel as its callers see it. */
export interface ServerChannel {
  readonly address: string;
  readonly state: ChannelState;
  /** Names in the certificate of the server that is connected; undefined without one, or without TLS. */
  readonly names: readonly CertificateName[] | undefined;
  /** The answer. Rejects with the server's `SteppeError`, a `TransportFailure`, or the signal's reason. */
  unary<Request, Response>(
    method: GrpcMethod<Request, Response>,
    request: Request,
    options: UnaryOptions,
  ): Promise<Response>;
  /** The answers, until the server ends them, the signal aborts or the consumer stops. Same failures as `unary`. */
  stream<Request, Response>(
    method: GrpcMethod<Request, Response>,
    request: Request,
    signal: AbortSignal,
  ): AsyncIterable<Response>;
  /** Connects, if it is not connected: calls will be made soon. */
  warm(): void;
}

/** Where a connection leads: which region's server must be there (undefined: any region's). */
export interface Destination {
  readonly address: string;
  readonly region: string | undefined;
}

interface Connection {
  readonly client: Client;
  readonly calls: SharedStream;
  readonly streams: Set<ClientReadableStream<unknown>>;
  /** As of the last tick. */
  isCongested: boolean;
  /** When the attempt to connect began. */
  sinceMs: number;
  /** Both are known once TCP is connected. */
  socket?: Socket;
  keepalive?: Keepalive;
}

export class Channel implements ServerChannel {
  readonly address: string;
  readonly #region: string | undefined;
  readonly #clock: Clock;
  readonly #tls: TlsIdentity | undefined;
  readonly #lookups: HostLookups;
  readonly #onConnect: (channel: Channel) => void;
  /** Takes the new calls. */
  #current: Connection | undefined;
  /** Also those that are left, while calls or streams are open on them. */
  readonly #connections: Set<Connection> = new Set();
  #failed: { readonly untilMs: number; readonly cause: unknown } | undefined;
  #isClosed = false;

  constructor(
    { address, region }: Destination,
    clock: Clock,
    tls: TlsIdentity | undefined,
    lookups: HostLookups,
    onConnect: (channel: Channel) => void = () => undefined,
  ) {
    this.#onConnect = onConnect;
    this.address = address;
    this.#region = region;
    this.#clock = clock;
    this.#tls = tls;
    this.#lookups = lookups;
  }

  get state(): ChannelState {
    if (this.#isClosed) return "closed";
    if (this.#current !== undefined) return this.#current.calls.isConnected ? "ready" : "connecting";
    return this.#refusal(this.#clock.monotonicMs()) === undefined ? "idle" : "down";
  }

  /** It needs no tick, and a new channel would do as well. */
  get isUnused(): boolean {
    return this.#connections.size === 0 && this.state === "idle";
  }

  get names(): readonly CertificateName[] | undefined {
    if (this.#tls === undefined || this.state !== "ready") return undefined;
    return certificateNames(this.#current?.calls.subjectAltName);
  }

  async unary<Request, Response>(
    method: GrpcMethod<Request, Response>,
    request: Request,
    options: UnaryOptions,
  ): Promise<Response> {
    options.signal.throwIfAborted();
    const nowMs = this.#clock.monotonicMs();
    const { calls } = this.#connected(nowMs);
    return method.decodeResponse(await calls.unary(method.path, method.encodeRequest(request), options, nowMs));
  }

  async *stream<Request, Response>(
    method: GrpcMethod<Request, Response>,
    request: Request,
    signal: AbortSignal,
  ): AsyncGenerator<Response, void> {
    signal.throwIfAborted();
    // What is on its way may take half a minute to arrive, even if its stream was cancelled.
    if (this.#current?.isCongested) this.#current = undefined;
    const { client, calls, streams } = this.#connected(this.#clock.monotonicMs());
    await calls.up;
    signal.throwIfAborted();
    const encode = (message: Request) => asBuffer(method.encodeRequest(message));
    const stream = client.makeServerStreamRequest(method.path, encode, method.decodeResponse, request);
    const cancel = () => stream.cancel();
    signal.addEventListener("abort", cancel);
    // Also told when nobody reads any more.
    stream.on("error", () => {});
    streams.add(stream);
    try {
      yield* stream as AsyncIterable<Response>;
    } catch (error) {
      signal.throwIfAborted();
      throw failureOf(error as ServiceError);
    } finally {
      streams.delete(stream);
      signal.removeEventListener("abort", cancel);
      stream.cancel();
    }
    signal.throwIfAborted();
  }

  warm(): void {
    const nowMs = this.#clock.monotonicMs();
    if (this.#refusal(nowMs) === undefined) this.#connected(nowMs);
  }

  /** Called about ten times a second. `lateMs`: how much later than planned, for which no server is to blame. */
  tick(nowMs: number, lateMs: number): void {
    for (const connection of this.#connections) {
      const { calls, streams, keepalive } = connection;
      connection.sinceMs += lateMs;
      const link = calls.isConnected ? keepalive?.tick(nowMs, lateMs) : undefined;
      connection.isCongested = link?.kind === "congested";
      if (link?.kind === "congested") calls.delay(link.delayMs, nowMs);
      if (link?.kind === "silent") this.#drop(connection, "no response to a ping");
      else if (connection !== this.#current && calls.isIdle && streams.size === 0) this.#drop(connection, "unused");
      else if (calls.isConnected || nowMs - connection.sinceMs <= CONNECT_TIMEOUT_MS) calls.expire(nowMs);
      else this.#drop(connection, "connection timed out");
    }
  }

  close(): void {
    this.#isClosed = true;
    for (const { calls, streams } of this.#connections) {
      calls.cancel(new Error("closed"));
      for (const stream of streams) stream.cancel();
    }
  }

  /** The connection that takes new calls, perhaps not up yet. */
  #connected(nowMs: number): Connection {
    const refusal = this.#refusal(nowMs);
    if (refusal !== undefined) throw refusal;
    this.#current ??= this.#connect(nowMs);
    return this.#current;
  }

  #refusal(nowMs: number): TransportFailure | undefined {
    if (this.#isClosed) return refused(this.address, new Error("closed"));
    if (this.#failed === undefined || nowMs >= this.#failed.untilMs) return undefined;
    return refused(this.address, this.#failed.cause);
  }

  #connect(nowMs: number): Connection {
    const { host } = splitAddress(this.address);
    const credentials = credentialsOf(this.#region, this.#tls, (socket) => {
      connection.socket = socket;
      connection.keepalive = new Keepalive(socket, (responded) => calls.probe(responded));
    });
    // An address is not allowed as the name that TLS asks for.
    const [target, options] =
      isIP(host) === 0
        ? resolvedBy(this.#lookups, this.address)
        : [this.address, { "grpc.ssl_target_name_override": "server.steppe" }];
    const client = new Client(target, credentials, { ...OPTIONS, ...options });
    const calls = new SharedStream(client, this.address, {
      onEnd: (cause) => this.#ended(connection, cause),
      onUploadAdvanced: () => connection.keepalive?.uploadAdvanced(),
    });
    const connection: Connection = { client, calls, streams: new Set(), isCongested: false, sinceMs: nowMs };
    this.#connections.add(connection);
    this.#onConnect(this);
    this.#watch(connection);
    return connection;
  }

  #watch(connection: Connection): void {
    const channel = connection.client.getChannel();
    const state = channel.getConnectivityState(false);
    if (state === connectivityState.SHUTDOWN) return;
    if (state === connectivityState.READY) connection.calls.connected();
    else if (connection.calls.isConnected) {
      this.#leave(connection);
      return;
    }
    channel.watchConnectivityState(state, Number.POSITIVE_INFINITY, () => this.#watch(connection));
  }

  /** What is called from now on takes another connection. */
  #leave(connection: Connection): void {
    if (this.#current === connection) this.#current = undefined;
    connection.client.close();
  }

  #drop(connection: Connection, reason: string): void {
    this.#connections.delete(connection);
    connection.calls.cancel(new Error(reason));
    connection.socket?.destroy();
  }

  #ended(connection: Connection, cause: unknown): void {
    this.#leave(connection);
    this.#failed = connection.calls.isConnected ? undefined : { untilMs: this.#clock.monotonicMs() + REST_MS, cause };
  }
}

function credentialsOf(
  region: string | undefined,
  tls: TlsIdentity | undefined,
  dialled: (socket: Socket) => void,
): ChannelCredentials {
  const made =
    tls === undefined
      ? credentials.createInsecure()
      : credentials.createFromSecureContext(createSecureContext({ ...tls.material, minVersion: tls.minVersion }), {
          // Names tell role and region, not hosts: servers are dialled at whatever address they advertise.
          checkServerIdentity: (_host, { subjectaltname }) =>
            tls.verifyNames ? serverRefusal(certificateNames(subjectaltname), region) : undefined,
        });
  // grpc-js keeps the socket of an attempt that hangs, and tells of it nowhere else. This method is private, so the
  // version is pinned and channel.test.ts guards it.
  const createConnector = made._createSecureConnector.bind(made);
  made._createSecureConnector = (...given) => {
    const connector = createConnector(...given);
    const connect = connector.connect.bind(connector);
    connector.connect = (socket) => {
      dialled(socket);
      return connect(socket);
    };
    return connector;
  };
  return made;
}

function failureOf({ code, details, metadata }: ServiceError): Error {
  const [steppeCode] = metadata.get(CODE_TRAILER);
  return decodeError({ status: code, message: details, ...(typeof steppeCode === "string" && { code: steppeCode }) });
}
