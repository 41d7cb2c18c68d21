/** Says what a list over all regions lacks. */
export function Missing({ regions = [] }: { readonly regions: readonly string[] | undefined }) {
  if (regions.length === 0) return null;
  return (
    <p class="problem" role="status">
      This list is incomplete: no data from {regions.length === 1 ? "region" : "regions"} {regions.join(", ")}.
      Allocations there may still be running.
    </p>
  );
}
