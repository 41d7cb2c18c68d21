// Finds anything by a part of its name, in all regions.

import { useSignal } from "@preact/signals";
import type { FuzzyMatches } from "@steppe/api-client";
import { useEffect, useRef } from "preact/hooks";
import { to, toJob } from "../address.ts";
import { readBody } from "../api/read.ts";
import { EVERYWHERE } from "../api/request.ts";
import { useLoaded } from "../api/use-loaded.ts";
import { Copied } from "./copied.tsx";
import { Problem } from "./problem.tsx";
import { Search } from "./search.tsx";

interface Match {
  readonly kind: string;
  readonly name: string;
  readonly region: string;
  readonly href: string;
}

const SHOWN = 20;
/** By the API's search context. */
const KINDS: ReadonlyMap<string, string> = new Map([
  ["nodes", "node"],
  ["allocs", "allocation"],
  ["jobs", "job"],
  ["groups", "task group"],
  ["tasks", "task"],
]);

export function Finder() {
  const dialog = useRef<HTMLDialogElement>(null);
  const text = useSignal("");
  const isOpen = useSignal(false);
  const show = () => {
    isOpen.value = true;
    dialog.current?.showModal();
  };
  const end = () => {
    isOpen.value = false;
    text.value = "";
  };
  useEffect(() => {
    const onKey = (event: KeyboardEvent) => {
      if (event.key !== "k" || !(event.ctrlKey || event.metaKey)) return;
      event.preventDefault();
      show();
    };
    addEventListener("keydown", onKey);
    return () => removeEventListener("keydown", onKey);
  }, []);
  return (
    <>
      <button type="button" onClick={show} title="Ctrl+K">
        Search
      </button>
      <dialog ref={dialog} class="finder" aria-label="Search all regions" onClose={end}>
        {isOpen.value && (
          <Search
            label="Search jobs, tasks, allocations and nodes"
            value=""
            hasFocus
            onChange={(it) => {
              text.value = it.trim();
            }}
          />
        )}
        {text.value.length > 1 && <Matches text={text.value} onChosen={() => dialog.current?.close()} />}
      </dialog>
    </>
  );
}

function Matches({ text, onChosen }: { readonly text: string; readonly onChosen: () => void }) {
  const loaded = useLoaded(`find ${text}`, async (signal) => {
    const body = { Text: text, Context: "all", Namespace: "*" };
    return matchesOf(await readBody("POST /v1/search/fuzzy", { region: EVERYWHERE, namespace: "*", body, signal }));
  });
  return (
    <>
      <Problem of={loaded} what="the results" />
      <Copied />
      {loaded.value?.length === 0 && <p class="faint">No results</p>}
      <ul>
        {(loaded.value ?? []).slice(0, SHOWN).map(({ kind, name, region, href }) => (
          <li key={`${kind} ${region} ${href}`}>
            <a href={href} onClick={onChosen}>
              {name}
            </a>{" "}
            <span class="faint">
              {kind} in {region}
            </span>
          </li>
        ))}
      </ul>
    </>
  );
}

function matchesOf({ Matches, Regions }: FuzzyMatches): Match[] {
  const regions = new Map(Object.entries(Regions));
  return Object.entries(Matches).flatMap(([context, matches]) =>
    matches.flatMap(({ ID, Scope }, n) => {
      const region = regions.get(context)?.[n] ?? "";
      const href = hrefOf(context, ID, Scope ?? [], region);
      return href === undefined ? [] : [{ kind: KINDS.get(context) ?? context, name: ID, region, href }];
    }),
  );
}

/** Undefined where there is no page of it. */
function hrefOf(context: string, id: string, scope: readonly string[], region: string): string | undefined {
  const [first = "", second = ""] = scope;
  switch (context) {
    case "nodes":
      return to(["clients", first], { region });
    case "allocs":
      return to(["allocations", second], { region });
    case "jobs":
    case "groups":
    case "tasks":
      return toJob({ region, namespace: first, id: second || id });
    default:
      return undefined;
  }
}
