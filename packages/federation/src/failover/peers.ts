// What this region's leader has heard from each other region during its term.
import { type Clock, type RegionServices, SteppeError } from "@steppe/model";
import { type JobReport, type RegionRecord, type RegionReport, RegionReportRequest } from "@steppe/proto";
import { FAILOVER_LOG_VERSION, type JobKey, jobKey } from "@steppe/state";
import { isUnreachable } from "../remote-call.ts";

/** An answer that takes longer counts as none. The vote then dates from when the question was asked. */
const ASK_TIMEOUT_MS = 3_000;

export const PROBLEMS = {
  logVersion: "its log version is not raised yet",
  token: "it refuses this region's replication token",
  noReport: "it does not report its status and may run an older version",
} as const;

/** A job in another region, as last reported. */
export interface PeerJob {
  readonly report: JobReport;
  /** For how long it has had no node without a break; undefined if it has one now, or is not heard. */
  readonly noNodesForMs: number | undefined;
  /** The same for running its own count, healthy, on the registration that it reports. */
  readonly healthyForMs: number | undefined;
}

export interface Peer {
  /** Undefined unless it answered the last question, and has a leader that takes part. */
  readonly report: RegionReport | undefined;
  /** Outlasts the contact: a region that is cut off keeps what it runs. */
  job(key: JobKey): PeerJob | undefined;
}

interface Streaks {
  readonly report: JobReport;
  readonly noNodesSinceMs?: number | undefined;
  readonly healthySinceMs?: number | undefined;
}

export class PolledPeer implements Peer {
  report: RegionReport | undefined;
  /** What came of the last question; undefined until the first one has ended. */
  contact: Pick<RegionRecord, "Unreachable" | "Since" | "Problem"> | undefined;
  readonly #ask: RegionServices["federation"]["report"];
  readonly #clock: Clock;
  #jobs = new Map<JobKey, Streaks>();
  #answeredMs = 0;
  #isAsking = false;

  constructor(ask: RegionServices["federation"]["report"], clock: Clock) {
    this.#ask = ask;
    this.#clock = clock;
  }

  job(key: JobKey): PeerJob | undefined {
    const job = this.#jobs.get(key);
    const lasted = (sinceMs: number | undefined) =>
      sinceMs === undefined || this.report === undefined ? undefined : this.#answeredMs - sinceMs;
    return (
      job && { report: job.report, noNodesForMs: lasted(job.noNodesSinceMs), healthyForMs: lasted(job.healthySinceMs) }
    );
  }

  /** Asks for a report, unless a question is open. Never rejects. */
  async poll(signal: AbortSignal): Promise<void> {
    if (this.#isAsking) return;
    this.#isAsking = true;
    const Since = this.#clock.wallNs();
    try {
      const request = RegionReportRequest.create({
        Query: { AllowStale: true },
        JobsDigest: this.report?.JobsDigest ?? "",
      });
      const report = await this.#ask(request, { signal, timeoutMs: ASK_TIMEOUT_MS });
      this.#take(report);
      const Problem = report.LogVersion < FAILOVER_LOG_VERSION ? PROBLEMS.logVersion : "";
      this.contact = { Unreachable: false, Since, Problem };
    } catch (error) {
      this.report = undefined;
      const Unreachable = isUnreachable(error);
      this.contact = { Unreachable, Since, Problem: Unreachable ? "" : problemOf(error) };
    }
    this.#isAsking = false;
  }

  #take(report: RegionReport): void {
    const nowMs = this.#clock.monotonicMs();
    const before = this.report;
    this.report = report.Deciding ? report : undefined;
    this.#answeredMs = nowMs;
    if (report.JobsDigest === before?.JobsDigest && isDraining(report) === isDraining(before)) return;
    const jobs =
      report.JobsDigest === before?.JobsDigest ? [...this.#jobs.values()].map((it) => it.report) : report.Jobs;
    this.#jobs = new Map(
      jobs.map((job): [JobKey, Streaks] => {
        const key = jobKey(job.Namespace, job.JobID);
        const last = before && this.#jobs.get(key);
        const isHealthy = !isDraining(report) && job.Groups.every(({ Own, Current }) => Current >= Own);
        const healthySinceMs = last?.report.Rollout === job.Rollout ? last.healthySinceMs : undefined;
        const streaks = {
          noNodesSinceMs: job.NoNodes ? (last?.noNodesSinceMs ?? nowMs) : undefined,
          healthySinceMs: isHealthy ? (healthySinceMs ?? nowMs) : undefined,
        };
        return [key, { report: job, ...streaks }];
      }),
    );
  }
}

export function isDraining(report: RegionReport | undefined): boolean {
  return report?.Regions.some(({ Draining }) => Draining) ?? false;
}

/** The region answered, so it is not lost; but it can neither vote nor take over. */
function problemOf(error: unknown): string {
  const isDenied = error instanceof SteppeError && error.code === "permission-denied";
  return isDenied ? PROBLEMS.token : PROBLEMS.noReport;
}
