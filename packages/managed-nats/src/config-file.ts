// Generates the configuration file, in JSON, of the nats-server that an agent runs. Pure.

import { nodeOfServer } from "@steppe/log";
import { accountsOf, PEER_ACCOUNT } from "@steppe/log-repair/nats-node";
import { type Endpoint, formatEndpoint } from "@steppe/server";
import type { NodeIdentity } from "./store.ts";

/** How the nodes of a region's NATS cluster authenticate each other. */
export type RouteCredential =
  | { readonly kind: "password"; readonly password: string }
  | {
      readonly kind: "certificate";
      readonly caFile: string;
      readonly certFile: string;
      readonly keyFile: string;
      /** The DNS name that both ends' certificates must have. If undefined, certificates must match the address. */
      readonly name: string | undefined;
      /** The hashes of the only keys that are accepted. A reload closes the routes of any other. */
      readonly pinnedKeys?: (() => readonly string[]) | undefined;
    };

export interface NodeSettings {
  readonly name: string;
  readonly region: string;
  readonly storeDir: string;
  /** Whether NATS syncs each record before it confirms it. */
  readonly syncs: boolean;
  /**
   * Whether the server keeps a journal: its own copy of the log entries, from which the log can be rebuilt. Without a
   * journal, the NATS store must never be discarded automatically.
   */
  readonly hasJournal: boolean;
  /** The password that all users of the client port share. */
  readonly clientPassword: string;
  readonly listen: Endpoint;
  readonly advertise: Endpoint;
  readonly credential: RouteCredential;
}

/**
 * The NATS users on the client port: for the region's streams, for the system account, and for the announcements in
 * which the servers exchange their addresses and status.
 */
export const USER = "steppe";
export const SYSTEM_USER = "system";
export const PEER_USER = "peer";

/** In effect no limit. If none is set, NATS fixes its store's limit from the disk space that is free when it starts. */
const STORE_BYTES_MAX = 2 ** 50;

/** `clientPort` is the loopback port for clients; -1 lets NATS choose. */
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
      // With this, nats-server 2.10.23 or later opens each Raft log with `SyncAlways` (`createRaftGroup` and
      // `setupMetaGroup` in its jetstream_cluster.go). The leader stores an entry before it sends it. A follower calls
      // `storeToWAL` before it responds (`processAppendEntry` in raft.go), which returns after the block's `Sync`
      // (`flushPendingMsgsLocked` in filestore.go). The stream's own store is synced only before a Raft snapshot, and
      // is otherwise replayed from the Raft log.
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
      // Client ports are bound to loopback, so other machines could not use an advertised client address.
      no_advertise: true,
      // One connection carries messages and snapshots. Raft's heartbeats use the system account's own connection.
      pool_size: 1,
      accounts: [PEER_ACCOUNT],
      // By default a route that drops packets stays open for a minute, and then resumes only after TCP's backoff.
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
  const { caFile, certFile, keyFile, name, pinnedKeys } = credential;
  const files = { ca_file: caFile, cert_file: certFile, key_file: keyFile };
  return {
    tls: { ...files, pinned_certs: pinnedKeys?.(), verify_cert_and_check_known_urls: name !== undefined, timeout: 5 },
  };
}

export function routeTo(address: string, credential: RouteCredential): string {
  return credential.kind === "password" ? `nats://${USER}:${credential.password}@${address}` : `nats://${address}`;
}

/**
 * A dummy route: it has no port, so NATS neither resolves nor dials it. It works around two missing NATS options.
 *
 * 1. The name required in peers' certificates. NATS takes it from the routes' host names, both for incoming connections
 *    and for peers that it dials by IP address. After a node presents a certificate without that name, NATS forgets the
 *    name until a route is added, so each reload uses a new `serial`.
 * 2. The size of a new cluster. NATS takes it from the number of routes at its first start.
 */
export function placeholderRoute(serial: number, credential: RouteCredential): string {
  const name = credential.kind === "certificate" ? credential.name : undefined;
  return `nats://placeholder-${serial}@${name ?? "0.0.0.0"}`;
}
