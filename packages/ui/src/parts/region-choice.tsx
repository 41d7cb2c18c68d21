import { computed } from "@preact/signals";
import { choose } from "../address.ts";
import { regionStates } from "../api/region-states.ts";
import { about } from "../api/regions.ts";

/** As text, so that a poll that finds the same regions renders nothing again. */
const names = computed(() => JSON.stringify([...new Set([about.value.Region, ...regionStates.value.keys()])].sort()));

/** Sorted; those that cannot be reached too. The own one is known at once. */
export function useRegionNames(): readonly string[] {
  return JSON.parse(names.value) as string[];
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
