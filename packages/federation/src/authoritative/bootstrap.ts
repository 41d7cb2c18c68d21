import { denied } from "@steppe/access";
import { type Call, SteppeError } from "@steppe/model";
import { AclListRequest } from "@steppe/proto";
import type { RegionServices } from "@steppe/rpc";
import type { StateView } from "@steppe/state";

export interface BootstrapAttempt {
  /** The requested secret of the bootstrap token. If empty, a secret is generated. */
  readonly secret: string;
  /** The caller neither came from loopback nor showed a certificate, so it must know a secret of the configuration. */
  readonly needsSecret: boolean;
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
 * lost one. It throws `permission-denied` for a caller who has proved nothing.
 */
export async function checkBootstrap(
  acl: StateView["acl"],
  federation: Federation,
  { secret, needsSecret, resetIndex }: BootstrapAttempt,
  call: Call,
): Promise<void> {
  const knowsSecret = secret !== "" && [federation.bootstrapSecret, federation.replicationToken].includes(secret);
  if (needsSecret && !knowsSecret) {
    // Scripts that bootstrap once recognize Nomad's error.
    if (acl.bootstrapIndex !== 0 && resetIndex !== acl.bootstrapIndex) throw alreadyDone(acl.bootstrapIndex);
    throw denied(
      "bootstrap on a server of the authoritative region through 127.0.0.1, or with a client certificate " +
        "(tls.verify_https_client), or with the secret in acl.bootstrap_secret (steppe acl bootstrap FILE)",
    );
  }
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
    if (resetIndex !== index) throw alreadyDone(index);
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

function alreadyDone(resetIndex: number): SteppeError {
  return new SteppeError("invalid", `ACL bootstrap already done (reset index: ${resetIndex})`);
}

/** Whether another region accepts the replication token. In a new federation, the token may not exist yet. */
async function isTrusted({ replicationToken, others }: Federation, call: Call): Promise<boolean> {
  if (replicationToken === "") return false;
  const request = AclListRequest.create({ Query: { AuthToken: replicationToken, AllowStale: true } });
  const responses = await Promise.allSettled(others.map(({ acl }) => acl.ownToken(request, call)));
  return responses.some(({ status }) => status === "fulfilled");
}
