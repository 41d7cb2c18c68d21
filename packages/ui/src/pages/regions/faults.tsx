import type { Operation } from "@steppe/cluster";
import { formatOperation, OPERATIONS } from "@steppe/cluster/operations";
import { useRef } from "preact/hooks";
import { type ClusterEvent, cluster, events, underWay } from "../../api/faults.ts";
import { Ago } from "../../parts/times.tsx";
import { WithCode } from "../../parts/with-code.tsx";
import { OperationForm } from "./operation-form.tsx";

/** The form that injects faults, and their reports, on a cluster that `steppe cluster` runs. */
export function Faults() {
  const status = cluster.value;
  // An undone fault leaves the status before its report is ready.
  const seen = useRef(new Map<number, Operation>());
  if (status === undefined) return null;
  for (const { id, operation } of status.faults) seen.current.set(id, operation);
  const named = (operation: Operation) => {
    const fault = operation.kind === "undo" ? seen.current.get(operation.id) : undefined;
    return `${formatOperation(operation)}${fault ? ` (${formatOperation(fault)})` : ""}`;
  };
  return (
    <section class="card" aria-labelledby="faults">
      <h2 id="faults">Faults</h2>
      <OperationForm status={status} />
      {!status.operations.includes("partition") && (
        <p class="faint">
          For <code>partition</code> and <code>degrade</code>, which affect tasks too, start the cluster with{" "}
          <code>steppe cluster up -network</code> (Linux) or <code>-docker</code>.
        </p>
      )}
      {status.faults.length === 0 && <p class="faint">No active faults.</p>}
      {underWay.value.length > 0 && (
        <p class="loading" role="status">
          Waiting for the report on {underWay.value.map(named).join(", then ")} …
        </p>
      )}
      {events.value.length > 0 && <h3>Reports</h3>}
      <ol class="timeline" aria-live="polite">
        {events.value.map((event) => (
          <Report key={event.id} event={event} />
        ))}
      </ol>
    </section>
  );
}

function Report({ event: { lines, briefLines = lines, time, operation } }: { readonly event: ClusterEvent }) {
  const [first, ...rest] = briefLines;
  return (
    <li class={OPERATIONS[operation.kind].group === "Recovery" ? "good" : "bad"}>
      <strong>{first}</strong> <Ago ms={Date.parse(time)} />
      <ul>
        {rest.map((line) => (
          <li key={line}>
            <WithCode text={line} />
          </li>
        ))}
      </ul>
    </li>
  );
}
