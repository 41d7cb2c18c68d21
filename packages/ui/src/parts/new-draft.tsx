import type { VNode } from "preact";
import { address, choose } from "../address.ts";
import { about } from "../api/regions.ts";
import { quietApi } from "../api/request.ts";
import { useLoaded } from "../api/use-loaded.ts";
import { type Draft, draftOf } from "../drafts.ts";
import type { Place } from "../place.ts";
import { useRegionNames } from "./region-choice.tsx";

/** The draft of something new, and the choice of where it goes. The address has that until a draft takes it along. */
export function useNewDraft<T extends object>(
  name: string,
  empty: T,
): { draft: Draft<T & Required<Place>>; choice: VNode } {
  const { query } = address.value;
  // All regions have the same namespaces, but a token may be allowed in only some.
  const { value = [] } = useLoaded("namespaces", (signal) => quietApi.call("GET /v1/namespaces", { signal }));
  const namespaces = value.map(({ Name }) => Name);
  const usable = namespaces.includes("default") ? "default" : (namespaces[0] ?? "default");
  const place = { region: query.get("region") || about.value.Region, namespace: query.get("namespace") || usable };
  const draft = draftOf([name], { ...empty, ...place });
  const select = (label: string, chosen: string, names: readonly string[]) => {
    const change = (to: string) => {
      const changes = { [label.toLowerCase()]: to };
      if (draft.isEdited) draft.change(changes as Partial<typeof draft.value>);
      choose(changes);
    };
    return (
      <label class="check">
        {label}
        <select value={chosen} onChange={({ currentTarget }) => change(currentTarget.value)}>
          {[...new Set([...names, chosen])].map((it) => (
            <option key={it}>{it}</option>
          ))}
        </select>
      </label>
    );
  };
  const choice = (
    <span class="filters">
      {select("Region", draft.value.region, useRegionNames())}
      {select("Namespace", draft.value.namespace, namespaces)}
    </span>
  );
  return { draft, choice };
}
