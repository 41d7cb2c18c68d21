import { readFile } from "node:fs/promises";
import { isIP } from "node:net";
import { checkServerIdentity, type PeerCertificate } from "node:tls";
import type { NatsConnectionImpl } from "@nats-io/nats-core/internal";
import {
  type ConnectionOptions,
  connect,
  credsAuthenticator,
  type NatsConnection,
  type TlsOptions,
} from "@nats-io/transport-node";
import type { Logger } from "@steppe/model";
import { messageOf } from "@steppe/model/text";

export interface NatsOptions {
  /** `nats://host:port`, `tls://host:port` or `host:port`; at least one. */
  readonly servers: readonly string[];
  readonly user?: string;
  readonly pass?: string;
  readonly token?: string;
  /** Path of a credentials file (JWT and seed). */
  readonly creds?: string;
  readonly tls?: TlsOptions;
  /** Shown by the NATS server's monitoring. */
  readonly name: string;
  readonly logger: Logger;
  /** How long to retry the initial connection; default 10 s. Reconnection is retried forever. */
  readonly connectTimeoutMs?: number;
}

const DEFAULTS = {
  connectTimeoutMs: 10_000,
  /** Timeout of one dial, so that a host that drops packets does not delay trying the next server. */
  dialTimeoutMs: 2000,
  /** Three unanswered pings mean a dead server: noticed after 3 to 4 s where TCP would take minutes. */
  pingIntervalMs: 1000,
  pingsOut: 3,
  /** Attempts on authorization errors: during a configuration reload, nats-server rejects even valid credentials. */
  refusalsMax: 3,
  reconnectMinMs: 100,
  reconnectMaxMs: 250,
} as const;

/**
 * Connects to NATS, and then reconnects forever to the given and the discovered servers. Rejects with "cannot reach
 * NATS at …" after the timeout, or within a second if the credentials are rejected. The caller closes the connection.
 */
export async function connectNats(options: NatsOptions): Promise<NatsConnection> {
  const deadline = performance.now() + (options.connectTimeoutMs ?? DEFAULTS.connectTimeoutMs);
  const settings = await connectionOptions(options);
  for (let refusals = 0; ; ) {
    try {
      const connection = await connect(settings);
      keepAll(connection, options.servers);
      keepDiscovered(connection);
      outlastRefusals(connection);
      report(connection, options.logger);
      return connection;
    } catch (error) {
      const reason = messageOf(error);
      if ((error as Error | undefined)?.name === "AuthorizationError") refusals++;
      if (refusals === DEFAULTS.refusalsMax || performance.now() >= deadline) {
        throw new Error(`cannot reach NATS at ${options.servers.join(", ")}: ${reason}`, { cause: error });
      }
      await new Promise((resolve) => setTimeout(resolve, DEFAULTS.reconnectMaxMs));
    }
  }
}

/** Restores configured servers. The client drops any that is unreachable at first and not advertised by the cluster. */
function keepAll(connection: NatsConnection, given: readonly string[]): void {
  const known = connection.getServers().map(({ listen }) => listen);
  const forgotten = given.filter((url) => !known.includes(addressOf(url)));
  if (forgotten.length > 0) connection.setServers([...known, ...forgotten]);
}

/**
 * Pins discovered servers by setting them explicitly. Otherwise the client drops a server once the connected node stops
 * advertising it. A partitioned node does so when its routes close, just when the client needs another server.
 */
async function keepDiscovered(connection: NatsConnection): Promise<void> {
  const keep = (): void => {
    if (!connection.getServers().some(({ gossiped }) => gossiped)) return;
    // Only a discovered server is given the host name that its certificate is checked against.
    (connection as NatsConnectionImpl).protocol.servers.updateTLSName();
    connection.setServers(connection.getServers().map(({ listen }) => listen));
  };
  keep();
  for await (const { type } of connection.status()) if (type === "update") keep();
}

/**
 * Keeps reconnecting after authorization errors, since a password may be rotated one server at a time. The option
 * cannot be set before connecting: nodes advertise each other before they reject a client, so with a wrong password
 * `connect` would cycle through the nodes forever.
 */
function outlastRefusals(connection: NatsConnection): void {
  (connection as NatsConnectionImpl).options.ignoreAuthErrorAbort = true;
}

function addressOf(url: string): string {
  const { host, port } = new URL(url.includes("://") ? url : `nats://${url}`);
  return port === "" ? `${host}:4222` : host;
}

/**
 * Returns a getter for the payload limit of the connected server, since each server has its own limit. During a
 * reconnect, the getter returns the last known limit.
 */
export function payloadLimit(connection: NatsConnection): () => number {
  let last = connection.info?.max_payload ?? 1024 * 1024;
  return () => {
    last = connection.info?.max_payload ?? last;
    return last;
  };
}

/**
 * Also accepts a `localhost` certificate from a server dialled by IP address. Node up to 26.10 checked only that name,
 * and users rely on that behaviour.
 */
function checkIdentity(host: string, certificate: PeerCertificate): Error | undefined {
  const error = checkServerIdentity(host, certificate);
  return isIP(host) !== 0 && checkServerIdentity("localhost", certificate) === undefined ? undefined : error;
}

async function connectionOptions(options: NatsOptions): Promise<ConnectionOptions> {
  const { user, pass, token, creds, tls } = options;
  return {
    servers: [...options.servers],
    name: options.name,
    timeout: Math.min(DEFAULTS.dialTimeoutMs, options.connectTimeoutMs ?? DEFAULTS.connectTimeoutMs),
    pingInterval: DEFAULTS.pingIntervalMs,
    maxPingOut: DEFAULTS.pingsOut,
    maxReconnectAttempts: -1,
    reconnectDelayHandler: () =>
      DEFAULTS.reconnectMinMs + Math.random() * (DEFAULTS.reconnectMaxMs - DEFAULTS.reconnectMinMs),
    ignoreClusterUpdates: false,
    // Try the least recently used server. The default retries the server that was just lost, or left as partitioned.
    reconnectToServer: (servers) => servers.toSorted((a, b) => a.lastConnect - b.lastConnect)[0] ?? null,
    // A stack trace for every request costs more than the request.
    noAsyncTraces: true,
    ...(user !== undefined && { user }),
    ...(pass !== undefined && { pass }),
    ...(token !== undefined && { token }),
    ...(creds !== undefined && { authenticator: credsAuthenticator(await readFile(creds)) }),
    ...(tls !== undefined && { tls: { ...tls, checkServerIdentity: checkIdentity } as TlsOptions }),
  };
}

/** Logs the connection's status events until the connection closes. */
async function report(connection: NatsConnection, logger: Logger): Promise<void> {
  for await (const status of connection.status()) {
    if (status.type === "disconnect") logger.warn({ server: status.server }, "lost the connection to NATS");
    else if (status.type === "reconnect") logger.info({ server: status.server }, "reconnected to NATS");
    else if (status.type === "staleConnection") logger.warn({}, "NATS does not answer pings");
    else if (status.type === "error") logger.error({ err: status.error }, "NATS reports an error");
    else if (status.type === "ldm") logger.info({ server: status.server }, "NATS server is about to stop");
  }
}
