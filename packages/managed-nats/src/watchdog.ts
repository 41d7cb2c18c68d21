// Inspects a server's NATS node once a second, and carries out the repairs that `decide.ts` chooses.
import { randomBytes } from "node:crypto";
import { pause } from "@steppe/concurrency";
import { nodeSuffix, type SyncTimer } from "@steppe/log";
import {
  inspectNode,
  isUnrouted,
  metadataGroup,
  type NatsConnection,
  type NodeState,
  type StreamGroup,
  stepDownFromStreams,
  streamGroups,
} from "@steppe/log/nats";
import { hasJournal, isRebuildAsked, readLogStatus, takeRebuildRequest, writeLogStatus } from "@steppe/log-repair";
import {
  decideRepair,
  faultOf,
  hasStopped,
  holeIn,
  type Lag,
  lagOf,
  missingReplica,
  type NodeReport,
  type Repair,
  supersededStreams,
  withoutStreams,
} from "@steppe/log-repair/nats-node";
import { type Clock, type Logger, majorityOf } from "@steppe/model";
import { createFiles } from "@steppe/runtime";
import { keepsJournal, type ServerSettings } from "@steppe/server";
import type { NodeStore } from "./store.ts";
import type { Supervisor } from "./supervisor.ts";

const ROUND_MS = 1000;
/**
 * A lagging node is stalled after this long without progress: two NATS election rounds of up to 9 s each. The limit
 * doubles with each reset of the node's store that does not help.
 */
const STALL_MS = 20_000;
const ELECTION_MS = 10_000;
/** How long a node announces that it needs a reset before it empties its store: the time of three announcements. */
const ANNOUNCED_MS = 3000;
/** A node missing from the metadata group for this long was removed: the leader adds a new node within a heartbeat. */
const JOIN_MS = 10_000;
const SCRUB_EVERY_MS = 10_000;
/** Scrubbing takes at most this fraction of the time, so a larger store is scrubbed less often. */
const SCRUB_SHARE = 0.005;

export interface WatchdogDeps {
  readonly config: ServerSettings;
  readonly expected: number;
  readonly store: NodeStore;
  readonly supervisor: Supervisor;
  readonly system: NatsConnection;
  /** A connection to the NATS account that holds the region's streams. */
  readonly connection: NatsConnection;
  readonly syncs: SyncTimer;
  readonly clock: Clock;
  readonly logger: Logger;
  /** The other connected nodes, by name. */
  others(): ReadonlyMap<string, NodeReport | undefined>;
  /** Whether this server is in contact with the region's log. */
  isServing(): boolean;
}

/** Measures how long a condition has held continuously with the same key. */
class Stopwatch {
  #key: string | undefined;
  #sinceMs = 0;

  /** Returns the elapsed milliseconds. Pass an undefined `key` while the condition is false. */
  read(key: string | undefined, nowMs: number): number {
    if (key === undefined || key !== this.#key) this.#sinceMs = nowMs;
    this.#key = key;
    return nowMs - this.#sinceMs;
  }
}

type Timer = "stalled" | "silent" | "excluded" | "announced";

export class Watchdog {
  readonly #deps: WatchdogDeps;
  readonly #timers: Record<Timer, Stopwatch> = {
    stalled: new Stopwatch(),
    silent: new Stopwatch(),
    excluded: new Stopwatch(),
    announced: new Stopwatch(),
  };
  #report: NodeReport;
  #fault: string | undefined;
  /** The streams that the diagnosis ignores, as of the last inspection at which the log had a leader. */
  #superseded: readonly string[] = [];
  /** The repairs attempted since the node was last healthy. */
  #tried: { readonly restarts: number; readonly resets: number } = { restarts: 0, resets: 0 };

  constructor(deps: WatchdogDeps) {
    this.#deps = deps;
    const { generation } = deps.store.identity;
    this.#report = { generation, isHealthy: false, needsReset: false, hasRoom: false, hasJournal: false, streams: {} };
  }

  get report(): NodeReport {
    return this.#report;
  }

  /**
   * The local fault found by the last inspection. An election is not a fault, or all servers would fail their health
   * checks at once.
   */
  get fault(): string | undefined {
    return this.#deps.supervisor.isReady ? this.#fault : (this.#fault ?? "nats-server is not running");
  }

  /** Why this node cannot be relied on for a quorum right now. */
  async problem(): Promise<string | undefined> {
    const { config, store, system } = this.#deps;
    if (this.fault !== undefined) return this.fault;
    const others = this.#deps.others();
    const inspected = await inspectNode(system, config.region).catch(() => undefined);
    if (inspected === undefined) return "nats-server does not answer";
    const node = withoutStreams(inspected, this.#superseded);
    const problem = faultOf(node, await store.hasRoom(), store.damage) ?? lagOf(node, others)?.text;
    // Record on disk which nodes hold the log now, not at the next inspection: once the region reports healthy, a
    // machine may be removed, and a rebuild of the log without that machine relies on the record.
    if (problem === undefined) await this.#noteReplica(node, true);
    return problem;
  }

  async run(signal: AbortSignal): Promise<void> {
    await Promise.all([this.#watch(signal), this.#scrub(signal)]);
  }

  async #watch(signal: AbortSignal): Promise<void> {
    const { clock, logger, supervisor } = this.#deps;
    do {
      try {
        const repair = supervisor.isReady ? await this.#inspect() : undefined;
        if (repair !== undefined && !signal.aborted) await this.#carryOut(repair);
      } catch (err) {
        if (!signal.aborted) logger.debug({ err }, "cannot inspect or repair the NATS node now");
      }
    } while (await pause(clock, ROUND_MS, signal));
  }

  async #scrub(signal: AbortSignal): Promise<void> {
    const { store, clock, logger } = this.#deps;
    let tookMs = 0;
    while (await pause(clock, Math.max(SCRUB_EVERY_MS, tookMs / SCRUB_SHARE), signal)) {
      const startedMs = clock.monotonicMs();
      await store.scrub().catch((err: unknown) => logger.warn({ err }, "cannot verify the NATS store"));
      tookMs = clock.monotonicMs() - startedMs;
    }
  }

  async #inspect(): Promise<Repair> {
    const { config, expected, store, supervisor, system, connection, syncs, clock, logger } = this.#deps;
    // Read the other nodes' reports before inspecting this node, so that newer writes do not make it seem to lag.
    const others = this.#deps.others();
    const [inspected, metadata, streams, hasRoom] = await Promise.all([
      inspectNode(system, config.region, syncs.ms),
      metadataGroup(system).catch(() => undefined),
      streamGroups(connection, config.region).catch(() => undefined),
      store.hasRoom(),
    ]);
    const groups: StreamGroup[] | undefined = metadata && streams && [metadata, ...streams];
    const name = supervisor.nodeName;
    const lasted = (timer: Timer, key: string | false) =>
      this.#timers[timer].read(key === false ? undefined : key, clock.monotonicMs());

    if (streams !== undefined) this.#superseded = supersededStreams(inspected, streams);
    const node = withoutStreams(inspected, this.#superseded);
    const lag =
      lagOf(node, others) ?? missingReplica(node, name, streams) ?? (await this.#obstacleToWrites(node, groups));
    const able = [...others].filter(([, report]) => report?.hasRoom !== false).map(([other]) => other);
    // Lag counts as a stall, which leads to a restart, only if this node could work. It cannot if no majority of NATS
    // nodes is connected and has disk space. Nor does lag count while the log works without a metadata leader, because
    // a restart would then stop the log.
    const couldWork =
      metadata !== undefined || (able.length + 1 >= majorityOf(node.clusterSize) && !this.#deps.isServing());
    const progress = `${lag?.last} ${able.sort()}`;
    const stalledMs = lasted("stalled", lag !== undefined && couldWork && hasRoom && progress);
    const isStalled = stalledMs >= STALL_MS * 2 ** this.#tried.resets;
    const damage = store.damage ?? holeIn(node);
    const needsReset = damage !== undefined || (isStalled && this.#tried.restarts > 0);
    const isExcluded = metadata !== undefined && !metadata.members.some((it) => it.name === name);
    const excludedMs = lasted("excluded", isExcluded && name);

    const fault = faultOf(node, hasRoom, store.damage) ?? (isStalled ? `NATS is stalled: ${lag?.text}` : undefined);
    if (fault !== undefined && fault !== this.#fault) logger.error({ fault }, "this server's NATS node is unhealthy");
    this.#fault = fault;
    const isHealthy = fault === undefined && lag === undefined && !isExcluded;
    if (isHealthy) this.#tried = { restarts: 0, resets: 0 };
    if ((isHealthy && streams?.length !== 0) || !hasRoom) await store.dropPrevious();
    const isSpare = isHealthy && streams?.[0]?.members.every((it) => it.name !== name);
    if (hasRoom) await (isSpare ? store.replica.forget() : this.#noteReplica(node, isHealthy));
    this.#report = {
      generation: store.identity.generation,
      isHealthy,
      needsReset,
      hasRoom,
      hasJournal: keepsJournal(config.server) && (await hasJournal(createFiles(), config.dataDir)),
      streams: Object.fromEntries(inspected.streams.map((it) => [it.name, it.last])),
      replica: store.replica.known,
    };
    // After a reset of the cluster, the time for an election starts only when every node has followed the reset.
    const isResetting = [...others.values()].some((it) => it !== undefined && it.generation < this.#report.generation);
    const isSilent = lasted("silent", groups === undefined && !isResetting && name) >= ELECTION_MS;
    return decideRepair({
      name,
      own: this.#report,
      others,
      groups,
      expected,
      clusterSize: node.clusterSize,
      needsRestart: hasStopped(node) || (isStalled && this.#tried.restarts === 0),
      restarts: this.#tried.restarts,
      isResetAnnounced: lasted("announced", needsReset && name) >= ANNOUNCED_MS,
      isRemoved: isExcluded && (!node.isEnabled || excludedMs >= JOIN_MS),
      isRebuildAsked: isSilent && (await isRebuildAsked(createFiles(), config.dataDir)),
    });
  }

  async #noteReplica(node: NodeState, isHealthy: boolean): Promise<void> {
    const { store, supervisor, logger } = this.#deps;
    // While nats-server restarts, `node` describes the old process. It must not overwrite the last sequence of the log
    // replica, which the restart reads from the store's files and records.
    if (!supervisor.isReady) return;
    await store.replica
      .note(node, store.identity.generation, isHealthy)
      .catch((err: unknown) => logger.warn({ err }, "cannot record this node's replica of the log"));
  }

  async #obstacleToWrites(node: NodeState, groups: readonly StreamGroup[] | undefined): Promise<Lag | undefined> {
    // A leader with a slow disk answers too late as well. That is no stall, as long as this node receives its records.
    const last = node.streams.reduce((sum, it) => sum + it.last, 0);
    if (groups === undefined) return { text: "the log has no leader", last };
    const subject = groups[1]?.subject;
    const isCutOff = subject !== undefined && (await isUnrouted(this.#deps.connection, subject));
    return isCutOff ? { text: "writes have no route to the log's leader", last: 0 } : undefined;
  }

  async #carryOut(repair: Repair): Promise<void> {
    const { config, store, connection, clock, logger } = this.#deps;
    const why = this.#fault;
    switch (repair.kind) {
      case "none":
        return;
      case "step-down":
        return void (await stepDownFromStreams(connection, config.region));
      case "restart":
        logger.warn({ why }, "restarting nats-server");
        return await this.#restart();
      case "reset-node":
        logger.warn({ why }, "resetting this server's NATS node; it will copy the log from the others");
        return await this.#restart(() => store.reset());
      case "rejoin":
        logger.warn({}, "this server was removed from the NATS cluster; joining it again with an empty store");
        return await this.#restart(() => store.reset({ suffix: nodeSuffix(randomBytes(4)) }));
      case "follow-reset":
        logger.warn({ generation: repair.generation }, "the region's NATS cluster was reset; resetting this node too");
        return await this.#restart(() => store.reset({ generation: repair.generation }));
      case "reset-cluster": {
        const status = "resetting the region's NATS cluster, in order to rebuild the log from the journals";
        logger.warn({ why }, status);
        // Drop any operator's request to rebuild the log from this server's journal: the automatic rebuild picks the
        // most advanced journal, on whichever server.
        if (repair.isLossless) await takeRebuildRequest(createFiles(), config.dataDir);
        // `operator log rebuild` reads this status file. A server that is not following a log, but waiting for a usable
        // one, updates the file itself.
        if ((await readLogStatus(createFiles(), config.dataDir).catch(() => undefined))?.status === "following") {
          await writeLogStatus(createFiles(), config.dataDir, { status, time: clock.wallNs() });
        }
        return await this.#restart(() => store.reset({ generation: store.identity.generation + 1 }));
      }
    }
  }

  async #restart(reset?: () => Promise<void>): Promise<void> {
    const { restarts, resets } = this.#tried;
    this.#tried = reset ? { restarts: 0, resets: resets + 1 } : { restarts: restarts + 1, resets };
    this.#report = { ...this.#report, isHealthy: false };
    for (const timer of Object.values(this.#timers)) timer.read(undefined, 0);
    await this.#deps.supervisor.restart(reset);
  }
}
