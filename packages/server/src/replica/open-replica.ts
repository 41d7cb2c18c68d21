import {
  type Applier,
  createApplier,
  createFreshness,
  createProposer,
  type LogGapError,
  type OtherServers,
  type RegionBus,
  type ReplicatedLog,
} from "@steppe/log";
import { type Clock, type Logger, MILLISECOND, type Random } from "@steppe/model";
import { type apply, type Changes, decodeSnapshot, LOG_VERSION, logSupports, State } from "@steppe/state";
import { Watches } from "@steppe/watch";
import { type Meter, NO_METER } from "../metrics/figures.ts";
import { meteredApply, meteredProposer, meterPlans } from "../metrics/metered.ts";
import type { ServerSettings } from "../settings.ts";
import {
  acceptsIncomplete,
  IncompleteSnapshotError,
  loadCompleteSnapshot,
  missingFromVariables,
} from "../upgrade/incomplete-snapshots.ts";
import { OldWorkers } from "../upgrade/old-workers.ts";
import type { LocalDisk, OpenRegion, RegionConnection, RegionDeps } from "./open-region.ts";
import { serverFolder } from "./operator-files.ts";
import { logReplayProgress } from "./replay-progress.ts";
import type { Replica } from "./replica.ts";

export interface ReplicaDeps {
  readonly config: ServerSettings;
  readonly openRegion: OpenRegion;
  /** How entries change the state: `apply` of `packages/state`. */
  readonly apply: typeof apply;
  readonly meter?: Meter;
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
  /** Ends the wait for a log that can be followed. */
  readonly signal?: AbortSignal;
  readonly others?: OtherServers;
  readonly logPeers?: RegionDeps["logPeers"];
  /** The newest version of the log's entries that all servers of the region read; default: this one's. */
  readonly logVersion?: () => number;
  readonly lost?: LogGapError | undefined;
  /** The replica cannot go on: serving from it would be wrong. */
  onFatal(error: Error): void;
}

export interface OpenedReplica {
  readonly replica: Replica;
  readonly bus: RegionBus;
  readonly oldWorkers: OldWorkers;
  /** Where a server keeps its own. */
  readonly local: LocalDisk | undefined;
  readonly replace: RegionConnection["replace"];
  readonly logPosition: RegionConnection["logPosition"];
  /** Whether entries that the journal had at the start are still to be applied. */
  isReplaying(): boolean;
  readonly settings: {
    /** "jetstream" or "embedded". */
    readonly kind: string;
    /** Bytes of one log record. */
    readonly payloadMax: number;
  };
}

/** Opens the region's log, loads its newest snapshot and goes on from there. */
export async function openReplica(deps: ReplicaDeps): Promise<OpenedReplica> {
  const { clock, random, logger, meter = NO_METER } = deps;
  const applied = meteredApply(deps.apply, meter, clock);
  const { log, bus, kind, local, replace, watchReports, logPosition, closeTransport } = await deps.openRegion(deps);
  const disconnect = async () => {
    await bus.close();
    await log.close();
    await closeTransport();
  };
  const isAccepted = async () =>
    local !== undefined && (await acceptsIncomplete(local.files, serverFolder(deps.config.dataDir)));
  const state = await (local?.store?.loadSnapshot() ?? loadState(log, isAccepted, logger)).catch(async (error) => {
    await disconnect();
    throw error;
  });
  const applier = createApplier({
    log,
    machine: {
      get index() {
        return state.index;
      },
      apply: (index, entry) => applied(state, index, entry),
    },
    clock,
    logger,
  });
  const watches = new Watches(clock);
  meterPlans(applier, meter);
  applier.onFatal((error) => deps.onFatal(error));
  watchReports?.((error) => deps.onFatal(error));
  const given = createProposer({
    log,
    applier,
    clock: stampClock(clock, replicaTime(state, applier, clock)),
    random,
    logger,
    maySplit: () => logSupports(deps.logVersion?.() ?? LOG_VERSION, "chunks"),
  });
  const proposer = meteredProposer(given, meter, clock);
  // Behind the proposer: who wrote is answered before who waits.
  applier.onDurable(({ changes }) => watches.publish(changes));
  const freshness = createFreshness(log, proposer);
  const journalEnd = local?.store?.journal.last ?? 0;
  logReplayProgress(applier, journalEnd, deps);
  applier.start();
  const close = async () => {
    await proposer.close();
    await applier.close();
    await disconnect();
  };
  return {
    replica: { log, state, view: state, applier, proposer, freshness, watches, close },
    bus,
    local,
    oldWorkers: new OldWorkers(bus, clock),
    replace: replace && (async (restored) => replace(await complete(restored, isAccepted))),
    logPosition,
    isReplaying: () => state.index < journalEnd,
    settings: { kind, payloadMax: log.payloadMax },
  };
}

/** For the state in an operator's snapshot. */
async function complete(state: State, isAccepted: () => Promise<boolean>): Promise<State> {
  if (state.logVersion > 0) return state;
  const missing = missingFromVariables(state.variables.byKey.values(), state.rootKeys.byId.size);
  if (missing === undefined || (await isAccepted())) return state;
  throw new IncompleteSnapshotError(state.index, missing);
}

export async function loadState(
  log: ReplicatedLog,
  isAccepted: () => Promise<boolean>,
  logger: Logger,
): Promise<State> {
  const snapshot = await loadCompleteSnapshot(log, isAccepted, logger);
  if (snapshot === undefined) return new State();
  const state = decodeSnapshot(snapshot.data);
  if (state.index !== snapshot.index) {
    throw new Error(`the snapshot stored for index ${snapshot.index} holds the state at index ${state.index}`);
  }
  logger.info({ index: state.index, bytes: snapshot.data.length }, "loaded snapshot");
  return state;
}

/** Log time as this replica can tell it now: that of the last entry, and the time since it was applied here. */
function replicaTime(state: State, applier: Applier<Changes>, clock: Clock): () => number {
  let appliedMs = clock.monotonicMs();
  applier.onApplied(() => {
    appliedMs = clock.monotonicMs();
  });
  return () => state.time + (clock.monotonicMs() - appliedMs) * MILLISECOND;
}

/**
 * The clock that entries are stamped by. Log time never goes back, so one server whose clock ran
 * ahead would stop it for all others until theirs caught up, and no lease could run out meanwhile;
 * it has to go on from where it is.
 */
function stampClock(clock: Clock, logTimeNs: () => number): Clock {
  return {
    monotonicMs: () => clock.monotonicMs(),
    after: (ms, signal) => clock.after(ms, signal),
    ...(clock.afterTurn && { afterTurn: clock.afterTurn }),
    wallNs: () => Math.max(clock.wallNs(), logTimeNs()),
  };
}
