// Finds anything by a part of its name, in all regions.

import { useSignal } from "@preact/signals";
import type { FuzzySearchResponse } from "@steppe/api-client";
import { useEffect, useRef } from "preact/hooks";
import { to, toJob } from "../address.ts";
import { type MultiregionLookup, readMultiregionJobs } from "../api/multiregion-jobs.ts";
import { readBody } from "../api/read.ts";
import { EVERYWHERE } from "../api/request.ts";
import { useLoaded } from "../api/use-loaded.ts";
import { listed } from "../listed.ts";
import { homeOf } from "../multiregion.ts";
import { about } from "../regions.ts";
import { Copied } from "./copied.tsx";
import { Problem } from "./problem.tsx";
import { Search } from "./search.tsx";

interface Match {
  readonly key: string;
  readonly kind: string;
  readonly name: string;
  readonly regions: readonly string[];
  readonly href: string;
}

const SHOWN = 20;
const TRACE_ID = /^[0-9a-f]{32}$/;
/** By the API's search context, those that have a page. */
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
  const close = () => dialog.current?.close();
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
        {TRACE_ID.test(text.value) ? (
          <p>
            <a href={to(["traces", text.value])} onClick={close}>
              Show trace {text.value.slice(0, 8)}
            </a>
          </p>
        ) : (
          text.value.length > 1 && <Matches text={text.value} onChosen={close} />
        )}
      </dialog>
    </>
  );
}

function Matches({ text, onChosen }: { readonly text: string; readonly onChosen: () => void }) {
  const loaded = useLoaded(`find ${text}`, async (signal) => {
    const body = { Text: text, Context: "all" } as const;
    const found = readBody("PUT /v1/search/fuzzy", { region: EVERYWHERE, namespace: "*", body, signal });
    return matchesOf(...(await Promise.all([found, readMultiregionJobs(signal)])));
  });
  return (
    <>
      <Problem of={loaded} what="the results" />
      <Copied />
      {loaded.value?.length === 0 && <p class="faint">No results</p>}
      <ul>
        {(loaded.value ?? []).slice(0, SHOWN).map(({ key, kind, name, regions, href }) => (
          <li key={key}>
            <a href={href} onClick={onChosen}>
              {name}
            </a>{" "}
            <span class="faint">
              {kind} in {listed(regions)}
            </span>
          </li>
        ))}
      </ul>
    </>
  );
}

/** What the regions of a multiregion job have in common is one match. */
function matchesOf({ Matches, Regions = {} }: FuzzySearchResponse, multiregionJobOf: MultiregionLookup): Match[] {
  const regions = new Map(Object.entries(Regions));
  const all = Object.entries(Matches).flatMap(([context, matches]) =>
    (matches ?? []).flatMap(({ ID, Scope }, n) => {
      const [kind, region = ""] = [KINDS.get(context), regions.get(context)?.[n]];
      const href = hrefOf(context, ID, Scope ?? [], region, multiregionJobOf);
      return kind === undefined ? [] : [{ key: JSON.stringify([kind, ID, href]), kind, name: ID, region, href }];
    }),
  );
  return [...Map.groupBy(all, ({ key }) => key).values()].flatMap((alike) =>
    alike.slice(0, 1).map((first) => ({ ...first, regions: [...new Set(alike.map(({ region }) => region))] })),
  );
}

function hrefOf(
  context: string,
  id: string,
  [first = "", second = ""]: readonly string[],
  region: string,
  multiregionJobOf: MultiregionLookup,
): string {
  if (context === "nodes") return to(["clients", first], { region });
  if (context === "allocs") return to(["allocations", second], { region });
  const name = { region, namespace: first, id: second || id };
  const overall = multiregionJobOf(name);
  return toJob({ ...name, region: (overall && homeOf(overall, about.value.Region)) ?? region });
}
