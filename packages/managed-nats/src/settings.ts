import type { Endpoint } from "@steppe/server";

/** The nats-server that a server runs as a child process. */
export interface ManagedNatsConfig {
  /** The number of servers in the region (`bootstrap_expect`): 2 or more. */
  readonly expected: number;
  /** Where the other NATS nodes connect: Nomad's gossip port. Default: `bindAddr` and 4648. */
  readonly listen: Endpoint;
  readonly advertise: Endpoint;
  /** Gossip addresses `host:port`, of this region and perhaps of others. */
  readonly join: readonly string[];
  /**
   * The gRPC addresses to join, which replace the `server.join` setting. They are that setting's addresses, plus the
   * addresses from Nomad's options, such as `retry_join`, that have the default gossip or RPC port. For any other port,
   * the gRPC port is unknown.
   */
  readonly rpcJoin: readonly string[];
  /** `server.encrypt`: without TLS for RPC, the region's NATS nodes derive their shared password from this key. */
  readonly key: string | undefined;
  /** Whether this server starts an election when a NATS leader is lost, without waiting for NATS's timeout. */
  readonly earlyElections: boolean;
}

/** The servers of a region whose machines have joined with tokens. */
export interface RegionRoster {
  /** The hashes of their public keys. */
  keys(): readonly string[];
  /** The gossip addresses of the others. */
  addresses(): readonly string[];
}

/** The agent's PEM files, by their absolute paths. */
export interface TlsFiles {
  /** Whether servers use TLS among themselves, and so their NATS nodes too. */
  readonly rpc: boolean;
  readonly caFile: string;
  readonly certFile: string;
  readonly keyFile: string;
}
