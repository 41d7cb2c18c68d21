// Carries the Enrollment service. It has a gRPC server of its own, because it must answer strangers, machines whose
// certificates have expired, and a region that has no log.
import { type KeyObject, X509Certificate } from "node:crypto";
import type { Socket } from "node:net";
import { createSecureContext, type TLSSocket } from "node:tls";
import {
  Client,
  credentials,
  Server,
  ServerCredentials,
  type ServerUnaryCall,
  type sendUnaryData,
} from "@grpc/grpc-js";
import type { Call, Logger } from "@steppe/model";
import {
  EnrollmentDefinition,
  type JoinRequest,
  type JoinResponse,
  type PullRequest,
  type PullResponse,
  type RenewRequest,
  type RenewResponse,
} from "@steppe/proto";
import { endOf } from "./answer-call.ts";
import { CHANNEL_OPTIONS, failureOf, onDial } from "./channel.ts";
import { asBuffer, type GrpcMethod, grpcJsDefinition, grpcMethods } from "./grpc-definition.ts";
import { grpcStatus } from "./grpc-server.ts";
import { ENROLLMENT_NAME, peerOf } from "./listener.ts";
import { hashOfKey, type TlsMaterial } from "./tls-identity.ts";

const METHODS = grpcMethods(EnrollmentDefinition);
/** Anyone may connect, so a connection gets little: small requests, few at once, and a short life if it is a stranger's. */
const SERVER_OPTIONS = { "grpc.max_receive_message_length": 16 * 1024, "grpc.max_concurrent_streams": 4 };
const STRANGER_MS = 60_000;
const REFUSAL_MS = 1000;
/** The kernel probes an idle connection after this long, so that a held call notices a machine that has gone. */
const KEEPALIVE_MS = 30_000;

export interface EnrollmentCall {
  /** The key that the caller has proved to have. */
  readonly publicKey: KeyObject;
  readonly signal: AbortSignal;
}

export interface EnrollmentService<C = EnrollmentCall> {
  join(request: JoinRequest, call: C): Promise<JoinResponse>;
  renew(request: RenewRequest, call: C): Promise<RenewResponse>;
  pull(request: PullRequest, call: C): Promise<PullResponse>;
}

interface Caller {
  readonly socket: TLSSocket;
  readonly publicKey: KeyObject;
  readonly keyHash: string;
  /** False for a machine that is joining. */
  readonly wasKnown: boolean;
}

export interface EnrollmentServer {
  take(connection: TLSSocket): void;
  /** Soon closes the connections of keys that are no longer known. Their held calls get their refusals first. */
  closeUnknown(): void;
  close(): void;
}

export function serveEnrollment(
  service: EnrollmentService,
  isKnown: (keyHash: string) => boolean,
  logger: Logger,
): EnrollmentServer {
  const callers = new Map<string, Caller>();
  const handler =
    <Request, Response>(
      grpc: GrpcMethod<Request, Response>,
      method: (request: Request, call: EnrollmentCall) => Promise<Response>,
    ) =>
    async (call: ServerUnaryCall<Request, Uint8Array>, callback: sendUnaryData<Uint8Array>) => {
      const gone = new AbortController();
      call.on("cancelled", () => gone.abort());
      const publicKey = callers.get(call.getPeer())?.publicKey;
      // The connection has closed.
      if (publicKey === undefined) return;
      try {
        callback(
          null,
          grpc.encodeResponse(await method.call(service, call.request, { publicKey, signal: gone.signal })),
        );
      } catch (error) {
        callback(grpcStatus(endOf(error, gone.signal, grpc.path, logger)));
      }
    };
  const server = new Server(SERVER_OPTIONS);
  server.addService(grpcJsDefinition(EnrollmentDefinition), {
    join: handler(METHODS.join, service.join),
    renew: handler(METHODS.renew, service.renew),
    pull: handler(METHODS.pull, service.pull),
  });
  const { injectConnection } = server.createConnectionInjector(ServerCredentials.createInsecure());
  return {
    take(socket) {
      const publicKey = socket.getPeerX509Certificate()?.publicKey;
      if (publicKey === undefined) return void socket.destroy();
      const peer = peerOf(socket);
      const keyHash = hashOfKey(publicKey);
      callers.set(peer, { socket, publicKey, keyHash, wasKnown: isKnown(keyHash) });
      const watch = setInterval(() => isKnown(keyHash) || socket.destroy(), STRANGER_MS).unref();
      socket.setKeepAlive(true, KEEPALIVE_MS).once("close", () => {
        clearInterval(watch);
        if (callers.get(peer)?.socket === socket) callers.delete(peer);
      });
      injectConnection(socket);
    },
    closeUnknown() {
      for (const { socket, keyHash, wasKnown } of callers.values())
        if (wasKnown && !isKnown(keyHash)) setTimeout(() => socket.destroy(), REFUSAL_MS).unref();
    },
    close: () => server.forceShutdown(),
  };
}

/** Its calls reject with the server's `SteppeError`, or with a `TransportFailure`. */
export interface EnrollmentClient extends EnrollmentService<Call> {
  close(): void;
}

/** Sends nothing to a server unless `material.ca` has signed its certificate, and `refusal` finds no fault with it. */
export function connectEnrollment(
  address: string,
  material: TlsMaterial,
  refusal: (certificate: X509Certificate) => Error | undefined,
): EnrollmentClient {
  const secured = credentials.createFromSecureContext(createSecureContext(material), {
    checkServerIdentity: (_host, { raw }) => refusal(new X509Certificate(raw)),
  });
  let socket: Socket | undefined;
  let isClosed = false;
  onDial(secured, (dialled) => {
    socket = dialled.setKeepAlive(true, KEEPALIVE_MS);
    // After a failed attempt, grpc-js dials once more, even for a client that was closed since.
    if (isClosed) socket.destroy();
  });
  const client = new Client(address, secured, { ...CHANNEL_OPTIONS, "grpc.ssl_target_name_override": ENROLLMENT_NAME });
  const stub =
    <Request, Response>({ path, encodeRequest, decodeResponse }: GrpcMethod<Request, Response>) =>
    (request: Request, { signal, timeoutMs }: Call) =>
      new Promise<Response>((resolve, reject) => {
        signal.throwIfAborted();
        const encode = (message: Request) => asBuffer(encodeRequest(message));
        const options = { deadline: Date.now() + timeoutMs };
        const call = client.makeUnaryRequest(path, encode, decodeResponse, request, options, (error, response) => {
          signal.removeEventListener("abort", cancel);
          if (error) reject(failureOf(error));
          else resolve(response as Response);
        });
        const cancel = () => call.cancel();
        signal.addEventListener("abort", cancel);
      });
  return {
    join: stub(METHODS.join),
    renew: stub(METHODS.renew),
    pull: stub(METHODS.pull),
    close() {
      isClosed = true;
      client.close();
      socket?.destroy();
    },
  };
}
