import type { AllocMetric } from "@steppe/api-client";
import { placementWords } from "../placement.ts";

/** Why groups find no place. */
export function Waiting({ failures }: { readonly failures: Readonly<Record<string, AllocMetric>> | null }) {
  const groups = Object.entries(failures ?? {});
  if (groups.length === 0) return null;
  return (
    <ul class="waiting">
      {groups.map(([group, failure]) => (
        <li key={group}>
          <strong>
            {failure.CoalescedFailures + 1} of group {group}
          </strong>{" "}
          wait for a place:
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
