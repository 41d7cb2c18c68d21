import { describeContainers, formatOperation, isUndoneBy, OPERATIONS } from "@steppe/cluster/operations";
import { to } from "../address.ts";
import { cluster, perform } from "../api/faults.ts";
import { Action } from "./action.tsx";

/** The faults of a local cluster. They are above every page, because they explain what it shows. */
export function ActiveFaults({ withLink }: { readonly withLink: boolean }) {
  const faults = cluster.value?.faults ?? [];
  if (faults.length === 0) return null;
  return (
    <div class="banner buttons" role="status">
      <strong class="bad">{faults.length === 1 ? "Active fault" : "Active faults"}</strong>
      <ul class="buttons" aria-label="Active faults">
        {faults.map(({ id, operation, containers }) => (
          <li key={id} class="buttons">
            <span class="faint">#{id}</span>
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
        <Action run={() => perform({ kind: "heal" })}>Heal all links and APIs</Action>
      )}
      {withLink && <a href={to(["regions"])}>Show reports</a>}
    </div>
  );
}
