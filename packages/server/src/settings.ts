import { joinAddress } from "@steppe/model";
import type { AutopilotConfiguration, SchedulerConfiguration } from "@steppe/proto";

/** The part of an agent's configuration that a server reads. Durations are in milliseconds. */
export interface ServerSettings {
  /** Unique in the region. Default: the machine's host name. */
  readonly name: string;
  /** Default "global". */
  readonly region: string;
  /** Default "dc1". */
  readonly datacenter: string;
  /** An absolute path. May be empty only with `dev`, which uses a temporary directory and deletes it on exit. */
  readonly dataDir: string;
  /** The addresses announced to other agents. Port 0 stands for the port that the operating system chose. */
  readonly advertise: { readonly http: Endpoint; readonly rpc: Endpoint };
  readonly server: ServerConfig;
  /** The region's initial autopilot configuration. Ignored once the region has stored one. */
  readonly autopilot: AutopilotConfiguration | undefined;
  readonly acl: AclConfig;
  readonly keyring: KeyringConfig;
  readonly federation: FederationConfig;
  /** If undefined, a single server uses the embedded log under `dataDir`. */
  readonly nats: NatsConfig | undefined;
  /** The default identity with which tasks log in to Vault, if their job defines none. Undefined means no default. */
  readonly vaultIdentity: VaultIdentity | undefined;
  /** A server checks only whether `consul` and `vault` are configured, and for which namespace. */
  readonly consul: { readonly namespace: string } | undefined;
  readonly vault: { readonly namespace: string } | undefined;
}

/** The advertised address of a listener. */
export interface Endpoint {
  /** A name or an IP address, IPv6 without brackets. */
  readonly host: string;
  readonly port: number;
}

export type SchedulerType = "service" | "batch" | "system" | "sysbatch";

export interface VaultIdentity {
  readonly audience: readonly string[];
  /** The identity token's lifetime; 0 if it never expires. */
  readonly ttlMs: number;
  /** Added to the `extra_claims` of every identity for Vault. */
  readonly extraClaims?: Readonly<Record<string, string>> | undefined;
}

/** How a server deals with other regions. */
export interface FederationConfig {
  /** The regions to keep read replicas of, whatever their size; "*" means all. Default: regions with a small state. */
  readonly follow: readonly string[] | undefined;
  /** The heap limit of the read-replica process. Default 1 GiB. */
  readonly memoryBytes: number;
  /** Whether to route around a broken link through a third region, and to relay for other regions. Default false. */
  readonly relay: boolean;
}

export interface AclConfig {
  /** Whether requests need a token with the required permission. Default false: every request is allowed. */
  readonly enabled: boolean;
  /** The region in which policies, roles and global tokens are written. Default: this server's region. */
  readonly authoritativeRegion: string;
  /** The secret of a management token, with which servers authenticate to other regions. Default "". */
  readonly replicationToken: string;
  /** If set, the region's first ACL bootstrap must use this token secret. */
  readonly bootstrapSecret?: string | undefined;
  /** Default 1 min. */
  readonly tokenMinTtlMs: number;
  /** Default 24 h. */
  readonly tokenMaxTtlMs: number;
  /** Tokens are deleted this long after they expire. Default 1 h. */
  readonly tokenGcMs: number;
}

export interface ConfiguredKey {
  readonly key: Uint8Array;
  /** If false, the key only decrypts existing root keys, which are then rewrapped with another key. */
  readonly active: boolean;
}

/** Settings for the region's root keys, which sign identities and encrypt variables. */
export interface KeyringConfig {
  /** The last active key here encrypts the root keys. If none is active, servers generate a key under `dataDir`. */
  readonly wrappingKeys: readonly ConfiguredKey[];
  /** How long a root key is used before it is rotated. Default 30 days. */
  readonly rotationMs: number;
  /** Unused root keys are deleted once they are this old. Default 1 h. */
  readonly gcMs: number;
  /** The base URL of `/.well-known/openid-configuration`, and the `iss` claim of identities. Default "": none. */
  readonly issuer: string;
}

/** Settings for introduction tokens, which authorize new nodes to join. */
export interface IntroductionConfig {
  /** Whether a node without a token is admitted, admitted with a warning, or refused. Default `none`. */
  readonly enforcement: "none" | "warn" | "strict";
  /** Default 5 min. */
  readonly defaultTtlMs: number;
  /** Default 30 min. */
  readonly maxTtlMs: number;
}

export interface ServerConfig {
  readonly enabled: boolean;
  /**
   * gRPC addresses (`host:port`) of servers to join, in any region. The servers of one region also discover each other
   * through NATS.
   */
  readonly join: readonly string[];
  /** How much later than its TTL a heartbeat may come. Default 10 s. */
  readonly heartbeatGraceMs: number;
  /** Default 10 s. */
  readonly minHeartbeatTtlMs: number;
  /** The heartbeat TTL grows with the number of nodes to keep the region below this rate. Default 50. */
  readonly maxHeartbeatsPerSecond: number;
  /** The TTL of every node after a change of leader. Default 300 s. */
  readonly failoverHeartbeatTtlMs: number;
  /** The duration of the leader's lease, which bounds how long its duties pause after it dies. Default 3 s. */
  readonly leaseTtlMs: number;
  /** An evaluation is redelivered if its worker has not finished it within this time. Default 60 s. */
  readonly evalNackTimeoutMs: number;
  /** An evaluation is marked as failed after this many unsuccessful deliveries. Default 3. */
  readonly evalDeliveryLimit: number;
  /** The number of workers inside the server process. With 0, separate worker processes are required. Default 1. */
  readonly numSchedulers: number;
  /** The scheduler types that this server's workers process. Default: all four. */
  readonly enabledSchedulers: readonly SchedulerType[];
  /** The region's initial scheduler configuration. Ignored once the region has stored one. */
  readonly defaultSchedulerConfig?: SchedulerConfiguration | undefined;
  /** Default 50. */
  readonly jobDefaultPriority: number;
  /** Default 100. */
  readonly jobMaxPriority: number;
  /** The maximum number of allocations that one job may request. Default 50,000. */
  readonly jobMaxCount: number;
  /** The size limit for storing a job's source file; 0 stores none. The default and maximum is 700,000. */
  readonly jobMaxSourceBytes: number;
  readonly gc: ServerGcConfig;
  readonly introduction: IntroductionConfig;
  /** A snapshot is taken after this many log entries. Default 20,000. */
  readonly snapshotEntries: number;
  /** A snapshot is also taken after this many bytes of log entries. Default 64 MiB. */
  readonly snapshotBytes: number;
  /** A snapshot is also taken once the last snapshot is this old, if the log has grown since. Default 1 h. */
  readonly snapshotAgeMs: number;
  /**
   * What is synced to disk before a write is acknowledged. Has no effect without NATS, because the embedded log is
   * itself on this server's disk.
   */
  readonly durability: Durability;
  /** How many servers must take part before the region's log is created or rebuilt automatically, if configured. */
  readonly bootstrapExpect: number | undefined;
  /** How many servers the region has, if configured. Unlike `bootstrapExpect`, it permits no rebuild of the log. */
  readonly regionSize?: number | undefined;
  /** Whether the region's NATS log is always made from its first server's embedded log, and never empty. */
  readonly awaitsFirstServer?: boolean | undefined;
  /** How long a starting server sends itself warm-up requests, so that the first real ones are fast. Default 0: off. */
  readonly warmUpMs: number;
}

/** How often garbage collection runs, and how old each kind of finished object must be before it is deleted. */
export interface ServerGcConfig {
  /** Default 5 min. */
  readonly intervalMs: number;
  /** Default 4 h. */
  readonly jobMs: number;
  /** The minimum age of evaluations and allocations. Default 1 h. */
  readonly evaluationMs: number;
  /** The minimum age of the evaluations and allocations of batch jobs that still exist. Default 24 h. */
  readonly batchEvaluationMs: number;
  /** Default 1 h. */
  readonly deploymentMs: number;
  /** Default 24 h. */
  readonly nodeMs: number;
}

export interface NatsConfig {
  /** `nats://host:port`, `tls://host:port` or `host:port`; at least one. */
  readonly servers: readonly string[];
  /** The number of replicas of the log and its snapshots: 1, 3 or 5. Default 1. */
  readonly replicas: number;
  /** URLs of the NATS nodes' monitoring ports, which show whether each node syncs every log entry to disk. */
  readonly monitoring: readonly string[];
  readonly auth: NatsAuth;
  /** If undefined, the scheme of the server URL decides whether TLS is used. */
  readonly tls: NatsTlsConfig | undefined;
}

export type NatsAuth =
  | { readonly kind: "none" }
  | { readonly kind: "password"; readonly user: string; readonly password: string }
  | { readonly kind: "token"; readonly token: string }
  | { readonly kind: "credentials"; readonly file: string };

/** Optional paths of PEM files. The certificate and the key must be set together. */
export interface NatsTlsConfig {
  readonly caFile: string | undefined;
  readonly certFile: string | undefined;
  readonly keyFile: string | undefined;
}

/**
 * What is synced before a write is acknowledged. `log`: the log's replicas on a majority of the servers' own NATS
 * nodes. `journal`: the acknowledging server's journal, its own copy of the log entries. `majority`: both.
 */
export type Durability = "majority" | "journal" | "log";

export function keepsJournal({ durability }: Pick<ServerConfig, "durability">): boolean {
  return durability !== "log";
}

/**
 * Whether a NATS node that the server runs itself syncs each log entry to disk. An outside NATS has its own
 * configuration.
 */
export function syncsOwnNats({ durability }: Pick<ServerConfig, "durability">): boolean {
  return durability !== "journal";
}

/** Returns `host:port`, with brackets around an IPv6 host. */
export function formatEndpoint({ host, port }: Endpoint): string {
  return joinAddress(host, port);
}
