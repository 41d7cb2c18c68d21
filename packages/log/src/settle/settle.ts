/**
 * Which log a server follows, decided before it serves anything.
 *
 * 1. The server's own copy (snapshot and journal) is compared with the region's log, and so is what others were
 *    heard to hold. Where the log goes on from all of it, it is followed; a log of a larger epoch has taken the place
 *    of ours.
 * 2. Where it does not, and goes on not to for a while (a stream leader that was just elected may
 *    not know all yet), the server says so to the others, every round, with how far its copy goes.
 * 3. When as many as the quorum have said so, the one whose copy goes furthest rebuilds: it seals
 *    what is left of the log, puts its state into a snapshot, and makes a log of the next epoch whose
 *    base is no smaller than any index anybody held. Making it is one atomic step of NATS, and the
 *    name follows from the epoch, so of two that rebuild one wins, and the other follows it.
 * 4. The others wait for that log to be there. Short of a quorum, all wait for an operator.
 *    Clients may have seen later indexes on the absent servers, so an operator's rebuild skips `INDEX_GAP` indexes.
 *    An operator's request also deletes a log that elects no leader, since that can be neither read nor sealed.
 * 5. A server that brings its embedded log to a region without a log waits for nobody: no other holds any of it.
 *
 * The argument is in docs/operating/durability.md.
 */
import type { Clock, Logger, Random } from "@steppe/model";
import type { RegionBus } from "../bus/bus.ts";
import { EMBEDDED_LOG, INDEX_GAP, type LogIdentity } from "../identity.ts";
import type { FoundLog, RegionLogs } from "../jetstream/region-logs.ts";
import { LeaderlessLogError } from "../log.ts";
import { ReplicasError } from "../replicas-error.ts";
import {
  judge,
  type LogSight,
  type Move,
  mostAdvanced,
  nextMove,
  type Position,
  type Report,
  type Verdict,
} from "./decide.ts";
import { DOUBT_MS } from "./fence.ts";
import { decodeReport, encodeReport } from "./others.ts";

export const REPORTS = "log.reports";

export interface SettleNeeds {
  /** Of this server, unique in the region. */
  readonly name: string;
  readonly quorum: number | undefined;
  /** In place of `quorum` for a rebuild from `best`, where more is known about the lost log. */
  journalsNeeded?(best: Position): number | undefined;
  readonly logs: RegionLogs;
  readonly bus: RegionBus;
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
  position(): Position;
  /** What another server holds that the log lacked, when that is why this one settles again. */
  readonly evidence?: Report | undefined;
  /** Puts this server's state, as of `identity.base`, into a snapshot of that log, durably here and there. */
  saveState(identity: LogIdentity): Promise<void>;
  /** Index of the newest snapshot of a log, 0 = none. */
  snapshotIndex(log: LogIdentity): Promise<number>;
  /** Whether an operator asked this server to rebuild. */
  rebuildAsked(): Promise<boolean>;
  /** Told of each round that ends in waiting. */
  waiting(text: string): void;
}

export interface Settled {
  readonly identity: LogIdentity;
  readonly verdict: Verdict;
  /** This server rebuilt the log. */
  readonly rebuilt: boolean;
}

/** Between two rounds: the least after each step forward, and then twice as long each time. */
const ROUND_MIN_MS = 25;
const ROUND_MS = 500;
/** A report counts for this long. */
const REPORT_MS = 5 * ROUND_MS;
/** NATS elects a leader within 9 s if it can. */
const LEADERLESS_MS = 10_000;

/** Resolves with the log to follow; until then nothing may be served. Rejects when the signal aborts. */
export async function settle(needs: SettleNeeds, signal: AbortSignal): Promise<Settled> {
  const done = new AbortController();
  try {
    return await new Settlement(needs, AbortSignal.any([signal, done.signal])).run(signal);
  } finally {
    done.abort();
  }
}

class Settlement {
  readonly #needs: SettleNeeds;
  readonly #heard: Map<string, { readonly report: Report; readonly atMs: number }> = new Map();
  /** What others were heard to hold, the last of each. Not forgotten: it was acknowledged, and may be theirs alone. */
  readonly #known: Map<string, Report> = new Map();
  #doubtSince: number | undefined;
  #leaderlessSince: number | undefined;
  /** An operator's request was taken, and the rebuild has not begun yet. */
  #isAsked = false;
  #said = "";
  #pauseMs = ROUND_MIN_MS;
  #rebuilt = false;

  constructor(needs: SettleNeeds, signal: AbortSignal) {
    this.#needs = needs;
    if (needs.evidence !== undefined) this.#known.set(needs.evidence.name, needs.evidence);
    needs.bus.subscribe(REPORTS, (payload) => this.#hear(payload), signal);
  }

  async run(signal: AbortSignal): Promise<Settled> {
    const { clock, logger } = this.#needs;
    for (;;) {
      signal.throwIfAborted();
      try {
        const settled = await this.#round();
        if (settled !== undefined) return settled;
      } catch (err) {
        if (err instanceof ReplicasError) throw err;
        // A NATS cluster without a leader proves nothing.
        this.#doubtSince = undefined;
        this.#wait(`the region's NATS cluster does not answer: ${err instanceof Error ? err.message : String(err)}`);
        logger.debug({ err }, "cannot look at the region's logs now");
      }
      await clock.after(this.#pauseMs, signal);
      this.#pauseMs = Math.min(2 * this.#pauseMs, ROUND_MS);
    }
  }

  async #round(): Promise<Settled | undefined> {
    const { logger } = this.#needs;
    const own = this.#needs.position();
    const found = await this.#list();
    const open = found.findLast(({ sealed }) => !sealed);
    const verdict = await this.#verdict(open, own);
    if (open !== undefined && (verdict.kind === "follow" || verdict.kind === "adopt")) {
      return { identity: open.identity, verdict, rebuilt: this.#rebuilt };
    }
    const report: Report = { name: this.#needs.name, position: own };
    if (found.length === 0 && own.identity?.id === EMBEDDED_LOG.id) {
      await this.#rebuild(found, [report]);
      return await this.#round();
    }
    if (this.#inDoubt(verdict)) return undefined;
    this.#publish(report);
    const others = this.#reports();
    const asked = this.#isAsked || (await this.#needs.rebuildAsked());
    this.#isAsked = false;
    const best = mostAdvanced([report, ...others]) ?? report;
    const quorum = this.#needs.journalsNeeded?.(best.position) ?? this.#needs.quorum;
    const move = nextMove(report, others, quorum, asked, [...this.#known.values()]);
    const why = verdict.kind === "lost" ? verdict.why : "the region has no log yet";
    if (move.kind === "wait") this.#wait(textOf(why, move, this.#needs.name));
    else if (move.kind === "create") {
      if (await this.#needs.logs.create({ epoch: 0, id: "", base: 0 })) this.#pauseMs = ROUND_MIN_MS;
    } else {
      logger.warn({ why, last: own.last, servers: others.length + 1, asked }, "rebuilding the region's log");
      await this.#rebuild(found, [report, ...others, ...this.#known.values()], asked ? INDEX_GAP : 0);
    }
    return undefined;
  }

  async #list(): Promise<FoundLog[]> {
    const { logs, clock, logger } = this.#needs;
    const since = this.#leaderlessSince ?? clock.monotonicMs();
    this.#leaderlessSince = undefined;
    try {
      return await logs.list();
    } catch (error) {
      if (!(error instanceof LeaderlessLogError)) throw error;
      this.#leaderlessSince = since;
      if (clock.monotonicMs() - since < LEADERLESS_MS) throw error;
      this.#isAsked ||= await this.#needs.rebuildAsked();
      if (!this.#isAsked) throw error;
      logger.warn({ why: error.message }, "deleting the region's log in order to rebuild it");
      await error.remove();
      return await logs.list();
    }
  }

  /** True: look again in a moment. A log that was never there needs no second look. */
  #inDoubt(verdict: Verdict): boolean {
    if (verdict.kind === "new") return false;
    const now = this.#needs.clock.monotonicMs();
    this.#doubtSince ??= now;
    if (now - this.#doubtSince >= DOUBT_MS) return false;
    this.#wait(verdict.kind === "lost" ? verdict.why : "");
    return true;
  }

  /** A log that goes on from this server's copy is lost all the same when it lacks what another one holds. */
  async #verdict(open: FoundLog | undefined, own: Position): Promise<Verdict> {
    const verdict = judge(own, open && (await this.#sight(open, own)));
    if (verdict.kind !== "follow" && verdict.kind !== "adopt") return verdict;
    for (const { name, position } of this.#known.values()) {
      const of = judge(position, open && (await this.#sight(open, position)), name);
      if (of.kind === "lost") return of;
    }
    return verdict;
  }

  async #sight(log: FoundLog, { identity, last }: Position): Promise<LogSight> {
    const comparable = identity !== undefined && identity.epoch === log.identity.epoch;
    const has = comparable && last > log.identity.base && log.first <= last && last <= log.last;
    return { ...log, mark: has ? await this.#needs.logs.markAt(log.identity, last) : undefined };
  }

  /** `reports`: of all that were ever heard, so that no index is given out twice. */
  async #rebuild(found: readonly FoundLog[], reports: readonly Report[], skipped = 0): Promise<void> {
    const { logs, random } = this.#needs;
    const held = reports.map(({ position }) => position);
    const identities = [...found.map(({ identity }) => identity), ...held.flatMap(({ identity }) => identity ?? [])];
    const snapshots = await Promise.all(identities.map((identity) => this.#needs.snapshotIndex(identity)));
    const identity = {
      epoch: 1 + Math.max(...identities.map(({ epoch }) => epoch)),
      id: random.id().slice(0, 8),
      base: skipped + Math.max(0, ...found.map(({ last }) => last), ...held.map(({ last }) => last), ...snapshots),
    };
    // Sealed first: from here on nobody can be told that a write is in the old log.
    for (const log of found) if (!log.sealed) await logs.seal(log.identity);
    await this.#needs.saveState(identity);
    if (await logs.create(identity, skipped)) {
      this.#rebuilt = true;
      this.#needs.logger.warn({ ...identity }, "rebuilt the region's log");
    }
  }

  #hear(payload: Uint8Array): void {
    const report = decodeReport(payload);
    if (report.name === this.#needs.name) return;
    this.#heard.set(report.name, { report, atMs: this.#needs.clock.monotonicMs() });
    this.#known.set(report.name, report);
  }

  #reports(): Report[] {
    const since = this.#needs.clock.monotonicMs() - REPORT_MS;
    return [...this.#heard.values()].filter(({ atMs }) => atMs >= since).map(({ report }) => report);
  }

  #publish(report: Report): void {
    this.#needs.bus.publish(REPORTS, encodeReport(report));
  }

  #wait(text: string): void {
    this.#needs.waiting(text);
    if (text === this.#said) return;
    this.#said = text;
    this.#pauseMs = ROUND_MIN_MS;
    this.#needs.logger.warn({}, `not serving: ${text}`);
  }
}

function textOf(why: string, move: Extract<Move, { kind: "wait" }>, name: string): string {
  if (!move.operator) return `${why}; ${move.why}`;
  return `${why}; ${move.why}. To rebuild the log from the journal of ${name}, run "steppe operator log rebuild" on that server`;
}
