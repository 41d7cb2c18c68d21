import { isUnreachable } from "../api/region-states.ts";

/** Says what a list over all regions lacks. */
export function Missing({ regions = [] }: { readonly regions: readonly string[] | undefined }) {
  if (regions.length === 0) return null;
  return (
    <p class="problem" role="status">
      This list is incomplete: no data from {regions.length === 1 ? "region" : "regions"} {regions.join(", ")}.{" "}
      {regions.some(isUnreachable)
        ? "Allocations there may still be running."
        : "It did not answer in time, or does not know this token."}
    </p>
  );
}

/** For where a node would look emptier than it is. */
export function PartialList() {
  return <p class="faint">Only allocations in the namespaces that your token can read are shown and counted.</p>;
}
