import { CLIENT_STATUSES } from "@steppe/model";
import { address, type JobName } from "../../address.ts";
import { eventTopic } from "../../api/changes.ts";
import { EVERYWHERE } from "../../api/request.ts";
import { filterOf } from "../../filter.ts";
import { AllocationList } from "../../parts/allocation-list.tsx";
import { Choice } from "../../parts/choice.tsx";

interface JobAllocationsProps {
  readonly name: JobName;
  readonly groups: readonly string[];
  readonly isMultiregion: boolean;
}

/** Of one job, newest first. */
export function JobAllocations({ name, groups, isMultiregion }: JobAllocationsProps) {
  const { query } = address.value;
  const [status, group] = [query.get("status") ?? "", query.get("group") ?? ""];
  const filter = filterOf({ JobID: name.id, ClientStatus: status, TaskGroup: group });
  return (
    <section class="card" aria-labelledby="allocations">
      <div class="title">
        <h2 id="allocations">Allocations{isMultiregion && " in all regions"}</h2>
        <span class="filters">
          <Choice label="Status" all="any status" options={CLIENT_STATUSES} value={status} name="status" />
          {groups.length > 1 && (
            <Choice label="Task group" all="all task groups" options={groups} value={group} name="group" />
          )}
        </span>
      </div>
      <AllocationList
        region={isMultiregion ? EVERYWHERE : name.region}
        namespace={name.namespace}
        filter={filter}
        topic={eventTopic("Allocation", name.id)}
      />
    </section>
  );
}
