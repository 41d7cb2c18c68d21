// The leader's part in an upgrade: it raises the region's log version once nothing that runs would stop at that.
import { type Clock, type Logger, pause } from "@steppe/model";
import type { Member } from "@steppe/proto";
import { LEFT } from "@steppe/regions";
import { LOG_VERSION } from "@steppe/state";
import type { Membership } from "./membership/membership.ts";
import type { OpenedReplica } from "./replica/open-replica.ts";
import type { SnapshotKeeper } from "./snapshots/snapshots.ts";

const PERIOD_MS = 250;
/** Servers keep copies of other regions from this log version on. */
const COPIES_VERSION = 4;

export interface UpgradeNeeds {
  readonly opened: OpenedReplica;
  readonly membership: Pick<Membership, "self" | "all" | "known" | "logVersion">;
  readonly snapshots: SnapshotKeeper;
  readonly clock: Clock;
  readonly logger: Logger;
}

export async function finishUpgrade(needs: UpgradeNeeds, term: number, signal: AbortSignal): Promise<void> {
  const { opened, membership, snapshots, clock, logger } = needs;
  const { view, proposer } = opened.replica;
  // An earlier leader may have uploaded an incomplete one, and servers that hold such a one need this one to start.
  if (view.logVersion === 0 && view.rootKeys.byId.size + view.variables.byKey.size > 0) {
    snapshots.take().catch((err: unknown) => logger.warn({ err }, "cannot replace the log's snapshot"));
  }
  const isNewAndAlone = opened.settings.kind === "embedded" && term === 1;
  let logged = "";
  while (!signal.aborted && view.logVersion < LOG_VERSION) {
    const waitsFor = notUpgraded(needs);
    if (waitsFor !== undefined) {
      const worker = opened.oldWorkers.running;
      if (waitsFor !== logged)
        logger.info(
          { waitsFor, worker },
          "waiting for all servers and workers to be upgraded before raising the log version",
        );
      logged = waitsFor;
    } else if (isNewAndAlone || (opened.oldWorkers.allHeard && !membership.known().mayBeMore)) {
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

function notUpgraded({ membership, opened }: UpgradeNeeds): string | undefined {
  const servers = membership.all().filter((it) => holdsBack(it, membership.self.Region));
  if (servers.length > 0) return servers.map(({ Name }) => Name).join(", ");
  if (membership.logVersion() < LOG_VERSION) return "a server that has not been seen on this region's NATS";
  return opened.oldWorkers.running === undefined ? undefined : "workers";
}

/** A failed server of this region may come back. One of another region only loses its copy, so it counts while alive. */
export function holdsBack({ Region, Status, Tags }: Member, region: string): boolean {
  const version = Number(Tags.log_version ?? 1);
  if (version >= LOG_VERSION) return false;
  return Region === region ? Status !== LEFT : Status === "alive" && version >= COPIES_VERSION;
}
