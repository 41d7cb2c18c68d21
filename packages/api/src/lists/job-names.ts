// The names inside jobs that a fuzzy search finds, indexed so that it need not walk every group and task.
import type { Job, Task, TaskGroup } from "@steppe/proto";
import type { IndexKind, JobView } from "@steppe/state";
import { type NameIndex, nameIndex } from "./name-index.ts";
import { compareJobs } from "./orders.ts";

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

function namesOf({ job }: JobView, walk: Walk): Iterable<string> {
  const names: string[] = [];
  walk(job, (name) => names.push(name));
  return names.length > 1 ? new Set(names) : names;
}

export const JOB_NAMES = Object.fromEntries(
  Object.entries(WALKS).map(([part, walk]) => [
    part,
    nameIndex<JobView>({ namesOf: (job) => namesOf(job, walk), compare: compareJobs }),
  ]),
) as Readonly<Record<JobPart, IndexKind<JobView, NameIndex<JobView>>>>;
