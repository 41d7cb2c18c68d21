import type { JobRegions } from "@steppe/api-client";
import { to } from "../../address.ts";
import { listed } from "../../listed.ts";
import { isMoving, takersOf } from "../../multiregion.ts";
import { Badge } from "../../parts/badge.tsx";
import { JobLink } from "../../parts/job-link.tsx";

const SHOWN = 8;

/** The jobs that other regions run in this one's place. Those that are not healthy come first. */
export function MovedJobs({ region, jobs }: { readonly region: string; readonly jobs: readonly JobRegions[] }) {
  const moved = jobs
    .map((job) => ({ ...job, takers: takersOf(job, region), verb: isMoving(job) ? "is moving" : "moved" }))
    .filter(({ takers }) => takers.length > 0)
    .sort((a, b) => Number(a.Status === "healthy") - Number(b.Status === "healthy"));
  if (moved.length === 0) return null;
  return (
    <ul class="servers" aria-label={`Jobs that moved from ${region}`}>
      {moved.slice(0, SHOWN).map(({ Namespace, ID, Status, takers, verb }) => (
        <li key={`${Namespace} ${ID}`}>
          <span>
            <JobLink name={{ region: takers[0] ?? "", namespace: Namespace, id: ID }} /> {verb} to {listed(takers)}
          </span>
          <Badge status={Status} />
        </li>
      ))}
      {moved.length > SHOWN && (
        <li>
          <a href={to(["jobs"], { region })}>and {moved.length - SHOWN} more</a>
        </li>
      )}
    </ul>
  );
}
