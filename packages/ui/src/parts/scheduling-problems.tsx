import { cluster } from "../api/faults.ts";
import { schedulingProblems } from "../api/scheduling.ts";
import { Revive } from "./revive.tsx";
import { WithCode } from "./with-code.tsx";

/** The regions that cannot schedule. On a local cluster, each comes with its workers that do not run. */
export function SchedulingProblems() {
  return (
    <>
      {[...schedulingProblems.value].map(([region, problem]) => {
        const parts = cluster.value?.regions.find(({ name }) => name === region)?.parts ?? [];
        const workers = parts.filter(({ role, state }) => role === "worker" && state !== "running");
        // No live region: the text counts seconds, and would be read out at every poll.
        return (
          <div key={region} class="banner buttons">
            <strong class="bad">
              <WithCode text={problem} />
            </strong>
            {workers.map(({ id, state }) => (
              <span key={id} class="buttons">
                {id} is {state} <Revive target={id} state={state} />
              </span>
            ))}
          </div>
        );
      })}
    </>
  );
}
