// The names inside jobs that a fuzzy search finds, indexed so that it need not walk every group and task.
import type { Job, Task, TaskGroup } from "@steppe/proto";
import type { Index, IndexKind, JobView } from "@steppe/state";
import { compareJobs } from "./orders.ts";
import { SortedRows } from "./sorted-rows.ts";

/** Is told a name, and the group and task that contain its bearer. */
type Visit = (name: string, group?: TaskGroup, task?: Task) => void;
type Walk = (job: Job, visit: Visit) => void;

const ofConfig =
  (read: (config: Readonly<Record<string, unknown>>) => unknown): Walk =>
  (job, visit) => {
    for (const group of job.TaskGroups) {
      for (const task of group.Tasks) {
        const value = task.Config && read(task.Config);
        if (typeof value === "string") visit(value, group, task);
      }
    }
  };

/** The search contexts that are parts of jobs. */
export type JobPart = "jobs" | "groups" | "tasks" | "services" | "images" | "commands";

const WALKS: Readonly<Record<JobPart, Walk>> = {
  jobs: (job, visit) => visit(job.Name),
  groups(job, visit) {
    for (const group of job.TaskGroups) visit(group.Name);
  },
  tasks(job, visit) {
    for (const group of job.TaskGroups) for (const task of group.Tasks) visit(task.Name, group);
  },
  services(job, visit) {
    for (const group of job.TaskGroups) {
      for (const service of group.Services) visit(service.Name, group);
      for (const task of group.Tasks) for (const service of task.Services) visit(service.Name, group, task);
    }
  },
  images: ofConfig(({ image }) => image),
  commands: ofConfig(({ command }) => command),
};

export const isJobPart = (context: string): context is JobPart => Object.hasOwn(WALKS, context);

/** Where the job has a part of this name: namespace, job ID, and the names of group and task as far as they apply. */
export function scopesOf(job: Job, part: JobPart, wanted: string): string[][] {
  const scopes: string[][] = [];
  WALKS[part](job, (name, ...around) => {
    if (name === wanted) scopes.push([job.Namespace, job.ID, ...around.flatMap((it) => it?.Name ?? [])]);
  });
  return scopes;
}

export const JOB_NAMES = Object.fromEntries(
  Object.entries(WALKS).map(([part, walk]) => [part, (jobs: Iterable<JobView>) => new JobNames(jobs, walk)]),
) as Readonly<Record<JobPart, IndexKind<JobView, JobNames>>>;

interface Entry {
  readonly name: string;
  readonly lower: string;
  /** Most names are those of one job, which then needs no collection. */
  jobs: JobView | SortedRows<JobView>;
}

/** The distinct names of one kind of part, each with the jobs that have it. */
class JobNames implements Index<JobView> {
  readonly #walk: Walk;
  readonly #entries = new Map<string, Entry>();

  constructor(jobs: Iterable<JobView>, walk: Walk) {
    this.#walk = walk;
    for (const job of jobs) this.add(job);
  }

  add(job: JobView): void {
    for (const name of this.#namesOf(job)) {
      const entry = this.#entries.get(name);
      if (entry === undefined) this.#entries.set(name, { name, lower: name.toLowerCase(), jobs: job });
      else if (entry.jobs instanceof SortedRows) entry.jobs.add(job);
      else entry.jobs = new SortedRows([entry.jobs, job], compareJobs);
    }
  }

  delete(job: JobView): void {
    for (const name of this.#namesOf(job)) {
      const jobs = this.#entries.get(name)?.jobs;
      if (jobs instanceof SortedRows) jobs.delete(job);
      if (!(jobs instanceof SortedRows) || jobs.isEmpty) this.#entries.delete(name);
    }
  }

  /** Visits the names that contain `text` once they are in lower case, with its position. */
  forEachWith(text: string, visit: (name: string, at: number) => void): void {
    for (const { name, lower } of this.#entries.values()) {
      const at = lower.indexOf(text);
      if (at >= 0) visit(name, at);
    }
  }

  /** Sorted by namespace and ID. */
  jobsWith(name: string): Iterable<JobView> {
    const jobs = this.#entries.get(name)?.jobs;
    return jobs instanceof SortedRows ? jobs.from(() => true) : jobs === undefined ? [] : [jobs];
  }

  #namesOf({ job }: JobView): Iterable<string> {
    const names: string[] = [];
    this.#walk(job, (name) => names.push(name));
    return names.length > 1 ? new Set(names) : names;
  }
}
