/**
 * Keeps the region's time (`replica/region-clock.ts`) at that of the servers' wall clocks. Every server runs this loop.
 *
 * 1. Each server tells the others the region's time as it reckons it, and how far its own wall clock is from that. A
 *    report that arrives late is still true.
 * 2. When a majority of the servers that are heard differ in the same direction, any server proposes a step. The step
 *    names the era that it corrects, so only the first takes effect.
 * 3. A server that hears no other, although it is in touch with the log, believes its own clock after a while (`decide.ts`).
 * 4. The region's time stands still while all its servers are down, and only wall clocks know for how long. So a server
 *    whose clock is ahead at its start serves only once it has made that up, or has heard another server.
 * 5. The first step needs no wait, and may be by 0: until then every wall clock counted, so the time is not to be trusted.
 */

import { Alarm, orAborted } from "@steppe/concurrency";
import { BusError } from "@steppe/log";
import { type Logger, MILLISECOND } from "@steppe/model";
import { ClockReport, StepTime } from "@steppe/proto";
import { describeSkew, SkewWatch } from "@steppe/runtime";
import { logSupports } from "@steppe/state";
import type { Bus } from "../bus.ts";
import { isCutOff } from "../replica/cut-off.ts";
import type { OpenedReplica } from "../replica/open-replica.ts";
import { catchUp } from "../replica/read.ts";
import { believesLone, DRIFT_MAX_MS, majorityStepMs } from "./decide.ts";

const SUBJECT = "clocks";
/** Asks for the reports at once. Served by every server. */
const WANTED = "clocks.wanted";
const CATCH_UP_MS = 10_000;
const ROUND_MS = 1000;
/** How long a report counts, and how long a server listens before it concludes that it is alone. */
const HEARD_MS = 3 * ROUND_MS;

export interface TimekeeperDeps {
  readonly name: string;
  readonly opened: Pick<OpenedReplica, "replica" | "isReplaying"> & { readonly bus: Bus };
  /** How many servers the region has, as far as it is configured. */
  readonly size: number;
  readonly logger: Logger;
}

export class Timekeeper {
  readonly #deps: TimekeeperDeps;
  readonly #own: SkewWatch;
  readonly #heard: Map<string, { readonly report: ClockReport; readonly untilMs: number }> = new Map();
  readonly #alarm: Alarm = new Alarm();
  readonly #known: PromiseWithResolvers<void> = Promise.withResolvers();
  /** From when silence means that the server is alone. Undefined until it has caught up with the log. */
  #aloneFromMs: number | undefined;
  /** Whether any server's clock has agreed with the region's time since this one started. A later difference is no downtime. */
  #hasAgreed = false;
  /** The step that this server's clock asks for while it hears no other, and since when. */
  #lone = { stepMs: 0, sinceMs: 0 };

  constructor(deps: TimekeeperDeps) {
    this.#deps = deps;
    this.#own = new SkewWatch(`server ${deps.name}`, deps.logger);
  }

  /** Resolves when the server may serve (rule 4). Rejects when the signal aborts. */
  known(signal: AbortSignal): Promise<void> {
    return orAborted(this.#known.promise, signal);
  }

  get skewMs(): number {
    return this.#own.skewMs;
  }

  /** A sentence about each server of the region whose clock is wrong. */
  get warnings(): string[] {
    const others = this.#reports().map(({ Name, SkewMs }) => describeSkew(`server ${Name}`, SkewMs));
    return [this.#own.warning, ...others].filter((it) => it !== undefined);
  }

  async run(signal: AbortSignal): Promise<void> {
    const { clock, applier } = this.#deps.opened.replica;
    let { era } = clock;
    const unsubscribe = applier.onApplied(() => {
      if (era !== clock.era) this.#alarm.ring();
      era = clock.era;
    });
    while (!signal.aborted) {
      await this.#round(signal).catch((err: unknown) => {
        // A server without its log must still start, to say so and to help rebuild it.
        this.#known.resolve();
        if (!signal.aborted) this.#deps.logger.warn({ err }, "cannot check the region's time; trying again");
      });
      await this.#alarm.wait(clock, ROUND_MS, signal);
    }
    unsubscribe();
  }

  /** Catches up, and starts to listen. Resolves with the first value of `#aloneFromMs`. */
  async #join(signal: AbortSignal): Promise<number> {
    const { opened, size } = this.#deps;
    const { replica, bus } = opened;
    while (opened.isReplaying()) await replica.applier.waitFor(replica.view.index + 1, signal);
    await orAborted(catchUp(replica, false, CATCH_UP_MS, replica.clock), signal);
    bus.subscribe(SUBJECT, (payload) => this.#hear(ClockReport.decode(payload)), signal);
    const asked = bus.request(WANTED, new Uint8Array(), ROUND_MS, signal);
    const failure = await asked.catch((error: unknown) => error);
    const isAlone = size <= 1 && failure instanceof BusError && failure.code === "no-responders";
    const answer = async () => {
      this.#publish();
      return new Uint8Array();
    };
    bus.serve(WANTED, answer, signal);
    return replica.clock.monotonicMs() + (isAlone ? 0 : HEARD_MS);
  }

  async #round(signal: AbortSignal): Promise<void> {
    const { clock, view, log } = this.#deps.opened.replica;
    this.#aloneFromMs ??= await this.#join(signal);
    if (clock.era === 0) this.#known.resolve();
    if (!logSupports(view.logVersion, "regionTime")) return;
    const skewMs = clock.skewMs();
    if (skewMs > 0 && skewMs <= DRIFT_MAX_MS) clock.advanceTo(clock.stampNs() + skewMs * MILLISECOND);
    this.#publish();

    const others = this.#reports().map(({ SkewMs }) => SkewMs);
    this.#hasAgreed ||= [skewMs, ...others].some((ms) => Math.abs(ms) <= DRIFT_MAX_MS);
    if (others.length > 0 || isCutOff(log)) this.#aloneFromMs = clock.monotonicMs() + HEARD_MS;
    const stepMs = majorityStepMs([skewMs, ...others]);
    const isDowntime = stepMs > 0 && !this.#hasAgreed && clock.era !== 0;
    const isDue = others.length > 0 ? stepMs !== 0 || clock.era === 0 : this.#isDueAlone(stepMs, isDowntime);
    if (isDue) return await this.#step(Math.round(stepMs), isDowntime, signal);
    if (isDowntime && !isCutOff(log)) return;
    this.#own.observe(skewMs);
    this.#known.resolve();
  }

  async #step(byMs: number, isDowntime: boolean, signal: AbortSignal): Promise<void> {
    const { opened, logger } = this.#deps;
    const { clock, proposer } = opened.replica;
    const [sentMs, Offset] = [clock.monotonicMs(), byMs * MILLISECOND];
    const DownUntil = clock.stampNs() + Offset;
    const value = StepTime.create({ Era: clock.era, ...(isDowntime ? { DownUntil } : { Offset }) });
    const { Refusal, Index } = await proposer.propose({ $case: "StepTime", value }, { signal });
    if (Refusal !== undefined || Index !== clock.era || byMs === 0) return;
    if (isDowntime) clock.advanceTo(DownUntil + (clock.monotonicMs() - sentMs) * MILLISECOND);
    else logger.warn({ byMs }, "stepped the region's time to that of its clocks");
  }

  #isDueAlone(stepMs: number, isDowntime: boolean): boolean {
    const { clock } = this.#deps.opened.replica;
    const nowMs = clock.monotonicMs();
    if (Math.abs(stepMs - this.#lone.stepMs) > DRIFT_MAX_MS) this.#lone = { stepMs, sinceMs: nowMs };
    const forMs = nowMs - Math.max(this.#lone.sinceMs, this.#aloneFromMs ?? Infinity);
    return forMs >= 0 && (clock.era === 0 || (stepMs !== 0 && believesLone({ stepMs, forMs, isDowntime })));
  }

  #publish(): void {
    const { name: Name, opened, logger } = this.#deps;
    const { clock } = opened.replica;
    const report = { Name, Era: clock.era, Time: clock.stampNs(), SkewMs: clock.skewMs() };
    try {
      opened.bus.publish(SUBJECT, ClockReport.encode(report).finish());
    } catch (error) {
      logger.debug({ error }, "cannot report this server's clock");
    }
  }

  #hear(report: ClockReport): void {
    const { name, opened } = this.#deps;
    const { clock } = opened.replica;
    if (report.Name === name) return;
    if (report.Era === clock.era && clock.era !== 0) clock.advanceTo(report.Time);
    if (!this.#heard.has(report.Name)) this.#alarm.ring();
    this.#heard.set(report.Name, { report, untilMs: clock.monotonicMs() + HEARD_MS });
  }

  #reports(): ClockReport[] {
    const { clock } = this.#deps.opened.replica;
    const counts = ({ report, untilMs }: { report: ClockReport; untilMs: number }) =>
      report.Era === clock.era && untilMs > clock.monotonicMs();
    return [...this.#heard.values()].filter(counts).map(({ report }) => report);
  }
}
