// What the ledger needs of `BaseCluster` and `Region`, which own it.
import type { ApiProxy } from "../api-proxy/api-proxy.ts";
import type { Fault } from "../faults/active-faults.ts";
import type { Rule } from "../links/rules.ts";
import type { ClusterProcess } from "../process.ts";
import type { Ledger } from "./ledger.ts";

/** @internal */
export interface ClusterView {
  readonly folder: string;
  readonly regions: readonly RegionView[];
  readonly rules: readonly Rule[];
  readonly faults: readonly Fault[];
  readonly apiProxy: ApiProxy;
  readonly ledger: Ledger;
  region(name: string): RegionView;
}

/** @internal */
export interface RegionView {
  readonly name: string;
  readonly cluster: ClusterView;
  readonly token: string | undefined;
  readonly nats: readonly ClusterProcess[];
  readonly servers: readonly ClusterProcess[];
  readonly runningServers: readonly ClusterProcess[];
  readonly clients: readonly ClusterProcess[];
}
