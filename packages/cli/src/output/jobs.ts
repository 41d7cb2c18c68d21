import type { Connection, Job, JobListStub, JobSummary } from "@steppe/api-client";
import { tableOf } from "./print.ts";
import { formatTime } from "./time.ts";

/** With their health; with their region and namespace where several were asked for. */
export function jobTable(
  jobs: readonly (JobListStub & { readonly Region?: string })[],
  { region, namespace }: Connection,
): string {
  return tableOf(jobs, [
    ["Region", (it) => it.Region, region === "*"],
    ["ID", (it) => it.ID],
    ["Namespace", (it) => it.Namespace, namespace === "*"],
    ["Type", typeOf],
    ["Priority", (it) => it.Priority],
    ["Status", jobStatus],
    ["Submit Date", (it) => formatTime(it.SubmitTime)],
    ["Health", (it) => healthOf(it.JobSummary ?? undefined)],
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
