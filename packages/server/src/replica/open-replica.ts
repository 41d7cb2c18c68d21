import {
  createApplier,
  createFreshness,
  createProposer,
  type LogGapError,
  type RegionBus,
  type ReplicatedLog,
  serverFolder,
} from "@steppe/log";
import type { OtherServers } from "@steppe/log-repair";
import type { Clock, Logger, Random } from "@steppe/model";
import { type apply, State } from "@steppe/state";
import { decodeSnapshotChunks } from "../compaction/snapshot-state.ts";
import { type Meter, NO_METER } from "../metrics/figures.ts";
import { meteredApply, meteredProposer, meterPlans } from "../metrics/metered.ts";
import type { ServerSettings } from "../settings.ts";
import { acceptsIncomplete, readCompleteSnapshot, requireComplete } from "../upgrade/incomplete-snapshots.ts";
import { OldWorkers } from "../upgrade/old-workers.ts";
import { Watches } from "../watch/watches.ts";
import type { HeapGuard } from "./heap-guard.ts";
import type { LocalDisk, OpenRegion, RegionConnection, RegionDeps } from "./open-region.ts";
import { RegionClock } from "./region-clock.ts";
import { logReplayProgress } from "./replay-progress.ts";
import type { Replica } from "./replica.ts";

export interface ReplicaDeps {
  readonly config: ServerSettings;
  readonly openRegion: OpenRegion;
  /** The state machine: `apply` from `packages/state`. */
  readonly apply: typeof apply;
  readonly meter?: Meter;
  /** Of a read replica, which is refused if its snapshot does not fit. */
  readonly heap?: HeapGuard | undefined;
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
  /** Aborts the wait for a usable log. */
  readonly signal?: AbortSignal;
  readonly others?: OtherServers;
  readonly logPeers?: RegionDeps["logPeers"];
  readonly lost?: LogGapError | undefined;
  readonly onConnected?: RegionDeps["onConnected"];
  /** Called when the replica cannot continue, and must no longer serve requests. */
  onFatal(error: Error): void;
}

export interface OpenedReplica {
  readonly replica: Replica;
  readonly bus: RegionBus;
  readonly oldWorkers: OldWorkers;
  /** The server's local storage; undefined in a process that stores nothing. */
  readonly local: LocalDisk | undefined;
  readonly replace: RegionConnection["replace"];
  readonly logPosition: RegionConnection["logPosition"];
  /** The index of the snapshot that the replica started from; 0 if there was none. */
  readonly loadedIndex: number;
  /** Whether some entries that were in the journal at startup have not been applied yet. */
  isReplaying(): boolean;
  readonly settings: {
    /** "jetstream" or "embedded". */
    readonly kind: string;
    /** The maximum size of one log record, in bytes. */
    readonly payloadMax: number;
  };
}

/** Opens the region's log, loads the newest snapshot, and starts applying the entries after it. */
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
  const load = async () => {
    // With a journal, opening the region has done that.
    if (deps.config.nats !== undefined && local?.store === undefined) await deps.onConnected?.(bus);
    return await (local?.store?.loadSnapshot() ?? loadState(log, isAccepted, logger, deps.heap));
  };
  const state = await load().catch(async (error) => {
    await disconnect();
    throw error;
  });
  const regionClock = new RegionClock(clock, state);
  const applier = createApplier({
    log,
    machine: {
      get index() {
        return state.index;
      },
      apply(index, entry) {
        const result = applied(state, index, entry);
        regionClock.follow(state);
        return result;
      },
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
    clock,
    stamp: () => ({ timeNs: regionClock.stampNs(), era: regionClock.era }),
    random,
    logger,
  });
  const proposer = meteredProposer(given, meter, clock);
  // Registered after the proposer's listener, so that writers get their responses before blocking queries wake.
  applier.onDurable(({ changes }) => watches.publish(changes));
  const freshness = createFreshness(log, proposer);
  const journalEnd = local?.store?.journal.last ?? 0;
  logReplayProgress(applier, journalEnd, deps);
  const loadedIndex = state.index;
  applier.start();
  const close = async () => {
    await proposer.close();
    await applier.close();
    await disconnect();
  };
  return {
    replica: { log, state, view: state, clock: regionClock, applier, proposer, freshness, watches, close },
    bus,
    local,
    oldWorkers: new OldWorkers(bus, clock),
    replace: replace && (async (restored) => replace(await requireComplete(restored, isAccepted))),
    logPosition,
    loadedIndex,
    isReplaying: () => state.index < journalEnd,
    settings: { kind, payloadMax: log.payloadMax },
  };
}

export async function loadState(
  log: ReplicatedLog,
  isAccepted: () => Promise<boolean>,
  logger: Logger,
  heap?: HeapGuard,
): Promise<State> {
  const state = await readCompleteSnapshot(log, isAccepted, logger, ({ chunks }) =>
    decodeSnapshotChunks(heap?.checked("replica", chunks) ?? chunks),
  );
  if (state === undefined) return new State();
  logger.info({ index: state.index }, "loaded snapshot");
  return state;
}
