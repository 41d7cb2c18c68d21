// Polls one other region for reports, and keeps the results. Its timers continue those of the previous leader.
import { type Call, type Clock, MILLISECOND, SteppeError } from "@steppe/model";
import {
  type JobReport,
  type RegionRecord,
  type RegionReport,
  RegionReportRequest,
  type RolloutProgress,
  type RolloutsResponse,
} from "@steppe/proto";
import type { JobKey, StateView } from "@steppe/state";
import type { RouteTo } from "../context.ts";
import { isUnreachable } from "../remote-call.ts";
import type { SavedTimers, Timers } from "../timers.ts";
import { type ObservedJob, ObservedJobs } from "./observed-jobs.ts";
import { isDraining, type Peer, PROBLEMS } from "./view.ts";

/** A request fails after this long without any data. The region then counts as unreachable since the silence began. */
const REPORT_TIMEOUT_MS = 3_000;
/** How often to fetch which registration the region has of each job, so that missing ones can be sent again. */
export const REGISTRATIONS_EVERY_MS = 5_000;

export interface Poll {
  /**
   * The jobs whose progress to request: those that the local region is rolling out, or keeps instances of because a
   * registration moved part of its count elsewhere.
   */
  readonly rollouts: readonly JobKey[];
  readonly singletons: readonly JobKey[];
  readonly hasRegistrations: boolean;
  /** Regions that can relay the report. */
  readonly relays: readonly string[];
  readonly signal: AbortSignal;
}

export interface PeerOptions {
  readonly route: RouteTo;
  readonly clock: Clock;
  readonly state: Pick<StateView, "failovers">;
  readonly timers: Pick<Timers, "of">;
  /** Called when the region reports a change in a rollout or a singleton. */
  onProgress(): void;
}

export class PolledPeer implements Peer {
  /** The result of the last direct request; undefined until the first request has ended. */
  contact: Pick<RegionRecord, "Unreachable" | "Since" | "Problem"> | undefined;
  registrations: ReadonlyMap<JobKey, number> | undefined;
  readonly #name: string;
  readonly #options: PeerOptions;
  readonly #jobs: ObservedJobs;
  readonly #timers: SavedTimers;
  /** What the previous leader had timed, until this leader has heard the region, or found it silent. */
  #inherited: ReadonlyMap<string, number> | undefined;
  /** The last report; undefined once contact is lost. `Jobs` is filled in if the response omitted it as unchanged. */
  #heard: { readonly report: RegionReport; readonly isRelayed: boolean } | undefined;
  #progress: ReadonlyMap<JobKey, RolloutProgress> = new Map();
  #lastHeardMs: number;
  #heardSinceMs = 0;
  #registrations: RolloutsResponse | undefined;
  #registrationsDueMs = 0;
  #isPolling = false;
  #isRelaying = false;
  #failedRelays = 0;

  constructor(name: string, options: PeerOptions) {
    this.#name = name;
    this.#options = options;
    this.#lastHeardMs = options.clock.monotonicMs();
    const isCovered = (key: JobKey) =>
      options.state.failovers.get(key)?.Covers.some((it) => it.Region === name) ?? false;
    this.#jobs = new ObservedJobs(options.timers.of(`jobs of ${name}`), isCovered);
    this.#timers = options.timers.of(`contact with ${name}`);
    this.#inherited = this.#timers.load();
  }

  get isPolled(): boolean {
    return this.contact !== undefined;
  }

  /** Whether the region reports a job whose failover would wait for the local region's vote. */
  get hasJobs(): boolean {
    return (this.#heard?.report.Jobs.length ?? 0) > 0;
  }

  get silentForMs(): number | undefined {
    return this.#heard === undefined ? this.#options.clock.monotonicMs() - this.#lastHeardMs : undefined;
  }

  get heardForMs(): number {
    return this.#heard === undefined ? 0 : this.#options.clock.monotonicMs() - this.#heardSinceMs;
  }

  get isRelayed(): boolean {
    return this.#heard?.isRelayed ?? false;
  }

  get report(): RegionReport | undefined {
    return this.#heard?.report.Deciding ? this.#heard.report : undefined;
  }

  job(key: JobKey): ObservedJob | undefined {
    return this.#jobs.get(key);
  }

  progress(key: JobKey): RolloutProgress | undefined {
    return this.#progress.get(key);
  }

  /** Requests a report, unless a request is in flight. If the direct link is down, also requests it through a relay. */
  poll(poll: Poll): void {
    if (!this.#isPolling) void this.#pollDirectly(poll);
    if (!this.contact?.Unreachable || this.#isRelaying) return;
    const relay = poll.relays[this.#failedRelays % poll.relays.length];
    if (relay !== undefined) void this.#pollThrough(relay, poll);
    else this.#lose();
  }

  async #pollDirectly(poll: Poll): Promise<void> {
    const { clock } = this.#options;
    this.#isPolling = true;
    const Since = clock.wallNs();
    const request = this.#request(poll);
    if (poll.hasRegistrations && clock.monotonicMs() >= this.#registrationsDueMs)
      request.RegistrationsDigest = this.#registrations?.Digest ?? "";
    const call = { signal: poll.signal, timeoutMs: REPORT_TIMEOUT_MS };
    try {
      this.#hear(await this.#fetch(this.#name, request, call), false);
      if (request.RegistrationsDigest !== undefined)
        this.#registrationsDueMs = clock.monotonicMs() + REGISTRATIONS_EVERY_MS;
      this.contact = { Unreachable: false, Since, Problem: "" };
    } catch (error) {
      const Unreachable = isUnreachable(error);
      if (!Unreachable || !this.isRelayed) this.#lose();
      const problem = isDenied(error) ? PROBLEMS.token : PROBLEMS.noReport;
      const silentSince = Math.max(Since, clock.wallNs() - REPORT_TIMEOUT_MS * MILLISECOND);
      this.contact = { Unreachable, Since: Unreachable ? silentSince : Since, Problem: Unreachable ? "" : problem };
    }
    this.#isPolling = false;
  }

  async #pollThrough(relay: string, poll: Poll): Promise<void> {
    this.#isRelaying = true;
    const request = { ...this.#request(poll), RelayTo: this.#name };
    const call = { signal: poll.signal, timeoutMs: REPORT_TIMEOUT_MS };
    const report = await this.#fetch(relay, request, call).catch(() => undefined);
    this.#isRelaying = false;
    // The link has come back meanwhile, and direct reports are newer.
    if (!this.contact?.Unreachable) return;
    if (report !== undefined) return this.#hear(report, true);
    this.#failedRelays += 1;
    this.#lose();
  }

  #request({ rollouts, singletons }: Poll): RegionReportRequest {
    const JobsDigest = this.#heard?.report.JobsDigest ?? "";
    return RegionReportRequest.create({
      Query: { AllowStale: true },
      JobsDigest,
      Rollouts: [...rollouts],
      Singletons: [...singletons],
    });
  }

  async #fetch(region: string, request: RegionReportRequest, call: Call): Promise<RegionReport> {
    const knownJobs: JobReport[] = this.#heard?.report.Jobs ?? [];
    const report = await this.#options.route(region).federation.report(request, call);
    return report.JobsDigest === request.JobsDigest ? { ...report, Jobs: knownJobs } : report;
  }

  #hear(report: RegionReport, isRelayed: boolean): void {
    const nowMs = this.#options.clock.monotonicMs();
    const hasNews = JSON.stringify(report.Singletons) !== JSON.stringify(this.#heard?.report.Singletons ?? []);
    // Contact or leadership has changed. The region may have lost its data meanwhile, so forget which job registrations
    // it has.
    if (this.#heard?.report.Deciding !== report.Deciding) {
      // A region that has lost all its jobs was away while no leader watched, so its contact has been broken.
      const wasWiped = report.Jobs.length === 0 && this.#inherited?.has(HAS_JOBS);
      this.#heardSinceMs = nowMs - (wasWiped ? 0 : (this.#inherited?.get(heardTimer(report, isRelayed)) ?? 0));
      this.registrations = undefined;
    }
    this.#heard = { report, isRelayed };
    this.#lastHeardMs = nowMs;
    this.#saveContact(heardTimer(report, isRelayed), this.heardForMs);
    // A report that shows no leader with a current lease may come from a replica that lags.
    if (!report.Deciding) {
      this.#progress = new Map();
      this.#jobs.suspend();
      return;
    }
    this.#jobs.observe(report.Jobs, isDraining(report), nowMs);
    // Prevent failback while the direct link is down: a flapping link would move the allocations back and forth.
    if (isRelayed) this.#jobs.restartHealth();
    const { Registrations, Progress } = report;
    if (Registrations !== undefined) {
      if (Registrations.Digest !== this.#registrations?.Digest) this.#registrations = Registrations;
      this.registrations = new Map(this.#registrations?.Rollouts.map(({ Key, Rollout }) => [Key, Rollout]));
    }
    const before = this.#progress;
    this.#progress = new Map(Progress.map((it) => [it.Key, it]));
    const hasMoved = ({ Key, Rollout, Status }: RolloutProgress) =>
      before.get(Key)?.Status !== Status || before.get(Key)?.Rollout !== Rollout;
    if (hasNews || Progress.some(hasMoved)) this.#options.onProgress();
  }

  #lose(): void {
    // A new leader tries the direct link first. Its failure is no news if the region's reports were being relayed.
    if (this.#inherited?.has(RELAYED) && this.#failedRelays === 0 && this.#timers.load().has(RELAYED)) return;
    this.#heard = undefined;
    this.#progress = new Map();
    this.#jobs.interrupt();
    this.#lastHeardMs -= this.#inherited?.get(SILENT) ?? 0;
    this.#saveContact(SILENT, this.silentForMs ?? 0);
  }

  #saveContact(timer: string, elapsedMs: number): void {
    this.#inherited = undefined;
    const names = this.hasJobs ? [timer, HAS_JOBS] : [timer];
    this.#timers.save(() => names.map((name) => [name, elapsedMs]));
  }
}

const SILENT = "silent";
const RELAYED = "relayed";
const HAS_JOBS = "has jobs";

function heardTimer({ Deciding }: RegionReport, isRelayed: boolean): string {
  if (!Deciding) return "heard without a leader";
  return isRelayed ? RELAYED : "heard";
}

function isDenied(error: unknown): boolean {
  return error instanceof SteppeError && error.code === "permission-denied";
}
