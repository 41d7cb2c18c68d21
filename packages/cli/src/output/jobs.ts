import type { Connection, InRegion, Job, JobListStub, JobRegions, JobSummary } from "@steppe/api-client";
import { overallHealth } from "./job-regions.ts";
import { tableOf } from "./print.ts";
import { formatTime } from "./time.ts";

/** With their health; with their region and namespace where several were asked for. `copied`: regions read from a copy. */
export function jobTable(
  jobs: readonly InRegion<JobListStub>[],
  { region, namespace }: Connection,
  multiregion: readonly JobRegions[],
  copied: readonly string[],
): string {
  const byName = new Map(multiregion.map((it) => [`${it.Namespace}/${it.ID}`, it]));
  const health = ({ Namespace, ID, Region = region ?? "", Multiregion, JobSummary }: InRegion<JobListStub>) => {
    const whole = Multiregion && byName.get(`${Namespace}/${ID}`);
    if (whole) return overallHealth(whole);
    const local = healthOf(JobSummary ?? undefined);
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

/** How many instances run of those that should. */
function healthOf(summary: JobSummary | undefined): string {
  const groups = Object.values(summary?.Summary ?? {});
  const sum = (of: "Running" | "Starting" | "Queued" | "Failed" | "Lost" | "Unknown") =>
    groups.reduce((total, group) => total + group[of], 0);
  const wanted = sum("Running") + sum("Starting") + sum("Queued") + sum("Unknown");
  if (wanted === 0) return "-";
  return `${sum("Running")}/${wanted} running`;
}
