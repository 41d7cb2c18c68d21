import { type Call, SteppeError } from "@steppe/model";
import { AclListRequest } from "@steppe/proto";
import type { RegionServices } from "@steppe/regions";
import type { StateView } from "@steppe/state";

export interface BootstrapAttempt {
  /** The requested secret of the bootstrap token. If empty, a secret is generated. */
  readonly secret: string;
  /** The index in the operator's bootstrap reset file; 0 if there is no such file. */
  readonly resetIndex: number;
}

export interface Federation {
  readonly replicationToken: string;
  readonly bootstrapSecret?: string | undefined;
  /** The other regions that have a live server. */
  readonly others: readonly Pick<RegionServices, "acl">[];
}

/**
 * ACL bootstrap needs no token, and `apply` rejects it only if this region was bootstrapped before. This check throws
 * `invalid` if another region was bootstrapped, as when this region was made the authoritative region, or replaces a
 * lost one.
 */
export async function checkFirstBootstrap(
  acl: StateView["acl"],
  federation: Federation,
  { secret, resetIndex }: BootstrapAttempt,
  call: Call,
): Promise<void> {
  if (acl.bootstrapIndex !== 0) return;
  if (federation.bootstrapSecret && secret !== federation.bootstrapSecret) {
    throw new SteppeError(
      "invalid",
      "this server has an acl.bootstrap_secret: bootstrap with that secret (steppe acl bootstrap FILE)",
    );
  }
  const replicated = [...acl.tokens.values(), ...acl.policies.values()];
  if (replicated.length > 0 || acl.revisions.size > 0) {
    const index = replicated.reduce(
      (first, { CreateIndex }) => Math.min(first, CreateIndex),
      replicated[0]?.CreateIndex ?? 1,
    );
    if (resetIndex !== index) throw new SteppeError("invalid", `ACL bootstrap already done (reset index: ${index})`);
  } else if (secret !== federation.replicationToken && (await isTrusted(federation, call))) {
    // This region's servers call other regions with the replication token. A caller who bootstrapped without knowing
    // that token would control this region, and so gain the token's permissions in the other regions.
    throw new SteppeError(
      "invalid",
      "this server has an acl.replication_token, which other regions accept: bootstrap with that secret " +
        "(steppe acl bootstrap FILE), or remove it from the configuration first",
    );
  }
}

/** Whether another region accepts the replication token. In a new federation, the token may not exist yet. */
async function isTrusted({ replicationToken, others }: Federation, call: Call): Promise<boolean> {
  if (replicationToken === "") return false;
  const request = AclListRequest.create({ Query: { AuthToken: replicationToken, AllowStale: true } });
  const responses = await Promise.allSettled(others.map(({ acl }) => acl.ownToken(request, call)));
  return responses.some(({ status }) => status === "fulfilled");
}
