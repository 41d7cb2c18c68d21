import type { JobRegions, JobStatus } from "@steppe/api-client";
import { statusIn } from "../api/read.ts";
import { healthOf, healthOverRegions, roleOf } from "../job-health.ts";
import { Badge } from "./badge.tsx";

interface JobHealthProps {
  readonly region: string;
  readonly status: JobStatus;
  readonly overall: JobRegions | undefined;
}

/** A job's health and, for a multiregion job, what sets this region apart. */
export function JobHealth({ region, status, overall }: JobHealthProps) {
  const here = overall?.Regions?.find(({ Region }) => Region === region);
  if (overall === undefined || here === undefined) return <Badge status={statusIn(region, healthOf(status))} />;
  const role = roleOf(here);
  return (
    <span class="group">
      <Badge status={healthOverRegions(healthOf(status), here, overall.Status)} />
      {role && <Badge status={role}>{`${region} ${role}`}</Badge>}
    </span>
  );
}
