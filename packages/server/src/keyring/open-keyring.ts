import type { Clock, Logger, Random } from "@steppe/model";
import { ALIVE, LEFT } from "@steppe/rpc";
import type { StateView } from "@steppe/state";
import type { Membership } from "../membership/membership.ts";
import type { ServerSettings } from "../settings.ts";
import { Identities } from "./identities.ts";
import { Keyring, type KeyringPeers, type RegionKeys } from "./keyring.ts";
import { KeyringMonitor } from "./status.ts";
import { type WrappingKeyDeps, WrappingKeys } from "./wrapping-keys.ts";

export interface OpenKeyringDeps {
  readonly config: Pick<ServerSettings, "region" | "keyring"> & Partial<Pick<ServerSettings, "vaultIdentity">>;
  readonly wrapping: WrappingKeys;
  readonly peers: KeyringPeers;
  readonly view: StateView;
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
}

/** The peers of a server with an embedded log (no NATS). Such a server is always alone in its region. */
export const NO_PEERS: KeyringPeers = {
  names: () => ({ all: [], alive: [] }),
  absent: () => "",
};

export function keyringPeers(membership: Membership, { server }: ServerSettings): KeyringPeers {
  return {
    names() {
      const { names, mayBeMore } = membership.known();
      const alive = membership.all().filter(({ Name, Status }) => Status === "alive" && names.includes(Name));
      return mayBeMore ? undefined : { all: names, alive: alive.map(({ Name }) => Name) };
    },
    absent() {
      const members = membership.ownRegion();
      const failed = members.filter(({ Status }) => Status !== ALIVE && Status !== LEFT).map(({ Name }) => Name);
      // A server that has been down since the others started is known only by the region's size.
      const isShort = members.length < (server.regionSize ?? server.bootstrapExpect ?? 1);
      return failed.join(" or ") || (isShort ? "a server that has not joined yet" : "");
    },
  };
}

export async function openWrappingKeys(deps: WrappingKeyDeps): Promise<WrappingKeys> {
  const wrapping = new WrappingKeys(deps);
  await wrapping.load();
  return wrapping;
}

export function openKeyring(deps: OpenKeyringDeps): RegionKeys {
  const { config, peers, wrapping } = deps;
  const keyring = new Keyring(deps);
  const signing = {
    region: config.region,
    issuer: config.keyring.issuer,
    vaultClaims: config.vaultIdentity?.extraClaims,
  };
  const identities = new Identities({ ...deps, ...signing, keyring });
  return { wrapping, keyring, identities, peers, monitor: new KeyringMonitor(deps) };
}
