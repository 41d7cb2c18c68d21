// Tracks across a region's job reports how long each job has been healthy, without nodes, or short of instances.
import type { GroupReport, JobReport } from "@steppe/proto";
import { type JobKey, jobKey } from "@steppe/state";
import { type Elapsed, type SavedTimers, UNSAVED } from "../timers.ts";

export interface ObservedJob {
  /**
   * The observed region's latest report on the job. It is kept after contact is lost, because a partitioned region
   * keeps running its instances.
   */
  readonly report: JobReport;
  /** How long the job has continuously had no node in the region; undefined if it has one, or if contact is lost. */
  readonly noNodesForMs: number | undefined;
  /**
   * How long the region has continuously had as many healthy instances as the job's count for that region; undefined if
   * it has fewer, or if contact is lost. A new registration of the job restarts the time.
   */
  readonly healthyForMs: number | undefined;
  /**
   * How long the region has run instances for the same set of other regions; undefined if that set has been empty since
   * contact began.
   */
  readonly sameCoversForMs?: number | undefined;
  /** How many of the group's instances the region has lacked for at least `forMs`. 0 if contact is lost. */
  shortfall(group: string, forMs: number): number;
}

interface Streaks {
  readonly report: JobReport;
  readonly noNodesSinceMs?: number | undefined;
  readonly healthySinceMs?: number | undefined;
  readonly sameCoversSinceMs?: number | undefined;
  /** For each group, element `n` is the time since which the region has been short of at least `n + 1` instances. */
  readonly shortSinceMs?: ReadonlyMap<string, readonly number[]>;
}

export class ObservedJobs {
  #jobs: Map<JobKey, Streaks> = new Map();
  /** The input from which `#jobs` was last computed; undefined while contact with the region is lost. */
  #source: { readonly reports: readonly JobReport[]; readonly isDraining: boolean } | undefined;
  #observedMs = 0;
  #healthRestartedMs: number = -Infinity;
  readonly #timers: SavedTimers;
  readonly #isCovered: (key: JobKey) => boolean;

  /** `isCovered`: whether a failback waits for the job to be healthy. Other jobs' times of health are not saved. */
  constructor(timers: SavedTimers = UNSAVED, isCovered: (key: JobKey) => boolean = () => false) {
    this.#timers = timers;
    this.#isCovered = isCovered;
  }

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
    if (reports !== this.#source?.reports || isDraining !== this.#source.isDraining) {
      const saved = this.#source === undefined ? this.#timers.load() : undefined;
      this.#source = { reports, isDraining };
      this.#jobs = new Map(
        reports.map((report) => {
          const key = jobKey(report.Namespace, report.JobID);
          const startOf = (timer: string) => nowMs - (saved?.get(`${key} ${timer}`) ?? 0);
          return [key, continued(this.#jobs.get(key), report, isDraining, startOf)];
        }),
      );
    }
    this.#save();
  }

  /** Resets `healthyForMs` of all healthy jobs to 0. */
  restartHealth(): void {
    this.#healthRestartedMs = this.#observedMs;
    this.#save();
  }

  /** Clears all timers, because nothing is known about a region while its reports do not arrive. */
  interrupt(): void {
    this.suspend();
    this.#timers.save(() => []);
  }

  /** Stops the timers, as during an election in the region. The next observation resumes them, if it comes soon. */
  suspend(): void {
    if (this.#source === undefined) return;
    this.#source = undefined;
    this.#jobs = new Map([...this.#jobs].map(([key, { report }]) => [key, { report }]));
  }

  #save(): void {
    const [jobs, nowMs, healthRestartedMs] = [this.#jobs, this.#observedMs, this.#healthRestartedMs];
    const isCovered = this.#isCovered;
    this.#timers.save(function* (): Elapsed {
      for (const [key, { report, noNodesSinceMs, healthySinceMs, sameCoversSinceMs, shortSinceMs }] of jobs) {
        if (noNodesSinceMs !== undefined) yield [`${key} ${TIMERS.noNodes}`, nowMs - noNodesSinceMs];
        if (sameCoversSinceMs !== undefined) yield [`${key} ${TIMERS.covers(report)}`, nowMs - sameCoversSinceMs];
        if (healthySinceMs !== undefined && isCovered(key))
          yield [`${key} ${TIMERS.healthy(report)}`, nowMs - Math.max(healthySinceMs, healthRestartedMs)];
        for (const group of report.Groups)
          for (const [n, sinceMs] of shortSinceMs?.get(group.Name)?.entries() ?? [])
            yield [`${key} ${TIMERS.short(group, n)}`, nowMs - sinceMs];
      }
    });
  }
}

/** The names under which a job's timers are saved. */
const TIMERS = {
  noNodes: "no-nodes",
  healthy: ({ Rollout }: JobReport) => `healthy ${Rollout}`,
  covers: ({ Covers }: JobReport) => `covers ${Covers.join()}`,
  short: (group: GroupReport, n: number) => `short ${group.Name} ${extrasOf(group)} ${n}`,
};

/** `startOf`: since when a timer has run that `last` lacks. */
function continued(
  last: Streaks | undefined,
  report: JobReport,
  isDraining: boolean,
  startOf: (timer: string) => number,
): Streaks {
  const isHealthy = !isDraining && !report.NoNodes && report.Groups.every(runsOwnCount);
  const healthySinceMs = last?.report.Rollout === report.Rollout ? last.healthySinceMs : undefined;
  const shortSince = (group: GroupReport) => {
    const lastGroup = last?.report.Groups.find(({ Name }) => Name === group.Name) ?? group;
    // The oldest timers stand for missing extra instances, which the region should run for other regions. When fewer
    // extras are wanted, drop their timers, or the region's own instances would seem to have been missing for that
    // long.
    const dropped = Math.max(0, extrasOf(lastGroup) - extrasOf(group));
    const before = last?.shortSinceMs?.get(group.Name)?.slice(dropped);
    return Array.from({ length: missingIn(group) }, (_, n) => before?.[n] ?? startOf(TIMERS.short(group, n)));
  };
  const hasSameCovers = report.Covers.join() === (last?.report.Covers.join() ?? "");
  return {
    report,
    noNodesSinceMs: report.NoNodes ? (last?.noNodesSinceMs ?? startOf(TIMERS.noNodes)) : undefined,
    healthySinceMs: isHealthy ? (healthySinceMs ?? startOf(TIMERS.healthy(report))) : undefined,
    sameCoversSinceMs: hasSameCovers ? last?.sameCoversSinceMs : startOf(TIMERS.covers(report)),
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
