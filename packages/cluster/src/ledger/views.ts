// What the ledger needs of `Regions` and `Region`, which own it.
import type { ApiProxy } from "../api-proxy/api-proxy.ts";
import type { Fault } from "../faults.ts";
import type { Rule } from "../network/network.ts";
import type { Part } from "../part.ts";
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
  readonly nats: readonly Part[];
  readonly servers: readonly Part[];
  readonly runningServers: readonly Part[];
  readonly clients: readonly Part[];
}
