// Adds time to a region's job reports: for how long each job has been healthy there, without a node, or short.
import type { GroupReport, JobReport } from "@steppe/proto";
import { type JobKey, jobKey } from "@steppe/state";

export interface ObservedJob {
  /** The last one. It outlasts the contact, because a partitioned region keeps what it runs. */
  readonly report: JobReport;
  /** For how long it has had no node without a break; undefined if it has one now, or is not heard. */
  readonly noNodesForMs: number | undefined;
  /** The same for running its own count, healthy, since it got the registration that it reports. */
  readonly healthyForMs: number | undefined;
  /** For how long it has covered the same regions; undefined if it has covered none since it is heard. */
  readonly sameCoversForMs?: number | undefined;
  /** How many of the group's instances it has lacked for at least so long. 0 if it is not heard. */
  shortfall(group: string, forMs: number): number;
}

interface Streaks {
  readonly report: JobReport;
  readonly noNodesSinceMs?: number | undefined;
  readonly healthySinceMs?: number | undefined;
  readonly sameCoversSinceMs?: number | undefined;
  /** By group: since when it has lacked at least one instance, at least two, and so on. */
  readonly shortSinceMs?: ReadonlyMap<string, readonly number[]>;
}

export class ObservedJobs {
  #jobs: Map<JobKey, Streaks> = new Map();
  /** What the streaks were last computed from; undefined while the region is not heard. */
  #source: { readonly reports: readonly JobReport[]; readonly isDraining: boolean } | undefined;
  #observedMs = 0;
  #healthRestartedMs: number = -Infinity;

  get(key: JobKey): ObservedJob | undefined {
    const job = this.#jobs.get(key);
    if (job === undefined) return undefined;
    const ageOf = (sinceMs: number | undefined, notBeforeMs = -Infinity) =>
      sinceMs === undefined ? undefined : this.#observedMs - Math.max(sinceMs, notBeforeMs);
    return {
      report: job.report,
      noNodesForMs: ageOf(job.noNodesSinceMs),
      healthyForMs: ageOf(job.healthySinceMs, this.#healthRestartedMs),
      sameCoversForMs: ageOf(job.sameCoversSinceMs),
      shortfall: (group, forMs) =>
        (job.shortSinceMs?.get(group)?.findLastIndex((sinceMs) => this.#observedMs - sinceMs >= forMs) ?? -1) + 1,
    };
  }

  observe(reports: readonly JobReport[], isDraining: boolean, nowMs: number): void {
    this.#observedMs = nowMs;
    if (reports === this.#source?.reports && isDraining === this.#source.isDraining) return;
    this.#source = { reports, isDraining };
    this.#jobs = new Map(
      reports.map((report) => {
        const key = jobKey(report.Namespace, report.JobID);
        return [key, continued(this.#jobs.get(key), report, isDraining, nowMs)];
      }),
    );
  }

  /** The jobs that are healthy stay so, but their time counts from now. */
  restartHealth(): void {
    this.#healthRestartedMs = this.#observedMs;
  }

  /** Ends all streaks: nothing is known of the time in which a region is not heard. */
  interrupt(): void {
    if (this.#source === undefined) return;
    this.#source = undefined;
    for (const [key, { report }] of this.#jobs) this.#jobs.set(key, { report });
  }
}

function continued(last: Streaks | undefined, report: JobReport, isDraining: boolean, nowMs: number): Streaks {
  const isHealthy = !isDraining && !report.NoNodes && report.Groups.every(runsOwnCount);
  const healthySinceMs = last?.report.Rollout === report.Rollout ? last.healthySinceMs : undefined;
  const shortSince = (group: GroupReport) => {
    const lastGroup = last?.report.Groups.find(({ Name }) => Name === group.Name) ?? group;
    // Extras count as missing first. The time for which it lacked dropped ones must not pass to its own instances.
    const dropped = Math.max(0, extrasOf(lastGroup) - extrasOf(group));
    const before = last?.shortSinceMs?.get(group.Name)?.slice(dropped);
    return Array.from({ length: missingIn(group) }, (_, n) => before?.[n] ?? nowMs);
  };
  return {
    report,
    noNodesSinceMs: report.NoNodes ? (last?.noNodesSinceMs ?? nowMs) : undefined,
    healthySinceMs: isHealthy ? (healthySinceMs ?? nowMs) : undefined,
    sameCoversSinceMs: report.Covers.join() === (last?.report.Covers.join() ?? "") ? last?.sameCoversSinceMs : nowMs,
    shortSinceMs: new Map(report.Groups.map((group) => [group.Name, shortSince(group)])),
  };
}

function runsOwnCount({ Own, Healthy, Current, Added, KeepsEarlier }: GroupReport): boolean {
  return Added || (KeepsEarlier ? Healthy : Current) >= Own;
}

/** An instance that only awaits `min_healthy_time`, or its region's turn in a rollout, is not missing. */
function missingIn({ Wanted, Healthy, Starting, Held }: GroupReport): number {
  return Math.max(0, Wanted - Healthy - Starting - Held);
}

export function extrasOf({ Wanted, Own }: GroupReport): number {
  return Math.max(0, Wanted - Own);
}
