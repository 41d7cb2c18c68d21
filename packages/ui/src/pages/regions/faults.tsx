import type { ClusterStatus } from "@steppe/cluster";
import { describeContainers, formatOperation, isUndoneBy, OPERATIONS } from "@steppe/cluster/operations";
import { type ClusterEvent, cluster, events, perform, underWay } from "../../api/faults.ts";
import { Action } from "../../parts/action.tsx";
import { Ago } from "../../parts/times.tsx";
import { OperationForm } from "./operation-form.tsx";

/** What is broken, and what came of it: on a cluster that `steppe cluster` runs. */
export function Faults() {
  const status = cluster.value;
  if (status === undefined) return null;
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
      <h3 id="in-effect">Active faults</h3>
      <InEffect faults={status.faults} />
      {underWay.value.length > 0 && (
        <p class="loading" role="status">
          Waiting for the report on {underWay.value.map(formatOperation).join(", then ")} …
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

function InEffect({ faults }: Pick<ClusterStatus, "faults">) {
  if (faults.length === 0) return <p class="faint">No active faults.</p>;
  return (
    <>
      <ul class="in-effect" aria-labelledby="in-effect">
        {faults.map(({ id, operation, containers }) => (
          <li key={id} class="buttons">
            <span class="faint">{id}</span>
            <code>{formatOperation(operation)}</code>
            {OPERATIONS[operation.kind].counterpart && <span class="faint">does not affect tasks</span>}
            {containers && <span class="faint">{describeContainers(containers)}</span>}
            <Action label={`Undo ${formatOperation(operation)}`} run={() => perform({ kind: "undo", id })}>
              Undo
            </Action>
          </li>
        ))}
      </ul>
      {faults.some(({ operation }) => isUndoneBy(operation.kind, "heal")) && (
        <Action run={() => perform({ kind: "heal" })}>Heal all links</Action>
      )}
    </>
  );
}

function Report({ event: { lines, time, operation } }: { readonly event: ClusterEvent }) {
  const [first, ...rest] = lines;
  return (
    <li class={OPERATIONS[operation.kind].group === "Recovery" ? "good" : "bad"}>
      <strong>{first}</strong> <Ago ms={Date.parse(time)} />
      <ul>
        {rest.map((line) => (
          <li key={line}>{line.split("`").map((text, n) => (n % 2 === 0 ? text : <code key={text}>{text}</code>))}</li>
        ))}
      </ul>
    </li>
  );
}
