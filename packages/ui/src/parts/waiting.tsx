import type { AllocMetric } from "@steppe/api-client";
import { counted } from "@steppe/model/text";
import { placementWords } from "../placement.ts";

/** Why groups find no place. */
export function Waiting({ failures }: { readonly failures: Readonly<Record<string, AllocMetric>> | null }) {
  const groups = Object.entries(failures ?? {});
  if (groups.length === 0) return null;
  return (
    <ul class="waiting">
      {groups.map(([group, failure]) => (
        <li key={group}>
          <strong>{counted(failure.CoalescedFailures + 1, "allocation")}</strong> of task group <strong>{group}</strong>{" "}
          could not be placed:
          <ul>
            {placementWords(failure).map((words) => (
              <li key={words}>{words}</li>
            ))}
          </ul>
        </li>
      ))}
    </ul>
  );
}
