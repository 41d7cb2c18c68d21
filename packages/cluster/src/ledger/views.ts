// What the ledger needs of a cluster and its regions.
import type { ApiProxy } from "../api-proxy/api-proxy.ts";
import type { Fault } from "../faults/active-faults.ts";
import type { Rule } from "../links/rules.ts";
import type { ClusterRegion } from "../region.ts";

/** @internal */
export interface ClusterView {
  readonly folder: string;
  readonly regions: readonly RegionView[];
  readonly rules: readonly Rule[];
  readonly faults: readonly Fault[];
  /** @internal */
  readonly apiProxy: ApiProxy;
  region(name: string): RegionView;
}

/** @internal */
export type RegionView = ClusterRegion<ClusterView>;
