import type { Deployment } from "@steppe/api-client";
import { shortId, tableOf } from "./print.ts";
import { formatTime } from "./time.ts";

/** A table of each group's progress. Columns that no group needs are omitted. */
export function deployedGroups({ TaskGroups }: Deployment): string {
  const groups = Object.entries(TaskGroups ?? {}).sort(([a], [b]) => (a < b ? -1 : 1));
  const hasCanaries = groups.some(([, { DesiredCanaries }]) => DesiredCanaries > 0);
  return tableOf(groups, [
    ["Task Group", ([name]) => name],
    ["Auto Revert", ([, it]) => it.AutoRevert, groups.some(([, it]) => it.AutoRevert)],
    ["Promoted", ([, it]) => (it.DesiredCanaries > 0 ? it.Promoted : "N/A"), hasCanaries],
    ["Desired", ([, it]) => it.DesiredTotal],
    ["Canaries", ([, it]) => (it.DesiredCanaries > 0 ? it.DesiredCanaries : "N/A"), hasCanaries],
    ["Placed", ([, it]) => it.PlacedAllocs],
    ["Healthy", ([, it]) => it.HealthyAllocs],
    ["Unhealthy", ([, it]) => it.UnhealthyAllocs],
    ["Progress Deadline", ([, it]) => formatTime(it.RequireProgressBy)],
  ]);
}

export function deploymentFacts(deployment: Deployment, verbose = false): [string, string | number][] {
  return [
    ["ID", shortId(deployment.ID, verbose)],
    ["Job ID", deployment.JobID],
    ["Job Version", deployment.JobVersion],
    ["Status", deployment.Status],
    ["Description", deployment.StatusDescription],
  ];
}
