// The configuration file of the nats-server that an agent runs. Pure. NATS reads JSON.
import { nodeOfServer } from "@steppe/log";
import type { Endpoint } from "@steppe/server";
import { formatEndpoint } from "../config/index.ts";
import type { NodeIdentity } from "./store.ts";

/** How the nodes of a region's NATS cluster know each other. */
export type RouteCredential =
  | { readonly kind: "password"; readonly password: string }
  | {
      readonly kind: "certificate";
      readonly caFile: string;
      readonly certFile: string;
      readonly keyFile: string;
      /** The DNS name that both ends' certificates must have. Undefined: they are checked against the address. */
      readonly name: string | undefined;
    };

export interface NodeSettings {
  readonly name: string;
  readonly region: string;
  readonly storeDir: string;
  /** Whether NATS syncs each record before it confirms it. */
  readonly syncs: boolean;
  /** Whether the server keeps a journal, without which the store must never be discarded unasked. */
  readonly hasJournal: boolean;
  /** Of all users. */
  readonly clientPassword: string;
  readonly listen: Endpoint;
  readonly advertise: Endpoint;
  readonly credential: RouteCredential;
}

/** Users of the client port: of the account with the region's streams, of the system account, and for announcements. */
export const USER = "steppe";
export const SYSTEM_USER = "system";
export const PEER_USER = "peer";

/** Servers announce themselves here in every generation. It is also the system account of the first. */
const PEER_ACCOUNT = "SYSTEM";
/** Without a limit, NATS derives one from the space that is free when it starts, and keeps it. */
const STORE_BYTES_MAX = 2 ** 50;

/** Raft runs in the system account, so accounts of their own keep a node with an old store out of a reset cluster. */
export function accountsOf(generation: number): [system: string, streams: string] {
  const suffix = generation === 0 ? "" : `-${generation}`;
  return [PEER_ACCOUNT + suffix, `STEPPE${suffix}`];
}

/** `clientPort`: on loopback; -1 for any. */
export function configFile(
  settings: NodeSettings,
  { generation, suffix }: NodeIdentity,
  clientPort: number,
  routes: readonly string[],
): string {
  const { name, region, credential, clientPassword: password } = settings;
  const users = (...names: string[]) => ({ users: names.map((user) => ({ user, password })) });
  const [system, streams] = accountsOf(generation);
  const config = {
    server_name: nodeOfServer(name, suffix),
    host: "127.0.0.1",
    port: clientPort,
    logtime: false,
    jetstream: {
      store_dir: settings.storeDir,
      max_file_store: STORE_BYTES_MAX,
      ...(settings.syncs && { sync_interval: "always" }),
    },
    accounts: {
      [streams]: { jetstream: "enabled", ...users(USER) },
      [PEER_ACCOUNT]: users(PEER_USER),
      [system]: generation === 0 ? users(SYSTEM_USER, PEER_USER) : users(SYSTEM_USER),
    },
    system_account: system,
    cluster: {
      name: region,
      listen: formatEndpoint(settings.listen),
      advertise: formatEndpoint(settings.advertise),
      // The others' client ports are on their own loopback.
      no_advertise: true,
      // One connection for deliveries and snapshots. Raft's heartbeats have another, as the system account always does.
      pool_size: 1,
      accounts: [PEER_ACCOUNT],
      // By default a route that drops packets stays for a minute, and then resumes only after TCP's backoff.
      ping_interval: "1s",
      ping_max: 4,
      routes,
      ...authenticationOf(credential),
    },
  };
  return `${JSON.stringify(config, null, 2)}\n`;
}

function authenticationOf(credential: RouteCredential): object {
  if (credential.kind === "password") return { authorization: { user: USER, password: credential.password } };
  const { caFile, certFile, keyFile, name } = credential;
  const files = { ca_file: caFile, cert_file: certFile, key_file: keyFile };
  return { tls: { ...files, verify_cert_and_check_known_urls: name !== undefined, timeout: 5 } };
}

export function routeTo(address: string, credential: RouteCredential): string {
  return credential.kind === "password" ? `nats://${USER}:${credential.password}@${address}` : `nats://${address}`;
}

/**
 * A route that leads nowhere: without a port, NATS neither resolves nor dials it. It has two uses.
 *
 * 1. NATS has no option for the name in its peers' certificates. It takes that from the routes' host names: for those who
 *    call, and for those that it calls by IP address. It forgets the name when a certificate has lacked it, until a route
 *    is added; so each reload has another `serial`.
 * 2. NATS has no option for the size of a new cluster either. It counts the routes that it first starts with.
 */
export function placeholderRoute(serial: number, credential: RouteCredential): string {
  const name = credential.kind === "certificate" ? credential.name : undefined;
  return `nats://placeholder-${serial}@${name ?? "0.0.0.0"}`;
}
