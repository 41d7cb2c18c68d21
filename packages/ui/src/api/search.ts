// Finds things in all regions, by a part of their name or the start of their ID.
import { type FuzzySearchResponse, ignoreApiError, type SearchResponse } from "@steppe/api-client";
import { to, toJob, toVariable } from "../address.ts";
import { filterOf } from "../filter.ts";
import { homeOf } from "../multiregion.ts";
import { type MultiregionLookup, readMultiregionJobs } from "./multiregion-jobs.ts";
import { read } from "./read.ts";
import { about } from "./regions.ts";
import { EVERYWHERE, quietApi } from "./request.ts";

export interface Match {
  readonly kind: string;
  readonly name: string;
  readonly regions: readonly string[];
  readonly href: string;
}

export interface Found {
  readonly matches: readonly Match[];
  /** The regions that did not answer. */
  readonly missing: readonly string[];
}

/** Of each list that is searched. */
const LISTED = 10;
const TRACE_ID = /^[0-9a-f]{32}$/;
/** Fewer digits are more likely a part of a name. */
const ID_PREFIX = /^[0-9a-f]{4}[0-9a-f-]*$/;

/** By the API's search context, what is found by name and has a page. */
const NAMED: ReadonlyMap<string, string> = new Map([
  ["jobs", "job"],
  ["nodes", "node"],
  ["groups", "task group"],
  ["tasks", "task"],
  ["services", "service"],
]);

/** The same for what is found by ID, with its page. */
const BY_ID: ReadonlyMap<string, readonly [kind: string, page: string]> = new Map([
  ["allocs", ["allocation", "allocations"]],
  ["nodes", ["node", "clients"]],
  ["evals", ["evaluation", "evaluations"]],
]);

/** The best match comes first. */
export async function search(text: string, signal: AbortSignal): Promise<Found> {
  const id = text.toLowerCase();
  if (TRACE_ID.test(id)) {
    const name = `Show trace ${id.slice(0, 8)}`;
    return { matches: [{ kind: "", name, regions: [], href: to(["traces", id]) }], missing: [] };
  }
  const everywhere = { region: EVERYWHERE, namespace: "*", signal };
  const running = filterOf({ "Name contains": text, ClientStatus: "running" });
  const [named, byId, allocations, variables, multiregionJobOf] = await Promise.all([
    read("PUT /v1/search/fuzzy", { ...everywhere, body: { Text: text, Context: "all" } }),
    ID_PREFIX.test(id) ? read("PUT /v1/search", { ...everywhere, body: { Prefix: id, Context: "all" } }) : undefined,
    // The fuzzy search cannot tell an allocation that has ended, and names no namespace of a variable.
    quietApi
      .call("GET /v1/allocations", { ...everywhere, query: { filter: running, per_page: LISTED } })
      .catch(ignoreApiError),
    quietApi.call("GET /v1/vars", { ...everywhere, query: { prefix: text, per_page: LISTED } }).catch(ignoreApiError),
    readMultiregionJobs(signal),
  ]);
  const all = [
    ...(byId ? idMatches(byId.body) : []),
    ...nameMatches(named.body, multiregionJobOf),
    ...(variables ?? []).map(({ Path, Namespace: namespace, Region: region = "" }) => ({
      kind: kindIn(namespace, "variable"),
      name: Path,
      regions: [region],
      href: toVariable({ region, namespace }, Path),
    })),
    ...(allocations ?? []).map(({ ID, Name, Namespace, Region: region = "" }) => ({
      kind: kindIn(Namespace, `allocation ${ID.slice(0, 8)}`),
      name: Name,
      regions: [region],
      href: to(["allocations", ID], { region }),
    })),
  ];
  // What the regions of a multiregion job have in common is one match.
  const alike = Map.groupBy(all, ({ kind, name, href }) => JSON.stringify([kind, name, href]));
  const matches = [...alike.values()].flatMap((same) =>
    same.slice(0, 1).map((first) => ({ ...first, regions: [...new Set(same.flatMap(({ regions }) => regions))] })),
  );
  const isExact = ({ name }: Match) => Number(name.toLowerCase() === id);
  return { matches: matches.sort((a, b) => isExact(b) - isExact(a)), missing: named.missing };
}

/** The matches of one context, each with its region. */
function inContext<T>(
  {
    Matches,
    Regions = {},
  }: { readonly Matches: Readonly<Record<string, readonly T[] | null>> } & Pick<SearchResponse, "Regions">,
  context: string,
): [match: T, region: string][] {
  const regions = new Map(Object.entries(Regions)).get(context);
  return (new Map(Object.entries(Matches)).get(context) ?? []).map((it, n) => [it, regions?.at(n) ?? ""]);
}

function idMatches(response: SearchResponse): Match[] {
  return [...BY_ID].flatMap(([context, [kind, page]]) =>
    inContext(response, context).map(([id, region]) => ({
      kind,
      name: id,
      regions: [region],
      href: to([page, id], { region }),
    })),
  );
}

function nameMatches(response: FuzzySearchResponse, multiregionJobOf: MultiregionLookup): Match[] {
  return [...NAMED].flatMap(([context, kind]) =>
    inContext(response, context).map(([{ ID: name, Scope }, region]) => {
      const href = hrefOf(context, name, Scope ?? [], region, multiregionJobOf);
      return { kind: context === "nodes" ? kind : kindIn(Scope?.[0], kind), name, regions: [region], href };
    }),
  );
}

function kindIn(namespace: string | undefined, kind: string): string {
  return namespace === "default" ? kind : `${kind} of namespace ${namespace}`;
}

function hrefOf(
  context: string,
  id: string,
  [first = "", second = ""]: readonly string[],
  region: string,
  multiregionJobOf: MultiregionLookup,
): string {
  if (context === "nodes") return to(["clients", first], { region });
  const name = { region, namespace: first, id: second || id };
  const overall = multiregionJobOf(name);
  return toJob({ ...name, region: (overall && homeOf(overall, about.value.Region)) ?? region });
}
