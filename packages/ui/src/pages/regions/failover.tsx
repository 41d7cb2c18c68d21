import type { RegionStatus } from "@steppe/api-client";
import { api } from "../../api/request.ts";
import { Action } from "../../parts/action.tsx";
import { durationText } from "../../parts/times.tsx";

const NO_BREAK_SPACE = "\u00a0";
const JOBS = "the jobs with failover, in all namespaces,";

/** `drained` does not say that the jobs run elsewhere yet, which the list of moved jobs shows for each. */
const MEANINGS: ReadonlyMap<string, string> = new Map([
  ["degraded", "It cannot keep some jobs healthy, so other regions run instances for it."],
  ["draining", "Jobs with failover are moving to other regions."],
  ["drained", "Jobs with failover stay out of it until it is undrained."],
  ["missing", "Its jobs do not fail over unless a majority of regions cannot reach it."],
  ["lost", "A majority of regions cannot reach it, so its jobs with failover move elsewhere."],
  ["failed", "An operator marked it as failed. This ends when it is reachable again."],
]);

interface FailoverProps {
  readonly status: RegionStatus;
  readonly reload: () => void;
}

/** What a region's status means for failover, and the operator's command that applies to it. */
export function Failover({ status, reload }: FailoverProps) {
  const { Name, Status, Problem, Votes } = status;
  const votes = Votes?.map(({ Region, For }) =>
    `${Region} (${durationText(For / 1e6)})`.replaceAll(" ", NO_BREAK_SPACE),
  ).join(", ");
  const command = commandFor(status);
  return (
    <>
      {MEANINGS.has(Status) && <p>{MEANINGS.get(Status)}</p>}
      {votes && <p class="faint">Unreachable from {votes}.</p>}
      {Problem && <p class="warn">Cannot take part in failover: {Problem}</p>}
      {command && (
        // The key withdraws an open question when another command takes its place.
        <Action
          key={command.verb}
          tone={command.verb === "undrain" ? "plain" : "danger"}
          confirm={command.question}
          run={() => api.call(`PUT /v1/operator/region/{id}/${command.verb}`, { id: Name }).then(reload)}
        >
          {command.label} {Name}
        </Action>
      )}
    </>
  );
}

interface Command {
  readonly verb: "drain" | "undrain" | "fail";
  readonly label: string;
  readonly question: string;
}

function commandFor({ Name, Status, Reachable }: RegionStatus): Command | undefined {
  if (Status === "failed") return undefined;
  if (!Reachable || Status === "lost") {
    const question = `Mark region ${Name} as failed? If it is only partitioned, its allocations will run twice.`;
    return { verb: "fail", label: "Fail", question };
  }
  return Status === "draining" || Status === "drained"
    ? { verb: "undrain", label: "Undrain", question: `Move ${JOBS} back to region ${Name}?` }
    : { verb: "drain", label: "Drain", question: `Move ${JOBS} out of region ${Name}?` };
}
