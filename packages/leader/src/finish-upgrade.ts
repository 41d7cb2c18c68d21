// The leader's part in an upgrade: raises the region's log version once all readers of the log support it: servers,
// workers, and other regions' read replicas.

import { pause } from "@steppe/concurrency";
import type { Clock, Logger } from "@steppe/model";
import { OLDEST_PEER } from "@steppe/model/version";
import type { Member } from "@steppe/proto";
import { ALIVE, LEFT } from "@steppe/rpc";
import { logVersionOf, type Membership, type OpenedReplica } from "@steppe/server";
import { LOG_VERSION } from "@steppe/state";

const PERIOD_MS = 250;

export interface UpgradeDeps {
  readonly opened: OpenedReplica;
  readonly membership: Pick<Membership, "self" | "all" | "known">;
  readonly clock: Clock;
  readonly logger: Logger;
}

export async function finishUpgrade(deps: UpgradeDeps, signal: AbortSignal): Promise<void> {
  const { opened, membership, clock, logger } = deps;
  const { view, proposer } = opened.replica;
  let logged = "";
  while (!signal.aborted && view.logVersion < LOG_VERSION) {
    const waitsFor = olderReaders(deps);
    if (waitsFor !== "" && waitsFor !== logged) {
      const text = "waiting for all servers and workers to be upgraded before raising the log version";
      logger.info({ waitsFor, worker: opened.oldWorkers.running }, text);
      logged = waitsFor;
    }
    if (waitsFor === "" && opened.oldWorkers.allHeard && !membership.known().mayBeMore) {
      try {
        await proposer.propose({ $case: "RaiseLogVersion", value: { Version: LOG_VERSION } }, { signal });
        logger.info({ version: LOG_VERSION }, "raised the log version");
      } catch (err) {
        if (!signal.aborted) logger.warn({ err }, "cannot raise the log version; trying again");
      }
    }
    await pause(clock, PERIOD_MS, signal);
  }
}

/** Names the readers of the log that run the previous release; empty if there are none. */
function olderReaders({ membership, opened }: UpgradeDeps): string {
  const servers = membership.all().filter((it) => holdsBack(it, membership.self.Region));
  return servers.map(({ Name }) => Name).join(", ") || (opened.oldWorkers.running === undefined ? "" : "workers");
}

/**
 * Whether a server of the previous release prevents raising the log version. A failed server of the local region counts,
 * since it may return. A remote region's server would only lose its read replica of the local region, so it counts only
 * while alive. An even older server cannot read the log anyway.
 */
export function holdsBack(member: Member, region: string): boolean {
  const version = logVersionOf(member);
  if (version >= LOG_VERSION || version < OLDEST_PEER.logVersion) return false;
  return member.Region === region ? member.Status !== LEFT : member.Status === ALIVE;
}
