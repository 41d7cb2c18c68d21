/**
 * Selects the log that a server follows, creating or rebuilding the log if necessary. Runs before the server serves.
 *
 * 1. The region's log is compared with the server's local data (snapshot and journal) and with the positions that other
 *    servers have reported. The server follows a log that is consistent with all of them. A log of a higher epoch
 *    supersedes the local data.
 * 2. If an inconsistency outlasts a grace period (a newly elected stream leader may still be catching up), the server
 *    publishes its position to the other servers in every round.
 * 3. Once a quorum of servers has reported, the most advanced server rebuilds the log. It seals the old log, saves its
 *    state as a snapshot, and creates a log of the next epoch, whose base is at least the highest index of any server.
 *    Stream creation is atomic and the name derives from the epoch, so only one of two concurrent rebuilds succeeds;
 *    the other server follows the winner's log.
 * 4. The other servers wait for the new log. Without a quorum, all servers wait for an operator. Clients may have seen
 *    later indexes on the absent servers, so an operator's rebuild skips `INDEX_GAP` indexes. An operator's request
 *    also deletes a log that elects no leader, since such a log can be neither read nor sealed.
 * 5. Nothing is sealed or deleted while the new log could not be created. An operator learns that at once, and the
 *    request is refused unless the missing nodes come soon.
 * 6. A server that migrates its embedded log to a region without a log needs no quorum: no other server has its data.
 *
 * A rebuild is safe for these reasons:
 *
 * - Every acknowledged write is in some journal, and all journals have been reported. The fence (`fence.ts`) ensures that
 *   each journal is a prefix of the most advanced one.
 * - Until the new stream is created, an interrupted rebuild starts over. Once the stream exists, the rebuild is complete.
 * - NATS rejects writes to the sealed stream, and its readers look for a new epoch every 2 s.
 */

import {
  EMBEDDED_LOG,
  type FoundLog,
  INDEX_GAP,
  LeaderlessLogError,
  type LogIdentity,
  type Position,
  type RegionBus,
  type RegionLogs,
  ReplicasError,
  type Report,
} from "@steppe/log";
import type { Clock, Logger, Random } from "@steppe/model";
import { messageOf } from "@steppe/model/text";
import { judge, type Move, mostAdvanced, nextMove, type ObservedLog, type Verdict } from "./decide.ts";
import { LOSS_GRACE_MS } from "./fence.ts";
import { decodeReport, encodeReport } from "./others.ts";

export const REPORTS = "log.reports";

export interface SelectLogDeps {
  /** This server's name, unique in the region. */
  readonly name: string;
  readonly quorum: number | undefined;
  /** Whether this server must not create an empty log, because the region's first server has the state. */
  readonly awaitsFirstServer?: boolean | undefined;
  /** Overrides `quorum` for a rebuild from position `best`, if more is known about the lost log. */
  journalsNeeded?(best: Position): number | undefined;
  readonly logs: RegionLogs;
  readonly bus: RegionBus;
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
  position(): Position;
  /** The other server's report that showed the log to be lost, if such a report caused this selection. */
  readonly evidence?: Report | undefined;
  /** Saves this server's state as the new log's snapshot at `identity.base`, durably on disk and in NATS. */
  saveState(identity: LogIdentity): Promise<void>;
  /** Index of the newest snapshot of a log, 0 = none. */
  snapshotIndex(log: LogIdentity): Promise<number>;
  /** Why a new log cannot be created now, if that is known. */
  obstacle(): Promise<string | undefined>;
  /** Whether an operator's request for a rebuild is pending. */
  isRebuildAsked(): Promise<boolean>;
  /** Consumes that request: to act on it, or to refuse it for the given reason. */
  takeRequest(refusal?: string): Promise<void>;
  /** Called before an operator's rebuild discards entries that are known to exist, and that this server lacks. */
  discarding(from: number, to: number): Promise<void>;
  /** Called with the reason whenever a round ends in waiting. */
  waiting(text: string): void;
}

export interface SelectedLog {
  readonly identity: LogIdentity;
  readonly verdict: Verdict;
}

/** The delay between rounds resets to this minimum on progress, and otherwise doubles up to `ROUND_MS`. */
const ROUND_MIN_MS = 25;
const ROUND_MS = 500;
/** How long a report counts towards the quorum. */
const REPORT_MS = 5 * ROUND_MS;
/** NATS elects a leader within 9 s if it can. */
const LEADERLESS_MS = 10_000;
/** An operator may have started the missing nodes just before asking for a rebuild. */
const OBSTACLE_MS = 15_000;
const AWAITS_FIRST_SERVER = "waiting for its first server. If that is lost, see docs/operating/machines.md";

/** Resolves with the log to follow; until then nothing may be served. Rejects when the signal aborts. */
export async function selectLog(deps: SelectLogDeps, signal: AbortSignal): Promise<SelectedLog> {
  const done = new AbortController();
  try {
    return await new LogSelection(deps, AbortSignal.any([signal, done.signal])).run(signal);
  } finally {
    done.abort();
  }
}

class LogSelection {
  readonly #deps: SelectLogDeps;
  readonly #heard: Map<string, { readonly report: Report; readonly atMs: number }> = new Map();
  /** Each other server's last report. Never expires, because that server alone may hold acknowledged writes. */
  readonly #known: Map<string, Report> = new Map();
  #suspectedSince: number | undefined;
  #leaderlessSince: number | undefined;
  /** Whether an operator's rebuild request has been consumed but not yet acted on. */
  #isAsked = false;
  /** What holds up a pending request. */
  #obstacle: { readonly why: string; readonly sinceMs: number } | undefined;
  #lastWarning = "";
  #pauseMs = ROUND_MIN_MS;

  constructor(deps: SelectLogDeps, signal: AbortSignal) {
    this.#deps = deps;
    if (deps.evidence !== undefined) this.#known.set(deps.evidence.name, deps.evidence);
    deps.bus.subscribe(REPORTS, (payload) => this.#hear(payload), signal);
  }

  async run(signal: AbortSignal): Promise<SelectedLog> {
    const { clock, logger } = this.#deps;
    for (;;) {
      signal.throwIfAborted();
      try {
        const settled = await this.#round();
        if (settled !== undefined) return settled;
      } catch (err) {
        if (err instanceof ReplicasError) throw err;
        // A leaderless NATS cluster is no evidence of lost entries, so restart the grace period.
        this.#suspectedSince = undefined;
        this.#wait(`the region's NATS cluster does not answer: ${messageOf(err)}`);
        logger.debug({ err }, "cannot look at the region's logs now");
      }
      await clock.after(this.#pauseMs, signal);
      this.#pauseMs = Math.min(2 * this.#pauseMs, ROUND_MS);
    }
  }

  async #round(): Promise<SelectedLog | undefined> {
    const { logger } = this.#deps;
    const own = this.#deps.position();
    const isPending = await this.#screenRequest();
    const found = await this.#list(isPending);
    const open = found.findLast(({ sealed }) => !sealed);
    const verdict = await this.#verdict(open, own);
    if (open !== undefined && (verdict.kind === "follow" || verdict.kind === "adopt")) {
      return { identity: open.identity, verdict };
    }
    const report: Report = { name: this.#deps.name, position: own };
    if (found.length === 0 && own.identity?.id === EMBEDDED_LOG.id) {
      await this.#rebuild(found, [report]);
      return await this.#round();
    }
    if (this.#inGracePeriod(verdict)) return undefined;
    this.#publish(report);
    const others = this.#reports();
    if (isPending) await this.#deps.takeRequest();
    const asked = this.#isAsked || isPending;
    this.#isAsked = false;
    const best = mostAdvanced([report, ...others]) ?? report;
    const quorum = this.#deps.journalsNeeded?.(best.position) ?? this.#deps.quorum;
    const move = nextMove(report, others, quorum, asked, [...this.#known.values()]);
    const why = verdict.kind === "lost" ? verdict.why : "the region has no log yet";
    if (move.kind === "wait") this.#wait(textOf(why, move, this.#deps.name));
    else if (move.kind === "create") {
      if (this.#deps.awaitsFirstServer) return void this.#wait(`${why}; ${AWAITS_FIRST_SERVER}`);
      if (await this.#deps.logs.create({ epoch: 0, id: "", base: 0 })) this.#pauseMs = ROUND_MIN_MS;
    } else {
      const obstacle = asked ? undefined : await this.#deps.obstacle();
      if (obstacle !== undefined) return void this.#wait(`${why}; ${obstacle}`);
      logger.warn({ why, last: own.last, servers: others.length + 1, asked }, "rebuilding the region's log");
      await this.#rebuild(found, [report, ...others, ...this.#known.values()], asked ? INDEX_GAP : 0);
    }
    return undefined;
  }

  /** Resolves with whether an operator's request is pending and can be carried out. */
  async #screenRequest(): Promise<boolean> {
    const isPending = await this.#deps.isRebuildAsked();
    const why = isPending ? await this.#deps.obstacle() : undefined;
    const nowMs = this.#deps.clock.monotonicMs();
    this.#obstacle = why === undefined ? undefined : { why, sinceMs: this.#obstacle?.sinceMs ?? nowMs };
    if (this.#obstacle !== undefined && nowMs - this.#obstacle.sinceMs >= OBSTACLE_MS) {
      await this.#deps.takeRequest(why);
      // A new request can arrive before the next round, and must not inherit the expired deadline.
      this.#obstacle = undefined;
    }
    return isPending && why === undefined;
  }

  async #list(isPending: boolean): Promise<FoundLog[]> {
    const { logs, clock, logger } = this.#deps;
    const since = this.#leaderlessSince ?? clock.monotonicMs();
    this.#leaderlessSince = undefined;
    try {
      return await logs.list();
    } catch (error) {
      if (!(error instanceof LeaderlessLogError)) throw error;
      this.#leaderlessSince = since;
      if (clock.monotonicMs() - since < LEADERLESS_MS) throw error;
      if (isPending) await this.#deps.takeRequest();
      this.#isAsked ||= isPending;
      if (!this.#isAsked) throw error;
      logger.warn({ why: error.message }, "deleting the region's log in order to rebuild it");
      await error.remove();
      return await logs.list();
    }
  }

  /** True during the grace period before the log counts as lost. A region that never had a log does not wait. */
  #inGracePeriod(verdict: Verdict): boolean {
    if (verdict.kind === "new") return false;
    const now = this.#deps.clock.monotonicMs();
    this.#suspectedSince ??= now;
    if (now - this.#suspectedSince >= LOSS_GRACE_MS) return false;
    this.#wait(verdict.kind === "lost" ? verdict.why : "");
    return true;
  }

  /** Judges the log against all known positions: it is also lost if it lacks only another server's entries. */
  async #verdict(open: FoundLog | undefined, own: Position): Promise<Verdict> {
    const verdict = judge(own, open && (await this.#observe(open, own)));
    if (verdict.kind !== "follow" && verdict.kind !== "adopt") return verdict;
    for (const { name, position } of this.#known.values()) {
      const of = judge(position, open && (await this.#observe(open, position)), name);
      if (of.kind === "lost") return of;
    }
    return verdict;
  }

  async #observe(log: FoundLog, { identity, last }: Position): Promise<ObservedLog> {
    const comparable = identity !== undefined && identity.epoch === log.identity.epoch;
    const has = comparable && last > log.identity.base && log.first <= last && last <= log.last;
    return { ...log, mark: has ? await this.#deps.logs.markAt(log.identity, last) : undefined };
  }

  /** `reports` must cover every server that has ever reported, so that no index is reused. */
  async #rebuild(found: readonly FoundLog[], reports: readonly Report[], skipped = 0): Promise<void> {
    const { logs, random } = this.#deps;
    const held = reports.map(({ position }) => position);
    const identities = [...found.map(({ identity }) => identity), ...held.flatMap(({ identity }) => identity ?? [])];
    const snapshots = await Promise.all(identities.map((identity) => this.#deps.snapshotIndex(identity)));
    const end = Math.max(0, ...found.map(({ last }) => last), ...held.map(({ last }) => last), ...snapshots);
    const identity = {
      epoch: 1 + Math.max(...identities.map(({ epoch }) => epoch)),
      id: random.id().slice(0, 8),
      base: skipped + end,
    };
    // Seal first, so that the old logs can acknowledge no more writes.
    for (const log of found) if (!log.sealed) await logs.seal(log.identity);
    await this.#deps.saveState(identity);
    // An automatic rebuild has heard every journal, so nobody has acknowledged the log's entries beyond them.
    const { last } = this.#deps.position();
    if (skipped > 0 && end > last) await this.#deps.discarding(last + 1, end);
    if (await logs.create(identity, skipped)) this.#deps.logger.warn({ ...identity }, "rebuilt the region's log");
  }

  #hear(payload: Uint8Array): void {
    const report = decodeReport(payload);
    if (report.name === this.#deps.name) return;
    this.#heard.set(report.name, { report, atMs: this.#deps.clock.monotonicMs() });
    this.#known.set(report.name, report);
  }

  #reports(): Report[] {
    const since = this.#deps.clock.monotonicMs() - REPORT_MS;
    return [...this.#heard.values()].filter(({ atMs }) => atMs >= since).map(({ report }) => report);
  }

  #publish(report: Report): void {
    this.#deps.bus.publish(REPORTS, encodeReport(report));
  }

  #wait(reason: string): void {
    const text = this.#obstacle?.why ?? reason;
    this.#deps.waiting(text);
    if (text === this.#lastWarning) return;
    this.#lastWarning = text;
    this.#pauseMs = ROUND_MIN_MS;
    this.#deps.logger.warn({}, `not serving: ${text}`);
  }
}

function textOf(why: string, move: Extract<Move, { kind: "wait" }>, name: string): string {
  if (!move.operator) return `${why}; ${move.why}`;
  return `${why}; ${move.why}. To rebuild the log from the journal of ${name}, run "steppe operator log rebuild -data-dir PATH" on that server`;
}
