// The form of a variable, new or stored.
import { useSignal } from "@preact/signals";
import { ApiError, type Variable as Stored, unconfirmedRegions } from "@steppe/api-client";
import { useEffect } from "preact/hooks";
import { to, toVariable } from "../address.ts";
import { api, quietApi } from "../api/request.ts";
import { useElsewhere } from "../api/use-elsewhere.ts";
import { isMissing, useLoaded } from "../api/use-loaded.ts";
import { type Draft, draftOf } from "../drafts.ts";
import { listed } from "../listed.ts";
import { changedKeys, mapOf, merged, type Pairs } from "../pairs.ts";
import { Action } from "../parts/action.tsx";
import { Discard } from "../parts/discard.tsx";
import { useNewDraft } from "../parts/new-draft.tsx";
import { PairFields } from "../parts/pair-fields.tsx";
import { Problem } from "../parts/problem.tsx";
import { type Place, placeText } from "../place.ts";

/** No event tells of a variable. */
const POLL_MS = 3000;

interface Typed {
  readonly path: string;
  readonly items: Pairs;
  /** The stored items that the draft began with, and their index. That is 0 for a new variable. */
  readonly base: Pairs;
  readonly index: number;
}

function typedOf(path: string, stored: Stored | undefined): Typed {
  const base = Object.entries(stored?.Items ?? {});
  return { path, items: stored ? base : [["", ""]], base, index: stored?.ModifyIndex ?? 0 };
}

export function NewVariable() {
  const { draft, choice } = useNewDraft("new variable", typedOf("", undefined));
  return (
    <>
      <div class="title">
        <h1>New variable</h1>
        {choice}
      </div>
      <Form place={draft.value} draft={draft} stored={undefined} isNew reload={() => {}} />
    </>
  );
}

export function Variable({ region, namespace, path }: Required<Place> & { readonly path: string }) {
  const loaded = useLoaded(
    `variable ${region} ${namespace} ${path}`,
    (signal) => api.call("GET /v1/var/{id}", { region, namespace, id: path, signal }),
    { everyMs: POLL_MS },
  );
  useElsewhere(loaded, async (everywhere) => {
    const variables = await quietApi.call("GET /v1/vars", { ...everywhere, namespace, query: { prefix: path } });
    const found = variables.find(({ Path }) => Path === path);
    return found && toVariable({ region: found.Region ?? region, namespace }, path);
  });
  const { value: stored, reload } = loaded;
  const draft = draftOf(["variable", region, namespace, path], typedOf(path, stored));
  // As after a write whose answer was lost.
  const isStored =
    stored !== undefined &&
    draft.value.index !== stored.ModifyIndex &&
    changedKeys(draft.value.items, Object.entries(stored.Items ?? {})).length === 0;
  useEffect(() => {
    if (isStored) draft.discard();
  }, [isStored]);
  const place = { region, namespace };
  return (
    <>
      <div class="title">
        <h1>{path}</h1>
        <span class="faint">in {placeText(place)}</span>
      </div>
      <Problem
        of={loaded}
        what="the variable"
        gone={`This variable has been deleted.${draft.isEdited ? " Saving your draft creates it again." : ""}`}
      />
      {(stored?.Regions || isMissing(loaded)) && <Unconfirmed place={place} path={path} />}
      {stored?.Lock && <p class="notice">This variable is locked. Only the lock's holder can change it.</p>}
      {(stored || (draft.isEdited && isMissing(loaded))) && (
        <Form place={place} draft={draft} stored={stored} reload={reload} />
      )}
    </>
  );
}

function Unconfirmed({ place, path }: { readonly place: Required<Place>; readonly path: string }) {
  const load = (signal: AbortSignal) => unconfirmedRegions(quietApi.with({ ...place, signal }), path);
  const { value = [] } = useLoaded(`unconfirmed ${placeText(place)} ${path}`, load, { everyMs: POLL_MS });
  return value.length === 0 ? null : (
    <p class="notice" role="status">
      Warning: {value.join("; ")}
    </p>
  );
}

/** Names the items, and not their values, which may be covered. */
function Conflict({ draft, now: { base, index } }: { readonly draft: Draft<Typed>; readonly now: Typed }) {
  const { base: before, items } = draft.value;
  const theirs = changedKeys(before, base);
  const both = changedKeys(before, items).filter((key) => theirs.includes(key));
  return (
    <p class="notice" role="status">
      Someone else has changed {listed(theirs) || "this variable"} since you began your draft.{" "}
      {both.length > 0 && `A merge keeps your version of ${listed(both)}. `}
      <button type="button" onClick={() => draft.change({ items: merged(before, items, base), base, index })}>
        Merge into my draft
      </button>
    </p>
  );
}

interface FormProps {
  readonly place: Required<Place>;
  readonly draft: Draft<Typed>;
  readonly stored: Stored | undefined;
  readonly isNew?: boolean;
  readonly reload: () => void;
}

/** Stored values are covered until somebody looks at them. */
function Form({ place: { region, namespace }, draft, stored, isNew = false, reload }: FormProps) {
  const { path, items, base, index } = draft.value;
  const isOpen = useSignal(isNew);
  const whereOf = (regions: readonly string[]) => placeText({ region: listed(regions), namespace });
  const storedIn = stored?.Regions ?? [region];
  const named = new Map(items)
    .get("steppe_regions")
    ?.split(",")
    .map((it) => it.trim());
  const left = stored && named ? storedIn.filter((it) => !named.includes(it)) : [];
  const isLocked = stored?.Lock !== undefined;
  const write = async (route: "PUT /v1/var/{id}" | "DELETE /v1/var/{id}", cas: number, body?: object) => {
    try {
      await api.call(route, { region, namespace, id: path, query: { cas }, body });
    } catch (error) {
      // The body of a 409 is the stored variable with its values, which must not be shown as the reason.
      if (!(error instanceof ApiError) || error.status !== 409) throw error;
      reload();
      const cause = isNew ? "already exists. Choose another path, or open it from the list" : "has just changed";
      throw new Error(`Nothing was written: ${path} ${cause}.`);
    }
    // The variable's own page says which regions lack the change.
    const isReplicated = stored?.Regions !== undefined || named !== undefined;
    const unconfirmed = isReplicated ? await unconfirmedRegions(quietApi.with({ region, namespace }), path) : [];
    return unconfirmed.length > 0 ? toVariable({ region, namespace }, path) : to(["variables"], { region });
  };
  const save = async () => {
    const Items = mapOf(items, base);
    if (Object.keys(Items).length === 0) throw new Error("A variable needs at least one item.");
    return await draft.submit(() =>
      write("PUT /v1/var/{id}", stored ? index : 0, { Path: path, Namespace: namespace, Items }),
    );
  };
  return (
    <section class="card" aria-label="Items">
      {isNew && (
        <label>
          Path, such as <code>nomad/jobs/web</code> <span class="faint">(letters, digits and - _ ~ /)</span>
          <input
            value={path}
            spellcheck={false}
            autocapitalize="off"
            onInput={({ currentTarget }) => draft.change({ path: currentTarget.value })}
          />
        </label>
      )}
      <PairFields pairs={items} onChange={(it) => draft.change({ items: it })} isCovered={!isOpen.value} />
      {stored && stored.ModifyIndex !== index && <Conflict draft={draft} now={typedOf(path, stored)} />}
      <p class="buttons">
        <Action
          tone="main"
          disabled={path === "" || isLocked || (stored !== undefined && stored.ModifyIndex !== index)}
          confirm={left.length > 0 ? `This deletes ${path} in ${whereOf(left)}. Save it?` : undefined}
          run={save}
        >
          Save in {whereOf(named ?? storedIn)}
        </Action>
        <button type="button" onClick={() => (isOpen.value = !isOpen.value)}>
          {isOpen.value ? "Hide values" : "Show values"}
        </button>
        <Discard draft={draft} />
        {stored && (
          <Action
            tone="danger"
            disabled={isLocked}
            confirm={`Delete ${path} in ${whereOf(storedIn)}?`}
            run={() => draft.submit(() => write("DELETE /v1/var/{id}", stored.ModifyIndex))}
          >
            Delete
          </Action>
        )}
      </p>
    </section>
  );
}
