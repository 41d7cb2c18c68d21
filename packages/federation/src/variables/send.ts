// Sends this region's version of a variable to another region. Items are pushed, never fetched: so the receiver checks
// the sender's token, and the sender alone decides who gets a secret.
import type { Call, RegionServices } from "@steppe/model";
import { Variable, type VariableVersion, WriteOptions } from "@steppe/proto";
import type { AclConfig, VariableCipher } from "@steppe/server";
import { addsTo, isNewer, replicatesTo, type StateView } from "@steppe/state";

export interface VariableSender {
  /** The region's federation service, called with this server's credentials. */
  route(region: string): RegionServices["federation"];
  /** Resolves with whether there was anything to send to a region that has the version `theirs`. */
  send(region: string, name: VariableName, theirs: VariableVersion | undefined, call: Call): Promise<boolean>;
}

type VariableName = Pick<Variable, "Namespace" | "Path">;

export function variableSender(
  { variables }: StateView,
  cipher: VariableCipher,
  acl: AclConfig,
  forward: (region: string, token: string) => Pick<RegionServices, "federation">,
): VariableSender {
  // With ACLs off, anyone can write here, so withhold the replication token: it would bypass other regions' ACLs.
  const route = (region: string) => forward(region, acl.enabled ? acl.replicationToken : "").federation;
  return {
    route,
    async send(region, { Namespace, Path }, theirs, call) {
      // Read together, so that the items are those of this version.
      const [Version, stored] = [variables.version(Namespace, Path), variables.get(Namespace, Path)];
      if (Version === undefined || !addsTo(Version, theirs)) return false;
      let sent: Variable | undefined;
      if (replicatesTo(Version, region) && isNewer(Version, theirs)) {
        // If this region was removed from the variable's region list, it has no items to send.
        if (stored === undefined || stored.Regions.length === 0) return false;
        const { Items, RegionsItem } = await cipher.opened(stored);
        sent = { ...Variable.create(), Items, RegionsItem };
      }
      await route(region).takeVariable({ Write: WriteOptions.create(), Version, Variable: sent }, call);
      return true;
    },
  };
}
