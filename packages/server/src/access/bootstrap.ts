import { SteppeError } from "@steppe/model";
import type { StateView } from "@steppe/state";
import { VALID_ID } from "./complete.ts";

export interface BootstrapAttempt {
  /** Empty: one is to be generated. */
  readonly secret: string;
  /** From the operator's file; 0 without one. */
  readonly resetIndex: number;
}

/**
 * Anybody may bootstrap, and `apply` only refuses where this region itself did so before. Throws `invalid` where another
 * region did: this one was promoted, or replaces one that was lost.
 */
export function checkFirstBootstrap(
  acl: StateView["acl"],
  replicationToken: string,
  { secret, resetIndex }: BootstrapAttempt,
): void {
  if (acl.bootstrapIndex !== 0) return;
  const copied = [...acl.tokens.values(), ...acl.policies.values()];
  if (copied.length > 0 || acl.revisions.size > 0) {
    const index = copied.reduce((first, { CreateIndex }) => Math.min(first, CreateIndex), copied[0]?.CreateIndex ?? 1);
    if (resetIndex !== index) throw new SteppeError("invalid", `ACL bootstrap already done (reset index: ${index})`);
  } else if (VALID_ID.test(replicationToken) && secret !== replicationToken) {
    // Servers show that token to other regions on behalf of whoever manages this one.
    throw new SteppeError(
      "invalid",
      "this server has an acl.replication_token, which other regions may trust: bootstrap with that secret " +
        "(steppe acl bootstrap FILE), or remove it from the configuration first",
    );
  }
}
