import type { RegionBus } from "@steppe/log";
import type { Clock, Logger, Random } from "@steppe/model";
import { logSupports, type StateView } from "@steppe/state";
import type { Membership } from "../membership/membership.ts";
import type { OpenedReplica } from "../replica/open-replica.ts";
import type { ServerSettings } from "../settings.ts";
import { Identities } from "./identities.ts";
import type { KeyFolder } from "./key-folder.ts";
import { Keyring, type KeyringPeers, type RegionKeys } from "./keyring.ts";
import { KeyringMonitor } from "./status.ts";
import { WrappingKeys } from "./wrapping-keys.ts";

export interface OpenKeyringDeps {
  readonly config: Pick<ServerSettings, "region" | "keyring"> & Partial<Pick<ServerSettings, "vaultIdentity">>;
  /** Name of this server. */
  readonly self: string;
  readonly folder: KeyFolder;
  readonly peers: KeyringPeers;
  readonly view: StateView;
  readonly bus: RegionBus;
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
}

/** The peers of a server with an embedded log (no NATS). Such a server is always alone in its region. */
export const NO_PEERS: KeyringPeers = { supportKeys: () => true, names: () => ({ all: [], alive: [] }) };

export function keyringPeers(membership: Membership, { oldWorkers, replica }: OpenedReplica): KeyringPeers {
  // A worker of an old release, which reads only log version 1, stops applying the log at the first entry with a root
  // key. So the first key waits until no old worker runs, and once a key exists there is no reason to wait for old
  // workers.
  const hasKeys = (): boolean => replica.view.rootKeys.active !== undefined;
  return {
    supportKeys: () =>
      logSupports(membership.logVersion(), "rootKeys") && (hasKeys() || oldWorkers.running === undefined),
    names() {
      if (!hasKeys() && !oldWorkers.allHeard) return undefined;
      const { names, mayBeMore } = membership.known();
      const alive = membership.all().filter(({ Name, Status }) => Status === "alive" && names.includes(Name));
      return mayBeMore ? undefined : { all: names, alive: alive.map(({ Name }) => Name) };
    },
  };
}

export async function openKeyring(deps: OpenKeyringDeps): Promise<RegionKeys> {
  const { config, peers } = deps;
  const wrapping = new WrappingKeys({ ...deps, configured: config.keyring.wrappingKeys, isAlone: peers === NO_PEERS });
  await wrapping.load();
  const keyring = new Keyring({ ...deps, wrapping });
  const signing = {
    region: config.region,
    issuer: config.keyring.issuer,
    vaultClaims: config.vaultIdentity?.extraClaims,
  };
  const identities = new Identities({ ...deps, ...signing, keyring });
  return { wrapping, keyring, identities, peers, monitor: new KeyringMonitor({ ...deps, wrapping }) };
}
