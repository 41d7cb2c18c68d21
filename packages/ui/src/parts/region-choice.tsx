import { choose } from "../address.ts";
import { quietApi } from "../api/request.ts";
import { useLoaded } from "../api/use-loaded.ts";
import { about, regions } from "../regions.ts";

/** Sorted; those that cannot be reached too. The own one is known at once. */
export function useRegionNames(): readonly string[] {
  const { value } = useLoaded("region names", async (signal) => {
    const known = await quietApi.call("GET /v1/operator/regions", { signal });
    return known.map(({ Name }) => Name);
  });
  return [...new Set([about.value.Region, ...(value ?? regions.value.keys())])].sort();
}

interface RegionChoiceProps {
  readonly names: readonly string[];
  readonly value: string;
  /** Default: all of them may be shown together. */
  readonly one?: boolean;
}

export function RegionChoice({ names, value, one = false }: RegionChoiceProps) {
  if (names.length < 2) return null;
  return (
    <select aria-label="Region" value={value} onChange={({ currentTarget }) => choose({ region: currentTarget.value })}>
      {!one && <option value="">all regions</option>}
      {names.map((name) => (
        <option key={name}>{name}</option>
      ))}
    </select>
  );
}
