// Accepts TCP or TLS connections for the gRPC server, and remembers each caller's certificate names.
//
// grpc-js can listen by itself, but not before it is ready to serve. With TLS, it also decodes the caller's certificate
// again for every call (60 µs), and cannot replace the server's certificate.
import { type AddressInfo, createServer as createTcpServer, type Server, type Socket } from "node:net";
import { createServer as createTlsServer, type TLSSocket } from "node:tls";
import type { Logger } from "@steppe/model";
import { NOT_ON_ROSTER } from "./admission.ts";
import type { CertificateName } from "./certificate-names.ts";
import { SLACK_MAX_MS } from "./round-trip.ts";
import type { TlsIdentity } from "./tls-identity.ts";

/**
 * Thousands of clients or nodes may connect at once, as after a restart. Beyond Node's default backlog of 511, the
 * kernel drops their handshakes, and they wait seconds or are reset. The kernel caps this value at its own limit
 * (`net.core.somaxconn`).
 */
export const LISTEN_BACKLOG = 65_535;

export interface GrpcListener {
  readonly port: number;
  /** Passes new connections to `take`. While no `take` is set, new connections are closed immediately. */
  handTo(take: ((connection: Socket) => void) | undefined): void;
  /** The certificate names of the caller at `address:port`; empty if it is not connected, undefined if unverified. */
  namesOf(peer: string): readonly CertificateName[] | undefined;
  /** Stops accepting connections. */
  close(): void;
}

export interface ListenerOptions {
  readonly host: string;
  /** 0 picks a free port. */
  readonly port: number;
  readonly tls?: TlsIdentity | undefined;
  /** Takes the TLS connections for `ENROLLMENT_NAME`, whose certificates nobody has verified. */
  readonly enroll?: ((connection: TLSSocket) => void) | undefined;
  readonly logger: Logger;
}

/** The TLS server name under which a machine asks to join, or for a certificate. */
export const ENROLLMENT_NAME = "roster.steppe";

/** The time that a caller has to complete the TLS handshake. An agent on the poorest link gives up sooner. */
const HANDSHAKE_TIMEOUT_MS = SLACK_MAX_MS + 5_000;

/** Rejects if the port cannot be bound. */
export async function listenForGrpc(options: ListenerOptions): Promise<GrpcListener> {
  const { host, port, tls } = options;
  let taken: ((connection: Socket) => void) | undefined;
  const take = (connection: Socket) => {
    if (taken === undefined) connection.destroy();
    else taken(connection);
  };
  const callers = new Map<string, readonly CertificateName[]>();
  const server =
    tls === undefined ? createTcpServer({ noDelay: true }, take) : createSecureServer(tls, callers, take, options);
  await listening(server, host, port);
  return {
    port: (server.address() as AddressInfo).port,
    handTo(next) {
      taken = next;
    },
    namesOf: (peer) => (tls?.verifyNames ? (callers.get(peer) ?? []) : undefined),
    close: () => void server.close(),
  };
}

function createSecureServer(
  tls: TlsIdentity,
  callers: Map<string, readonly CertificateName[]>,
  take: (connection: TLSSocket) => void,
  { enroll, logger }: ListenerOptions,
): Server {
  const { minVersion } = tls;
  const rejected = (socket: Socket, reason: string) =>
    logger.warn({ from: socket.remoteAddress, reason }, "rejected a connection: TLS handshake failed");
  const server = createTlsServer({
    ...tls.material,
    minVersion,
    requestCert: true,
    // Otherwise `authorized` is checked below, once the server name is known.
    rejectUnauthorized: enroll === undefined,
    ALPNProtocols: ["h2"],
    handshakeTimeout: HANDSHAKE_TIMEOUT_MS,
    noDelay: true,
  });
  server.on("secureConnection", (socket) => {
    if (enroll !== undefined && socket.servername === ENROLLMENT_NAME) return enroll(socket);
    const certificate = socket.authorized ? socket.getPeerX509Certificate() : undefined;
    const names = certificate && tls.admit(socket, certificate);
    if (names === undefined) {
      rejected(socket, socket.authorized ? `the caller ${NOT_ON_ROSTER}` : String(socket.authorizationError));
      return void socket.destroy();
    }
    const peer = peerOf(socket);
    callers.set(peer, names);
    socket.once("close", () => {
      // A newer connection may already have reused this address and port.
      if (callers.get(peer) === names) callers.delete(peer);
    });
    take(socket);
  });
  server.on("tlsClientError", (error, socket) => rejected(socket, error.message));
  tls.onReplace((material) => server.setSecureContext({ ...material, minVersion }));
  return server;
}

function listening(server: Server, host: string, port: number): Promise<void> {
  return new Promise((resolve, reject) => {
    server.once("error", reject);
    server.listen({ host, port, backlog: LISTEN_BACKLOG }, () => {
      server.off("error", reject);
      resolve();
    });
  });
}

/** The socket's remote address, in the format of `getPeer()` in grpc-js. */
export function peerOf({ remoteAddress, remotePort }: Socket): string {
  return `${remoteAddress}:${remotePort}`;
}
