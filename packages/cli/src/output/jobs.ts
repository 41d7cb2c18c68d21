import type { Connection, Job, JobListStub, JobRegions, ListedReasons, Reason } from "@steppe/api-client";
import { overallHealth } from "./job-regions.ts";
import { tableOf } from "./print.ts";
import { formatTime } from "./time.ts";

export interface HealthSources {
  readonly multiregion: readonly JobRegions[];
  /** Details of the jobs that may be unhealthy. */
  readonly states: ReadonlyMap<JobListStub, ListedReasons>;
  /** The regions that were served from a read replica. */
  readonly copied: readonly string[];
}

/** A table of jobs and their health. It has a Region or Namespace column only if `-region` or `-namespace` is `*`. */
export function jobTable(
  jobs: readonly JobListStub[],
  { region, namespace }: Connection,
  { multiregion, states, copied }: HealthSources,
): string {
  const byName = new Map(multiregion.map((it) => [`${it.Namespace}/${it.ID}`, it]));
  const health = (job: JobListStub) => {
    const { Namespace, ID, Region = region ?? "", Multiregion } = job;
    const whole = Multiregion && byName.get(`${Namespace}/${ID}`);
    if (whole) return overallHealth(whole);
    const local = healthOf(job, states.get(job));
    return copied.includes(Region) ? `unreachable (read replica: ${local})` : local;
  };
  return tableOf(jobs, [
    ["Region", (it) => it.Region, region === "*"],
    ["ID", (it) => it.ID],
    ["Namespace", (it) => it.Namespace, namespace === "*"],
    ["Type", typeOf],
    ["Priority", (it) => it.Priority],
    ["Status", jobStatus],
    ["Submit Date", (it) => formatTime(it.SubmitTime)],
    ["Health", health],
  ]);
}

export const jobStatus = ({ Status, Stop }: Pick<Job, "Status" | "Stop">): string =>
  Stop ? `${Status} (stopped)` : Status;

function typeOf({ Type, Periodic, ParameterizedJob }: JobListStub): string {
  return `${Type}${Periodic ? "/periodic" : ""}${ParameterizedJob ? "/parameterized" : ""}`;
}

const TROUBLES: Readonly<Record<Reason["kind"], string>> = {
  unscheduled: "not scheduled",
  unplaced: "cannot be placed",
  failed: "task failed",
  restarting: "task restarting",
  waiting: "task waiting",
  unhealthy: "unhealthy",
  restarted: "task restarted",
};

/** The Health cell: running and wanted allocations, with the reasons for any shortfall. */
function healthOf({ JobSummary, Stop, Type }: JobListStub, state: ListedReasons | undefined): string {
  const groups = Object.values(JobSummary?.Summary ?? {});
  const sum = (of: "Running" | "Starting" | "Queued" | "Failed" | "Unknown") =>
    groups.reduce((total, group) => total + group[of], 0);
  const active = sum("Running") + sum("Starting") + sum("Queued") + sum("Unknown");
  if (state === undefined) {
    if (active > 0) return `${sum("Running")}/${active} running`;
    return Stop || sum("Failed") === 0 ? "-" : "0 running";
  }
  const wanted = Type === "service" ? state.count : active + state.failed;
  const troubles = [...new Set(state.reasons.map(({ kind }) => TROUBLES[kind]))].join(", ");
  if (wanted === 0) return troubles ? `0 running (${troubles})` : "-";
  return `${sum("Running")}/${wanted} running${troubles && ` (${troubles})`}`;
}
