import { address, choose } from "../address.ts";
import { about } from "../api/regions.ts";
import { quietApi } from "../api/request.ts";
import { useLoaded } from "../api/use-loaded.ts";
import type { Place } from "../place.ts";
import { useRegionNames } from "./region-choice.tsx";

export interface ChosenPlace extends Required<Place> {
  readonly regions: readonly string[];
  readonly namespaces: readonly string[];
}

/** Where something new goes. The address has the choice. By default, it is a namespace that the token can use. */
export function useChosenPlace(): ChosenPlace {
  const { query } = address.value;
  const region = query.get("region") || about.value.Region;
  // All regions have the same namespaces.
  const { value = [] } = useLoaded("namespaces", (signal) => quietApi.call("GET /v1/namespaces", { signal }));
  const namespaces = value.map(({ Name }) => Name);
  const namespace =
    query.get("namespace") || (namespaces.includes("default") ? "default" : (namespaces[0] ?? "default"));
  return { region, namespace, regions: useRegionNames(), namespaces };
}

export function PlaceChoice({ place: { region, namespace, regions, namespaces } }: { readonly place: ChosenPlace }) {
  const select = (label: "Region" | "Namespace", value: string, names: readonly string[]) => (
    <label class="check">
      {label}
      <select value={value} onChange={({ currentTarget }) => choose({ [label.toLowerCase()]: currentTarget.value })}>
        {[...new Set([...names, value])].map((name) => (
          <option key={name}>{name}</option>
        ))}
      </select>
    </label>
  );
  return (
    <span class="filters">
      {select("Region", region, regions)}
      {select("Namespace", namespace, namespaces)}
    </span>
  );
}
