/**
 * Finds out whether this server's disks are slow, and whether another server's are faster. Every server runs this loop.
 *
 * 1. A disk is slow once its syncs have taken `SLOW_MS` for three seconds, and until they have been faster for as long.
 * 2. While any server's syncs take long, all tell each other their longest sync time. Otherwise they say nothing.
 * 3. A server with a slow disk leaves the leadership of the log and the lease to its successors: the servers that are
 *    not slow, and sync `FASTER` times as fast. So neither returns to it, and neither moves if all disks are slow.
 * 4. A successor must have synced each of its disks since this server's disk became slow. A follower syncs only after
 *    the leader, so until then a slow follower looks fast, and an election among slow NATS nodes may never end.
 */

import { pause } from "@steppe/concurrency";
import { type DiskName, type RegionBus, SYNC_TICK_MS, type SyncTimer } from "@steppe/log";
import type { Clock, Logger } from "@steppe/model";
import { DiskReport } from "@steppe/proto";
import type { LogPeers } from "../replica/log-peers.ts";

/** Ten times the sync of a rotating disk. A write waits for three syncs in a row. */
const SLOW_MS = 100;
const FASTER = SLOW_MS / SYNC_TICK_MS;
/** A sync that takes longer outlasts the timeout of a write. */
const STUCK_MS = 10_000;
const ROUND_MS = 250;
const CONFIRMING_ROUNDS = 12;
const SUBJECT = "disks";
/** How long another server's report counts. */
const HEARD_MS = 2000;

export interface SlowDisksDeps {
  readonly name: string;
  readonly timers: readonly SyncTimer[];
  readonly bus: RegionBus;
  readonly logPeers?: Pick<LogPeers, "transferLeadership"> | undefined;
  readonly clock: Clock;
  readonly logger: Logger;
  /** The names of the region's other running servers. */
  others(): readonly string[];
}

export interface DiskStatus {
  readonly disk: DiskName;
  readonly path: string;
  readonly isSlow: boolean;
  /** The latest sync's time. While the disk is slow, that of the latest slow sync, or the wait for the first to end. */
  readonly syncMs: number;
}

interface Disk extends DiskStatus {
  readonly timer: SyncTimer;
  /** Rises in each round with a slow sync, and falls in each other round (rule 1). */
  readonly rounds: number;
  /** The time of the latest slow sync that has ended, since `rounds` was last 0. */
  readonly endedMs: number | undefined;
}

/** Another server's latest report. The times are on this server's clock. */
interface Heard {
  readonly syncMs: number;
  readonly syncedSinceMs: number;
  readonly untilMs: number;
}

const TITLES: Record<DiskName, string> = { journal: "journal", nats: "NATS store", embedded: "embedded log" };

function describe({ disk, path, syncMs, endedMs }: Disk): string {
  const seen = endedMs === undefined ? "it has blocked writes for" : "a sync takes";
  return `the disk of the ${TITLES[disk]} (${path}) is slow: ${seen} ${syncMs} ms`;
}

function afterRound(before: Disk): Disk {
  const { ms, lastMs } = before.timer;
  const rounds = ms >= SLOW_MS ? Math.min(before.rounds + 1, CONFIRMING_ROUNDS) : Math.max(before.rounds - 1, 0);
  const isSlow = before.isSlow ? rounds > 0 : rounds === CONFIRMING_ROUNDS;
  const endedMs = lastMs >= SLOW_MS ? lastMs : rounds > 0 ? before.endedMs : undefined;
  return { ...before, rounds, isSlow, endedMs, syncMs: Math.round(isSlow ? (endedMs ?? ms) : lastMs) };
}

export class SlowDisks {
  readonly #deps: SlowDisksDeps;
  #disks: readonly Disk[];
  readonly #heard: Map<string, Heard> = new Map();
  /** Undefined while no disk is slow. */
  #slowSinceMs: number | undefined;

  constructor(deps: SlowDisksDeps) {
    this.#deps = deps;
    this.#disks = deps.timers.map((timer) => {
      return { timer, disk: timer.disk, path: timer.path, isSlow: false, syncMs: 0, rounds: 0, endedMs: undefined };
    });
  }

  get all(): readonly DiskStatus[] {
    return this.#disks;
  }

  /** A sentence about each slow disk of this server. */
  get warnings(): string[] {
    return this.#disks.filter(({ isSlow }) => isSlow).map(describe);
  }

  /**
   * Whether a slow sync on any server may be why this server sees no current lease, and clients would fare no better on
   * another server.
   */
  get excusesLapse(): boolean {
    if (this.#successors().length > 0 || this.#ownMs() >= STUCK_MS) return false;
    return Math.max(this.#ownMs(), this.#othersMs()) >= SLOW_MS;
  }

  /** Why another server should hold the lease, if one should (rule 3). */
  unfit(): string | undefined {
    return this.#successors().length > 0 ? this.warnings.join("; ") : undefined;
  }

  async run(signal: AbortSignal): Promise<void> {
    const { bus, logPeers, clock } = this.#deps;
    const hear = (payload: Uint8Array) => {
      const { Name, SyncMs, SyncAgeMs } = DiskReport.decode(payload);
      const nowMs = clock.monotonicMs();
      this.#heard.set(Name, { syncMs: SyncMs, syncedSinceMs: nowMs - SyncAgeMs, untilMs: nowMs + HEARD_MS });
    };
    bus.subscribe(SUBJECT, hear, signal);
    while (await pause(clock, ROUND_MS, signal)) {
      this.#judge();
      this.#report();
      const successors = this.#successors();
      if (successors.length > 0) logPeers?.transferLeadership(successors);
    }
  }

  #judge(): void {
    const { clock, logger } = this.#deps;
    this.#disks = this.#disks.map((before) => {
      const now = afterRound(before);
      const { disk, path, syncMs, isSlow } = now;
      if (isSlow && !before.isSlow) logger.warn({ disk, path, syncMs }, describe(now));
      if (before.isSlow && !isSlow) logger.info({ disk, path }, `the disk of the ${TITLES[disk]} is no longer slow`);
      return now;
    });
    if (this.#disks.some(({ isSlow }) => isSlow)) this.#slowSinceMs ??= clock.monotonicMs();
    else this.#slowSinceMs = undefined;
  }

  #report(): void {
    const { name, timers, bus, logger } = this.#deps;
    const SyncMs = Math.round(this.#ownMs());
    if (Math.max(SyncMs, this.#othersMs()) <= SYNC_TICK_MS) return;
    const SyncAgeMs = Math.max(0, ...timers.map(({ ageMs }) => ageMs));
    try {
      bus.publish(SUBJECT, DiskReport.encode({ Name: name, SyncMs, SyncAgeMs }).finish());
    } catch (err) {
      logger.debug({ err }, "cannot report this server's sync time now");
    }
  }

  #successors(): string[] {
    const slowSinceMs = this.#slowSinceMs;
    if (slowSinceMs === undefined) return [];
    const limitMs = Math.min(SLOW_MS, Math.max(...this.#disks.map(({ syncMs }) => syncMs)) / FASTER);
    return this.#deps.others().filter((name) => {
      const heard = this.#heardOf(name);
      return heard !== undefined && heard.syncMs < limitMs && heard.syncedSinceMs >= slowSinceMs;
    });
  }

  /** The longest recent sync of this server, including those in progress. */
  #ownMs(): number {
    return Math.max(0, ...this.#disks.map(({ syncMs, endedMs = 0, timer }) => Math.max(syncMs, endedMs, timer.ms)));
  }

  #othersMs(): number {
    return Math.max(0, ...this.#deps.others().map((name) => this.#heardOf(name)?.syncMs ?? 0));
  }

  #heardOf(name: string): Heard | undefined {
    const heard = this.#heard.get(name);
    return heard !== undefined && this.#deps.clock.monotonicMs() < heard.untilMs ? heard : undefined;
  }
}
