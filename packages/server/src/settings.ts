import type { AutopilotConfiguration } from "@steppe/proto";

/** The part of an agent's configuration that a server reads. Durations are in milliseconds. */
export interface ServerSettings {
  /** Unique in the region. Default: the machine's host name. */
  readonly name: string;
  /** Default "global". */
  readonly region: string;
  /** Default "dc1". */
  readonly datacenter: string;
  /** Absolute. Empty only with `dev`: then the process makes a temporary one and removes it at the end. */
  readonly dataDir: string;
  /** What others are told. Port 0 stands for the port the operating system chose. */
  readonly advertise: { readonly http: Endpoint; readonly rpc: Endpoint };
  readonly server: ServerConfig;
  /** What the region's autopilot is set to, unless it was ever set before. */
  readonly autopilot: AutopilotConfiguration | undefined;
  readonly acl: AclConfig;
  readonly keyring: KeyringConfig;
  readonly federation: FederationConfig;
  /** Absent: the embedded log under `dataDir`, for one server process. */
  readonly nats: NatsConfig | undefined;
  /** What tasks log in to Vault with whose job names no identity for it. Undefined: they have none. */
  readonly vaultIdentity: VaultIdentity | undefined;
  /** A server only asks whether these are configured. */
  readonly consul: object | undefined;
  readonly vault: object | undefined;
}

/** Where others reach a listener. */
export interface Endpoint {
  /** A name or an IP address, IPv6 without brackets. */
  readonly host: string;
  readonly port: number;
}

export type SchedulerType = "service" | "batch" | "system" | "sysbatch";

export interface VaultIdentity {
  readonly audience: readonly string[];
  /** 0: it does not expire. */
  readonly ttlMs: number;
  /** Added to the `extra_claims` of every identity for Vault. */
  readonly extraClaims?: Readonly<Record<string, string>> | undefined;
}

/** How a server deals with other regions. */
export interface FederationConfig {
  /** Regions that are copied whatever their size, "*" = all. Default: undefined, which means those with a small state. */
  readonly follow: readonly string[] | undefined;
  /** Heap of the process that keeps the copies. Default 1 GiB. */
  readonly memoryBytes: number;
  /** Whether it sends requests round a bad link through a third region, and relays those of others. Default false. */
  readonly relay: boolean;
}

export interface AclConfig {
  /** Who shows no token, or one without the right, is refused. Default false: everybody may do everything. */
  readonly enabled: boolean;
  /** Where policies, roles and global tokens are written. Default: the own region. */
  readonly authoritativeRegion: string;
  /** Secret of a management token: what servers show to those of other regions. Default "". */
  readonly replicationToken: string;
  /** The only secret with which the region can first be bootstrapped. Default: any. */
  readonly bootstrapSecret?: string | undefined;
  /** Default 1 min. */
  readonly tokenMinTtlMs: number;
  /** Default 24 h. */
  readonly tokenMaxTtlMs: number;
  /** Expired tokens this old are removed. Default 1 h. */
  readonly tokenGcMs: number;
}

export interface ConfiguredKey {
  readonly key: Uint8Array;
  /** False: it opens what it encrypted, and another one takes its place. */
  readonly active: boolean;
}

/** Keys that the servers of a region keep: they sign identities and encrypt variables. */
export interface KeyringConfig {
  /** The last active one wraps the root keys. Without one, servers make their own and keep it under `dataDir`. */
  readonly wrappingKeys: readonly ConfiguredKey[];
  /** A key is used for so long. Default 30 days. */
  readonly rotationMs: number;
  /** Keys this old that nothing needs are removed. Default 1 h. */
  readonly gcMs: number;
  /** Address at which others find `/.well-known/openid-configuration`, and the `iss` of identities. Default "": none. */
  readonly issuer: string;
}

/** Tokens by which servers let new nodes in. */
export interface IntroductionConfig {
  /** A node without one is let in, let in with a warning, or refused. Default `none`. */
  readonly enforcement: "none" | "warn" | "strict";
  /** Default 5 min. */
  readonly defaultTtlMs: number;
  /** Default 30 min. */
  readonly maxTtlMs: number;
}

export interface ServerConfig {
  readonly enabled: boolean;
  /** gRPC addresses `host:port` of servers of any region; those of this region find each other through NATS as well. */
  readonly join: readonly string[];
  /** How much later than its TTL a heartbeat may come. Default 10 s. */
  readonly heartbeatGraceMs: number;
  /** Default 10 s. */
  readonly minHeartbeatTtlMs: number;
  /** The TTL grows with the number of nodes so that no more come in. Default 50. */
  readonly maxHeartbeatsPerSecond: number;
  /** The TTL of every node after a change of leader. Default 300 s. */
  readonly failoverHeartbeatTtlMs: number;
  /** How long leader duties rest after the leader dies, at most. Default 3 s. */
  readonly leaseTtlMs: number;
  /** A worker that has not answered for so long loses its evaluation. Default 60 s. */
  readonly evalNackTimeoutMs: number;
  /** After so many failed deliveries an evaluation is marked failed. Default 3. */
  readonly evalDeliveryLimit: number;
  /** Workers inside the server process. 0: none; then worker processes must run. Default 1. */
  readonly numSchedulers: number;
  /** Default: all four. */
  readonly enabledSchedulers: readonly SchedulerType[];
  /** Default 50. */
  readonly jobDefaultPriority: number;
  /** Default 100. */
  readonly jobMaxPriority: number;
  /** Allocations one job may ask for. Default 50,000. */
  readonly jobMaxCount: number;
  /** Bytes of a job's source that are kept, at most 700,000, which is the default. 0: none is kept. */
  readonly jobMaxSourceBytes: number;
  readonly gc: ServerGcConfig;
  readonly introduction: IntroductionConfig;
  /** A snapshot is made after so many entries. Default 20,000. */
  readonly snapshotEntries: number;
  /** Or after so many bytes of entries. Default 64 MiB. */
  readonly snapshotBytes: number;
  /** Or once the last one is so old and anything was written since. Default 1 h. */
  readonly snapshotAgeMs: number;
  /** Without NATS it has no effect, since the log itself is on this server's disk. */
  readonly durability: Durability;
  /** Servers of the region that must take part before its log is made, or made again, by itself. Undefined: not configured. */
  readonly bootstrapExpect: number | undefined;
  /** How long a server answers requests of its own before it starts, so that it is fast from the first one on. Default 0: not. */
  readonly warmUpMs: number;
}

/** How old what has ended must be before it is taken away. */
export interface ServerGcConfig {
  /** Default 5 min. */
  readonly intervalMs: number;
  /** Default 4 h. */
  readonly jobMs: number;
  /** Of evaluations, and of allocations. Default 1 h. */
  readonly evaluationMs: number;
  /** The same of batch jobs that are still there. Default 24 h. */
  readonly batchEvaluationMs: number;
  /** Default 1 h. */
  readonly deploymentMs: number;
  /** Default 24 h. */
  readonly nodeMs: number;
}

export interface NatsConfig {
  /** `nats://host:port`, `tls://host:port` or `host:port`; at least one. */
  readonly servers: readonly string[];
  /** Copies of the log and of the snapshots: 1, 3 or 5. Default 1. */
  readonly replicas: number;
  /** URLs of the nodes' monitoring ports, which show whether they sync each entry. */
  readonly monitoring: readonly string[];
  readonly auth: NatsAuth;
  /** Undefined: as the URL says. */
  readonly tls: NatsTlsConfig | undefined;
}

export type NatsAuth =
  | { readonly kind: "none" }
  | { readonly kind: "password"; readonly user: string; readonly password: string }
  | { readonly kind: "token"; readonly token: string }
  | { readonly kind: "credentials"; readonly file: string };

/** Paths of PEM files; undefined: none. Certificate and key come together. */
export interface NatsTlsConfig {
  readonly caFile: string | undefined;
  readonly certFile: string | undefined;
  readonly keyFile: string | undefined;
}

/**
 * What is synced before a write is acknowledged. `log`: the log's replicas on a majority of the servers' own NATS nodes.
 * `journal`: the journal of the server that acknowledges it. `majority`: both.
 */
export type Durability = "majority" | "journal" | "log";

export function keepsJournal({ durability }: Pick<ServerConfig, "durability">): boolean {
  return durability !== "log";
}

/** Whether a NATS node that the server runs itself syncs each entry. An outside NATS has its own configuration. */
export function syncsOwnNats({ durability }: Pick<ServerConfig, "durability">): boolean {
  return durability !== "journal";
}
