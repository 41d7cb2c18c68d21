import type { Job, JobStatusesJob } from "@steppe/api-client";
import type { JobName } from "../../address.ts";
import { scale } from "../../api/job.ts";
import { isDark, statusIn } from "../../api/read.ts";
import { Action } from "../../parts/action.tsx";
import { AllocationBar, countBy } from "../../parts/allocation-bar.tsx";
import { Table } from "../../parts/table.tsx";

interface GroupsProps {
  readonly name: JobName;
  readonly job: Job;
  readonly status: JobStatusesJob;
  readonly isMultiregion: boolean;
  readonly reload: () => void;
}

/** Undefined unless failover has changed the counts. The API gives only their sum, so of several groups, what is placed. */
function failoverCount(
  { TaskGroups }: Job,
  { GroupCountSum, Allocs }: JobStatusesJob,
  group: string,
): number | undefined {
  if (TaskGroups?.reduce((sum, { Count }) => sum + (Count ?? 1), 0) === GroupCountSum) return undefined;
  if (TaskGroups?.length === 1) return GroupCountSum;
  return (Allocs ?? []).filter((it) => it.Group === group && ["running", "pending"].includes(it.ClientStatus)).length;
}

/** What runs of each group, with a step more or less of it. */
export function Groups({ name, job, status, isMultiregion, reload }: GroupsProps) {
  const canScale = !job.Stop && !isDark(name.region) && (job.Type === "service" || job.Type === "batch");
  const where = isMultiregion ? ` in ${name.region}` : "";
  return (
    <section class="card" aria-labelledby="groups">
      <h2 id="groups">Task groups</h2>
      <Table heads={["Task group", "Tasks", "Allocations", `>Count${where}`]}>
        {(job.TaskGroups ?? []).map(({ Name, Tasks, Count }) => {
          const count = Count ?? 1;
          const set = (wanted: number) => async () => {
            await scale(name, Name, wanted);
            reload();
          };
          const own = (status.Allocs ?? []).filter(({ Group }) => Group === Name);
          return (
            <tr key={Name}>
              <td>{Name}</td>
              <td>
                {(Tasks ?? []).map((task) => (
                  <div key={task.Name}>
                    {task.Name} <span class="faint">{task.Driver}</span>
                  </div>
                ))}
              </td>
              <td>
                <AllocationBar
                  counts={countBy(own, ({ ClientStatus }) => statusIn(name.region, ClientStatus))}
                  wanted={job.Stop ? 0 : (failoverCount(job, status, Name) ?? count)}
                />
              </td>
              <td class="right">
                {canScale && (
                  <Action disabled={count === 0} label={`Scale ${Name} down by one${where}`} run={set(count - 1)}>
                    −
                  </Action>
                )}{" "}
                <strong class="count">{count}</strong>{" "}
                {canScale && (
                  <Action label={`Scale ${Name} up by one${where}`} run={set(count + 1)}>
                    +
                  </Action>
                )}
              </td>
            </tr>
          );
        })}
      </Table>
    </section>
  );
}
