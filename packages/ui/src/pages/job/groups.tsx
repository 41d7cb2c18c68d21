import { useSignal } from "@preact/signals";
import type { Deployment, Job, JobStatusesJob } from "@steppe/api-client";
import type { JobName } from "../../address.ts";
import { scale } from "../../api/job.ts";
import { isDark } from "../../api/read.ts";
import { Action } from "../../parts/action.tsx";
import { JobBar } from "../../parts/allocation-bar.tsx";
import { Table } from "../../parts/table.tsx";
import { placeText } from "../../place.ts";

interface GroupsProps {
  readonly name: JobName;
  readonly job: Job;
  readonly status: JobStatusesJob;
  readonly deployment: Deployment | null;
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

/** What runs of each group, and its count to change. */
export function Groups({ name, job, status, deployment, reload }: GroupsProps) {
  const canScale = !job.Stop && !isDark(name.region) && ["service", "batch"].includes(job.Type);
  // The servers refuse it then. A deployment that waits for other regions is no obstacle.
  const isBlocked = ["initializing", "running", "paused"].includes(deployment?.Status ?? "");
  return (
    <section class="card" aria-labelledby="groups">
      <h2 id="groups">Task groups</h2>
      <Table heads={["Task group", "Tasks", "Allocations", job.Multiregion ? `Count in ${name.region}` : "Count"]}>
        {(job.TaskGroups ?? []).map(({ Name, Tasks, Count }) => {
          const count = Count ?? 1;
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
                <JobBar
                  region={name.region}
                  status={status}
                  group={Name}
                  wanted={job.Stop ? 0 : (failoverCount(job, status, Name) ?? count)}
                />
              </td>
              <td>
                {canScale ? (
                  <Scale name={name} group={Name} count={count} isBlocked={isBlocked} reload={reload} />
                ) : (
                  count
                )}
              </td>
            </tr>
          );
        })}
      </Table>
      {canScale && isBlocked && <p class="faint">To scale, wait for the deployment to end, or fail it.</p>}
    </section>
  );
}

interface ScaleProps extends Pick<GroupsProps, "name" | "reload"> {
  readonly group: string;
  readonly count: number;
  readonly isBlocked: boolean;
}

function Scale({ name, group, count, isBlocked, reload }: ScaleProps) {
  const typed = useSignal<string | undefined>(undefined);
  const text = typed.value ?? String(count);
  const isChanged = Number(text) !== count || text === "";
  const run = async () => {
    await scale(name, group, Number(text));
    typed.value = undefined;
    reload();
  };
  return (
    <span class="buttons">
      <input
        type="number"
        class="count"
        min={0}
        aria-label={`Count of ${group}`}
        value={text}
        onKeyDown={(event) => {
          if (event.key !== "Enter") return;
          // The rest of the key press would answer the question.
          event.preventDefault();
          event.currentTarget.parentElement?.querySelector<HTMLElement>(".action button")?.click();
        }}
        onInput={({ currentTarget }) => (typed.value = currentTarget.value)}
      />
      <Action
        key={text}
        label={`Scale ${group}`}
        disabled={isBlocked || !isChanged || !/^\d+$/.test(text)}
        confirm={`Scale ${group} from ${count} to ${text} in ${placeText(name)}?`}
        run={run}
      >
        Scale
      </Action>
      {isChanged && <span class="faint">now {count}</span>}
    </span>
  );
}
