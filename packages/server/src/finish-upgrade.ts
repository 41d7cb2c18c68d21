// The leader's part in an upgrade: raises the region's log version to the highest that all readers of the log support:
// servers, workers, and other regions' read replicas.
import { type Clock, type Logger, pause } from "@steppe/model";
import type { Member } from "@steppe/proto";
import { LEFT } from "@steppe/regions";
import { LOG_VERSION, logSupports } from "@steppe/state";
import { logVersionOf, type Membership } from "./membership/membership.ts";
import type { OpenedReplica } from "./replica/open-replica.ts";
import type { SnapshotKeeper } from "./snapshots/snapshots.ts";

const PERIOD_MS = 250;

export interface UpgradeDeps {
  readonly opened: OpenedReplica;
  readonly membership: Pick<Membership, "self" | "all" | "known" | "logVersion" | "greetPeers">;
  readonly snapshots: SnapshotKeeper;
  readonly clock: Clock;
  readonly logger: Logger;
}

export async function finishUpgrade(deps: UpgradeDeps, term: number, signal: AbortSignal): Promise<void> {
  const { opened, membership, snapshots, clock, logger } = deps;
  const { view, proposer } = opened.replica;
  // A leader of an old release may have uploaded a snapshot without root keys and encrypted variables (see
  // `upgrade/incomplete-snapshots.ts`). Replace it, so that servers whose own snapshot lacks that data can start.
  if (view.logVersion === 0 && view.rootKeys.byId.size + view.variables.byKey.size > 0) {
    snapshots.take().catch((err: unknown) => logger.warn({ err }, "cannot replace the log's snapshot"));
  }
  // A new embedded log has no other server or worker to wait for. But the regions that this server joins will keep read
  // replicas of the log, so learn their servers' versions first.
  const isNewAndAlone = opened.settings.kind === "embedded" && term === 1;
  if (isNewAndAlone) await membership.greetPeers();
  let logged = "";
  while (!signal.aborted && view.logVersion < LOG_VERSION) {
    const { version, waitsFor } = commonVersion(deps);
    if (waitsFor !== "" && waitsFor !== logged) {
      const text = "waiting for all servers and workers to be upgraded before raising the log version";
      logger.info({ waitsFor, worker: opened.oldWorkers.running }, text);
      logged = waitsFor;
    }
    const knowsReaders = isNewAndAlone || (opened.oldWorkers.allHeard && !membership.known().mayBeMore);
    if (knowsReaders && logSupports(version, "raiseCommand") && version > view.logVersion) {
      try {
        await proposer.propose({ $case: "RaiseLogVersion", value: { Version: version } }, { signal });
        logger.info({ version }, "raised the log version");
      } catch (err) {
        if (!signal.aborted) logger.warn({ err }, "cannot raise the log version; trying again");
      }
    }
    await pause(clock, PERIOD_MS, signal);
  }
}

/** The highest log version that all readers support. `waitsFor` names the readers that are older than this build. */
function commonVersion({ membership, opened }: UpgradeDeps): { version: number; waitsFor: string } {
  const servers = membership.all().filter((it) => holdsBack(it, membership.self.Region));
  const hasOldWorker = opened.oldWorkers.running !== undefined;
  // The log version of a worker of an older release is not recorded, so any such worker keeps the version as it is.
  const version = hasOldWorker ? 0 : Math.min(membership.logVersion(), ...servers.map(logVersionOf));
  if (servers.length > 0) return { version, waitsFor: servers.map(({ Name }) => Name).join(", ") };
  if (membership.logVersion() < LOG_VERSION)
    return { version, waitsFor: "a server that has not been seen on this region's NATS" };
  return { version, waitsFor: hasOldWorker ? "workers" : "" };
}

/**
 * Whether a server of an older release prevents raising the log version. A failed server of the local region counts,
 * since it may return. A remote region's server would only lose its read replica of the local region, so it counts only
 * while alive.
 */
export function holdsBack(member: Member, region: string): boolean {
  const version = logVersionOf(member);
  if (version >= LOG_VERSION) return false;
  return member.Region === region
    ? member.Status !== LEFT
    : member.Status === "alive" && logSupports(version, "readReplicas");
}
