// The leader's access control duties: it replicates the objects that all regions share.

import { pause, RETRY_MS } from "@steppe/concurrency";
import { type Clock, type Logger, MINUTE, type Random } from "@steppe/model";
import { ChangeAcl } from "@steppe/proto";
import { type Propose, settled } from "@steppe/server";
import { planReplication, type ReplicationDeps, replicate } from "./replication.ts";
import { withRevision } from "./revisions.ts";

export interface AclDutyDeps extends ReplicationDeps {
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
  readonly propose: Propose;
}

/** How long the blocking query for changes in the authoritative region waits. */
const WATCH = 5 * MINUTE;
const CALL_TIMEOUT_MS = 5_000;
const REMIND_EVERY_MS = 60_000;
const PAUSED =
  "ACL replication is paused: the authoritative region is missing writes that this region has. Its changes, " +
  "including token revocations, are not applied here; see `steppe acl replication status`";

export async function runAclDuties(deps: AclDutyDeps, signal: AbortSignal): Promise<void> {
  const { config, region } = deps;
  // Replicate even while ACLs are disabled here, so that the first server to enable them already has the rules.
  const replicates = config.authoritativeRegion !== region && (config.enabled || config.replicationToken !== "");
  await Promise.all([
    config.enabled && !replicates && beginHistory(deps, signal),
    replicates && followAuthoritative(deps, signal),
  ]);
}

/**
 * Writes a first revision if the ACL objects were stored by a release that did not number its writes, without waiting
 * for the next ACL write.
 */
async function beginHistory(deps: AclDutyDeps, signal: AbortSignal): Promise<void> {
  const { region, view, clock, random, propose, logger } = deps;
  while ((await pause(clock, RETRY_MS, signal)) && view.acl.revisions.size === 0) {
    if (view.acl.tokens.size === 0) continue;
    const value = withRevision(ChangeAcl.create(), { ID: random.id(), Region: region }, view);
    await propose({ $case: "ChangeAcl", value }, { signal }).catch((error: unknown) => {
      logger.debug({ err: error }, "the first ACL revision was not written; trying again");
    });
  }
}

/**
 * Replicates policies, roles, global tokens, namespaces and node pools from the authoritative region. While that region
 * is unreachable or has lost writes, this region keeps its current objects.
 */
async function followAuthoritative(deps: AclDutyDeps, signal: AbortSignal): Promise<void> {
  const { config, clock, propose, logger } = deps;
  const region = config.authoritativeRegion;
  let index = 0;
  let isLogged = false;
  let remindAtMs = 0;
  while (!signal.aborted) {
    const wait = { MinQueryIndex: index, MaxQueryTime: WATCH };
    // After a failed round, the next query must not block: a rebuilt region's indexes start again from the beginning.
    index = 0;
    try {
      const plan = await planReplication(deps, { signal, timeoutMs: CALL_TIMEOUT_MS }, wait);
      if (plan.losesWrites) {
        if (clock.monotonicMs() >= remindAtMs) {
          logger.error({ region }, PAUSED);
          remindAtMs = clock.monotonicMs() + REMIND_EVERY_MS;
        }
        await pause(clock, RETRY_MS, signal);
        continue;
      }
      const inUse = await replicate(plan, async (kind) => settled(await propose(kind, { signal }), ""));
      for (const reason of inUse)
        logger.info({ reason }, "an object deleted in the authoritative region is kept here while it is in use");
      index = plan.index;
      isLogged = false;
    } catch (error) {
      if (signal.aborted) return;
      logger[isLogged ? "debug" : "warn"](
        { err: error, region },
        "replication from the authoritative region failed; trying again",
      );
      isLogged = true;
      await pause(clock, RETRY_MS, signal);
    }
  }
}
