import { explainPlan, type JobPlanResponse, type ParsedJob, type Unplaced } from "@steppe/api-client";
import { counted } from "@steppe/model/text";
import { useMemo } from "preact/hooks";
import { quietApi } from "../api/request.ts";
import { useLoaded } from "../api/use-loaded.ts";
import { placementWords } from "../placement.ts";

/** Why groups find no place. */
export function UnplacedGroups({ unplaced }: { readonly unplaced: readonly Unplaced[] }) {
  if (unplaced.length === 0) return null;
  return (
    <ul class="waiting">
      {unplaced.map(({ group, metric, cause }) => (
        <li key={group}>
          {metric === undefined ? (
            "The job"
          ) : (
            <>
              <strong>{counted(metric.CoalescedFailures + 1, "allocation")}</strong> of task group{" "}
              <strong>{group}</strong>
            </>
          )}{" "}
          could not be placed: {cause}.{metric && <div class="faint">{placementWords(metric).join(" ")}</div>}
        </li>
      ))}
    </ul>
  );
}

interface PlanPlacementProps {
  /** The region that made the plan. */
  readonly region: string;
  readonly job: ParsedJob;
  readonly plan: JobPlanResponse;
}

let plansSeen = 0;

/** Whether a plan places all of the job, and if not, why. */
export function PlanPlacement({ region, job, plan }: PlanPlacementProps) {
  const number = useMemo(() => ++plansSeen, [plan]);
  const { value } = useLoaded(`placement ${region} ${number}`, (signal) =>
    explainPlan(quietApi.with({ region, signal }), job, plan),
  );
  if (value === undefined) return <p class="loading">Checking the placement …</p>;
  return value.length > 0 ? <UnplacedGroups unplaced={value} /> : <p class="good">All allocations can be placed.</p>;
}
