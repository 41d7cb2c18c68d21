// A channel to one server, over grpc-js. Owns the connection and the calls on it; does not choose servers.
//
// 1. Each connection is a separate grpc-js client, which presents the newest certificate. It is replaced when it breaks
//    or the server sends GOAWAY. After a GOAWAY, its open calls still complete.
// 2. A refused connection fails its calls immediately. For `REST_MS` afterwards, calls fail without a new attempt.
// 3. Pings detect a hung server within 3 s, and all its calls then fail. A slow link is not mistaken for a hung server:
//    see `keepalive.ts`.
// 4. Every limit here grows with the round trip: see `round-trip.ts`.
// 5. An attempt to connect that times out fails its calls, but one such attempt goes on. Otherwise a link whose
//    handshakes outlast the timeout would never be measured.
import { X509Certificate } from "node:crypto";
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
import { NOT_ON_ROSTER, serverRefusal } from "./admission.ts";
import { markAnswered } from "./answered-by.ts";
import { MESSAGE_BYTES_MAX, WINDOW_BYTES } from "./call-batches.ts";
import { type CertificateName, certificateNames } from "./certificate-names.ts";
import { asBuffer, type GrpcMethod } from "./grpc-definition.ts";
import { CODE_TRAILER, decodeError } from "./grpc-errors.ts";
import { type HostLookups, resolvedBy } from "./host-lookups.ts";
import { Keepalive } from "./keepalive.ts";
import { type RoundTrip, RoundTripEstimator, SLACK_MAX_MS } from "./round-trip.ts";
import { SharedStream, type UnaryOptions } from "./shared-stream.ts";
import type { TlsIdentity } from "./tls-identity.ts";
import { connectTimeout, refused, type TransportFailure } from "./transport-failure.ts";

/**
 * Long enough for the three round trips of TCP, TLS and HTTP/2 on a good link, and one lost packet. Short enough that a
 * call to a region whose servers have vanished fails within two seconds.
 */
const CONNECT_TIMEOUT_MS = 1_500;
/** After a failed connection attempt, calls fail fast for this long, to spare an overloaded server more handshakes. */
const REST_MS = 250;

export const CHANNEL_OPTIONS: ClientOptions = {
  // With retries on, grpc-js could resend a call that has already reached the server.
  "grpc.enable_retries": 0,
  "grpc.use_local_subchannel_pool": 1,
  "grpc.enable_channelz": 0,
  // Servers are dialled directly, regardless of proxy environment variables.
  "grpc.enable_http_proxy": 0,
  "grpc.service_config_disable_resolution": 1,
  "grpc.max_receive_message_length": MESSAGE_BYTES_MAX,
  "grpc.max_send_message_length": MESSAGE_BYTES_MAX,
  "grpc-node.flow_control_window": WINDOW_BYTES,
};

export type ChannelState = "idle" | "connecting" | "ready" | "down" | "closed";

export interface ServerChannel {
  readonly address: string;
  readonly state: ChannelState;
  /** The names in the connected server's certificate; undefined while disconnected, or if names are not verified. */
  readonly names: readonly CertificateName[] | undefined;
  readonly roundTrip: RoundTrip;
  /** Rejects with the server's `SteppeError`, a `TransportFailure`, or the signal's reason. */
  unary<Request, Response>(
    method: GrpcMethod<Request, Response>,
    request: Request,
    options: UnaryOptions,
  ): Promise<Response>;
  /** Yields responses until the server ends the stream, the signal aborts or the consumer stops. Fails like `unary`. */
  stream<Request, Response>(
    method: GrpcMethod<Request, Response>,
    request: Request,
    signal: AbortSignal,
  ): AsyncIterable<Response>;
  /** Starts connecting ahead of the first call, unless already connected. */
  warm(): void;
}

/** A server's address, and the region that its certificate must name (any region if undefined). */
export interface Destination {
  readonly address: string;
  readonly region: string | undefined;
  /** Shared by all channels to the address. */
  readonly roundTrip?: RoundTripEstimator;
}

interface Connection {
  readonly client: Client;
  readonly calls: SharedStream;
  readonly streams: Set<ClientReadableStream<unknown>>;
  /** Whether, at the last `tick`, a large message in transit was delaying the connection's other traffic. */
  isCongested: boolean;
  /** When the attempt to connect began. */
  sinceMs: number;
  /** `socket` and `keepalive` are set once TCP is connected. */
  socket?: Socket;
  keepalive?: Keepalive;
}

export class Channel implements ServerChannel {
  readonly address: string;
  readonly roundTrip: RoundTripEstimator;
  readonly #region: string | undefined;
  readonly #clock: Clock;
  readonly #tls: TlsIdentity | undefined;
  readonly #lookups: HostLookups;
  readonly #onConnect: (channel: Channel) => void;
  readonly #checkResponse: ((bytes: number) => void) | undefined;
  /** The connection that new calls use. */
  #current: Connection | undefined;
  /** The attempt to connect that goes on after its timeout. */
  #late: Connection | undefined;
  /** Those two, and replaced connections that still have open calls or streams. */
  readonly #connections: Set<Connection> = new Set();
  #failed: { readonly untilMs: number; readonly failure: TransportFailure } | undefined;
  #isClosed = false;

  constructor(
    { address, region, roundTrip }: Destination,
    clock: Clock,
    tls: TlsIdentity | undefined,
    lookups: HostLookups,
    onConnect: (channel: Channel) => void = () => undefined,
    checkResponse?: (bytes: number) => void,
  ) {
    this.#checkResponse = checkResponse;
    this.#onConnect = onConnect;
    this.address = address;
    this.roundTrip = roundTrip ?? new RoundTripEstimator(clock);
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

  /** Whether the channel has no connection and no recent failure, so it needs no `tick` and can be discarded. */
  get isUnused(): boolean {
    return this.#connections.size === 0 && this.state === "idle";
  }

  get names(): readonly CertificateName[] | undefined {
    if (!this.#tls?.verifyNames || this.state !== "ready") return undefined;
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
    const { Message, AnsweredBy } = await calls.unary(method.path, method.encodeRequest(request), options, nowMs);
    this.#checkResponse?.(Message.length);
    return markAnswered(method.decodeResponse(Message) as Response & object, AnsweredBy);
  }

  async *stream<Request, Response>(
    method: GrpcMethod<Request, Response>,
    request: Request,
    signal: AbortSignal,
  ): AsyncGenerator<Response, void> {
    signal.throwIfAborted();
    // Open a new connection if the current one is congested: its buffered data may take half a minute to drain, even if
    // that data belongs to a cancelled stream.
    if (this.#current?.isCongested) this.#current = undefined;
    const { client, calls, streams } = this.#connected(this.#clock.monotonicMs());
    await calls.up;
    signal.throwIfAborted();
    const encode = (message: Request) => asBuffer(method.encodeRequest(message));
    const stream = client.makeServerStreamRequest(method.path, encode, method.decodeResponse, request);
    const cancel = () => stream.cancel();
    signal.addEventListener("abort", cancel);
    // The stream can emit an error after the consumer has stopped reading, which must not go unhandled.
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

  /** Called about ten times a second. `lateMs` is how long this process stalled, which is not blamed on the server. */
  tick(nowMs: number, lateMs: number): void {
    for (const connection of this.#connections) {
      const { calls, streams, keepalive } = connection;
      connection.sinceMs += lateMs;
      const link = calls.isConnected ? keepalive?.tick(nowMs, lateMs) : undefined;
      connection.isCongested = link?.kind === "congested";
      if (link?.kind === "congested") calls.delay(link.delayMs, nowMs);
      const { slackMs } = this.roundTrip;
      const ageMs = nowMs - connection.sinceMs;
      if (connection === this.#late && ageMs <= CONNECT_TIMEOUT_MS + SLACK_MAX_MS) continue;
      if (link?.kind === "silent") this.#drop(connection, `no response to a ping in ${Math.round(link.waitedMs)} ms`);
      else if (connection !== this.#current && calls.isIdle && streams.size === 0) this.#drop(connection, "unused");
      else if (calls.isConnected || ageMs <= CONNECT_TIMEOUT_MS + slackMs) calls.expire(nowMs - slackMs);
      else this.#timedOut(connection, connectTimeout(this.address, ageMs));
    }
  }

  close(): void {
    this.#isClosed = true;
    for (const { calls, streams } of this.#connections) {
      calls.cancel(new Error("closed"));
      for (const stream of streams) stream.cancel();
    }
  }

  /** Returns the connection for new calls, opening one if needed. It may still be connecting. */
  #connected(nowMs: number): Connection {
    const refusal = this.#refusal(nowMs);
    if (refusal !== undefined) throw refusal;
    this.#current ??= this.#connect(nowMs);
    return this.#current;
  }

  #refusal(nowMs: number): TransportFailure | undefined {
    if (this.#isClosed) return refused(this.address, new Error("closed"));
    return this.#failed !== undefined && nowMs < this.#failed.untilMs ? this.#failed.failure : undefined;
  }

  #connect(nowMs: number): Connection {
    const { host } = splitAddress(this.address);
    const credentials = credentialsOf(this.#region, this.#tls, (socket) => {
      connection.socket = socket;
      connection.keepalive = new Keepalive(socket, this.#clock, this.roundTrip, (responded) => calls.probe(responded));
      this.#shookHands(connection);
    });
    // TLS does not allow an IP address as the server name (SNI), so use a placeholder name.
    const [target, options] =
      isIP(host) === 0
        ? resolvedBy(this.#lookups, this.address)
        : [this.address, { "grpc.ssl_target_name_override": "server.steppe" }];
    const client = new Client(target, credentials, { ...CHANNEL_OPTIONS, ...options });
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
    if (state === connectivityState.READY) this.#cameUp(connection);
    else if (connection.calls.isConnected) {
      this.#leave(connection);
      return;
    }
    channel.watchConnectivityState(state, Number.POSITIVE_INFINITY, () => this.#watch(connection));
  }

  #shookHands(connection: Connection): void {
    // The kernel goes on dialling for a dropped connection, and may succeed a minute later, when a partition has healed.
    if (this.#connections.has(connection)) this.roundTrip.shookHands(this.#clock.monotonicMs() - connection.sinceMs);
  }

  #cameUp(connection: Connection): void {
    this.#shookHands(connection);
    connection.calls.connected();
    if (connection === this.#late) this.#current ??= connection;
    if (connection === this.#current) this.#failed = undefined;
    // Unless it is current now, the next `tick` drops the late attempt.
    this.#late = undefined;
  }

  #timedOut(connection: Connection, failure: TransportFailure): void {
    this.#current = undefined;
    this.#late ??= connection;
    this.#rest(failure);
    connection.calls.stopWaiting(failure);
  }

  #rest(failure: TransportFailure): void {
    this.#failed = { untilMs: this.#clock.monotonicMs() + REST_MS, failure };
  }

  /** Retires the connection: its open calls continue, and new calls use a new connection. */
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
    if (connection === this.#current && !connection.calls.isConnected) this.#rest(refused(this.address, cause));
    if (connection === this.#late) this.#late = undefined;
    this.#leave(connection);
  }
}

function credentialsOf(
  region: string | undefined,
  tls: TlsIdentity | undefined,
  dialled: (socket: Socket) => void,
): ChannelCredentials {
  let dialledSocket: Socket;
  const made =
    tls === undefined
      ? credentials.createInsecure()
      : credentials.createFromSecureContext(createSecureContext({ ...tls.material, minVersion: tls.minVersion }), {
          // Certificates name a role and region, not a host, since servers may advertise any address.
          checkServerIdentity(_host, { raw }) {
            const names = tls.admit(dialledSocket, new X509Certificate(raw));
            if (names === undefined) return new Error(`the server ${NOT_ON_ROSTER}`);
            return tls.verifyNames ? serverRefusal(names, region) : undefined;
          },
        });
  return onDial(made, (socket) => {
    dialledSocket = socket;
    dialled(socket);
  });
}

/**
 * grpc-js leaves the socket of a hung handshake open, and exposes it only through this private method. So the grpc-js
 * version is pinned, and channel.test.ts guards this use.
 */
export function onDial(made: ChannelCredentials, dialled: (socket: Socket) => void): ChannelCredentials {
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

export function failureOf({ code, details, metadata }: ServiceError): Error {
  const [steppeCode] = metadata.get(CODE_TRAILER);
  return decodeError({ status: code, message: details, ...(typeof steppeCode === "string" && { code: steppeCode }) });
}
