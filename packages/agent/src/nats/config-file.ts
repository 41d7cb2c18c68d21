// The configuration file of the nats-server that an agent runs. Pure. NATS reads JSON.
import type { Endpoint } from "@steppe/server";
import { formatEndpoint } from "../config/index.ts";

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
  /** Whether NATS syncs each record, because no journal does. */
  readonly syncs: boolean;
  /** Of both users. */
  readonly clientPassword: string;
  readonly listen: Endpoint;
  readonly advertise: Endpoint;
  readonly credential: RouteCredential;
}

/** Users of the client port: of the account with the region's streams, and of the system account. */
export const USER = "steppe";
export const SYSTEM_USER = "system";

/** `clientPort`: on loopback; -1 for any. */
export function configFile(settings: NodeSettings, clientPort: number, routes: readonly string[]): string {
  const { name, region, credential, clientPassword: password } = settings;
  const config = {
    server_name: name,
    host: "127.0.0.1",
    port: clientPort,
    logtime: false,
    jetstream: { store_dir: settings.storeDir, ...(settings.syncs && { sync_interval: "always" }) },
    accounts: {
      STEPPE: { jetstream: "enabled", users: [{ user: USER, password }] },
      SYSTEM: { users: [{ user: SYSTEM_USER, password }] },
    },
    system_account: "SYSTEM",
    cluster: {
      name: region,
      listen: formatEndpoint(settings.listen),
      advertise: formatEndpoint(settings.advertise),
      // The others' client ports are on their own loopback.
      no_advertise: true,
      // A pool spreads accounts over connections, and there is one that matters.
      pool_size: -1,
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
