// Prefix search over IDs, and fuzzy search over names.
import { variableName } from "@steppe/access";
import { type Call, compareText, type Steps, setOwn } from "@steppe/model";
import type { FuzzyMatch, QueryOptions, Variable } from "@steppe/proto";
import { inNamespace, namespaceOf } from "@steppe/server";
import type { AllocationView, JobView, StateView, TableName } from "@steppe/state";
import { allVolumes } from "../volumes/find.ts";
import { isJobPart, JOB_NAMES, type JobPart, scopesOf } from "./job-names.ts";
import { nameIndex } from "./name-index.ts";
import { ALLOCATIONS, DEPLOYMENTS, EVALUATIONS, JOBS, type Named, type Orders, VARIABLES } from "./orders.ts";
import { first } from "./paging.ts";
import { policiesOf } from "./scaling-policies.ts";
import { SmallestItems } from "./smallest-items.ts";

/** The most matches returned per context. With more, the context is reported as truncated. */
export const MATCHES_MAX = 20;

/** The contexts of a prefix search. `volumes` and `plugins` are always empty. */
export const CONTEXTS = [
  "allocs",
  "deployment",
  "evals",
  "jobs",
  "namespaces",
  "node_pools",
  "nodes",
  "plugins",
  "scaling_policy",
  "vars",
  "volumes",
  "host_volumes",
] as const;

type Context = (typeof CONTEXTS)[number];

/** The contexts of a fuzzy search, which include parts of jobs, such as groups and tasks. */
export const FUZZY_CONTEXTS: readonly string[] = [
  "jobs",
  "groups",
  "services",
  "tasks",
  "images",
  "commands",
  "classes",
  "evals",
  "deployment",
  "scaling_policy",
  "allocs",
  "nodes",
  "node_pools",
  "plugins",
  "namespaces",
  "vars",
  "volumes",
  "host_volumes",
];

/** The table that each context reads. Contexts that are always empty have no entry. */
export const TABLE_OF: Readonly<Record<string, TableName>> = {
  allocs: "allocations",
  deployment: "deployments",
  evals: "evaluations",
  namespaces: "namespaces",
  node_pools: "node-pools",
  nodes: "nodes",
  host_volumes: "nodes",
  classes: "nodes",
  vars: "variables",
  jobs: "jobs",
  groups: "jobs",
  services: "jobs",
  tasks: "jobs",
  images: "jobs",
  commands: "jobs",
  scaling_policy: "jobs",
};

/** Limits a search to objects that are in the requested namespaces and that the caller may see. */
interface Visible {
  /** The namespace of the request, or `*`. */
  readonly asked: string;
  in(namespace: string): boolean;
  namespace(name: string): boolean;
  readonly nodes: boolean;
  pool(name: string): boolean;
  volume(namespace: string): boolean;
  variable(namespace: string, path: string): boolean;
}

export function visibleTo(query: QueryOptions | undefined, call: Pick<Call, "access">): Visible {
  const { access } = call;
  const isAsked = inNamespace(query, {});
  const mayRead = inNamespace({ Namespace: "*" }, call, "read-job");
  return {
    asked: namespaceOf(query),
    in: (namespace) => isAsked(namespace) && mayRead(namespace),
    namespace: (name) => isAsked(name) && (access?.knows("namespace", name) ?? true),
    nodes: access?.allows("node", "", "read") ?? true,
    pool: (name) => access?.allows("node_pool", name, "read") ?? true,
    volume: (namespace) => isAsked(namespace) && (access?.allows("namespace", namespace, "host-volume-read") ?? true),
    variable: (namespace, path) =>
      isAsked(namespace) && (access?.allows("variables", variableName(namespace, path), "list") ?? true),
  };
}

/** One more than is returned, to tell whether there are more. */
const FOUND_MAX = MATCHES_MAX + 1;

export function prefixSearch(view: StateView, visible: Visible, prefix: string, contexts: readonly Context[]) {
  return resultOf(contexts, (context) => idsWith(prefix, view, visible, context).sort(compareText));
}

/** `find` returns the best matches of a context, in order. */
function resultOf<C extends string, Match>(contexts: readonly C[], find: (context: C) => Match[]) {
  const Matches: Record<string, { Values: Match[] }> = {};
  const Truncations: Record<string, boolean> = {};
  for (const context of contexts) {
    const found = find(context);
    setOwn(Truncations, context, found.length > MATCHES_MAX);
    if (found.length > 0) setOwn(Matches, context, { Values: found.slice(0, MATCHES_MAX) });
  }
  return { Matches, Truncations, Regions: {} };
}

/** The visible IDs that have the prefix, in any order: all of them, or at least the `FOUND_MAX` smallest. */
function idsWith(prefix: string, view: StateView, visible: Visible, context: string): string[] {
  const isVisible = ({ Namespace }: Named) => visible.in(Namespace);
  const firstOf = <Row, Item extends Named>(table: Orders<Row, Item>, where: (item: Item) => boolean = isVisible) =>
    table.firstNames(view, visible.asked, prefix, FOUND_MAX, where);
  switch (context) {
    case "jobs":
      return firstOf(JOBS);
    case "evals":
      return firstOf(EVALUATIONS);
    case "allocs":
      return firstOf(ALLOCATIONS);
    case "deployment":
      return firstOf(DEPLOYMENTS);
    case "vars":
      return firstOf(VARIABLES, ({ Namespace, Path }) => visible.variable(Namespace, Path));
    case "scaling_policy":
      return first(policiesOf(view, prefix).from(), FOUND_MAX, isVisible).map(({ ID }) => ID);
    default:
      return unindexedIds(view, visible, context).filter((id) => id.startsWith(prefix));
  }
}

/** Of the contexts that have few objects. */
function unindexedIds(view: StateView, visible: Visible, context: string): string[] {
  switch (context) {
    case "nodes":
      return visible.nodes ? [...view.nodes.slotOf.keys()] : [];
    case "host_volumes":
      return [...allVolumes(view)].filter(({ Namespace }) => visible.volume(Namespace)).map(({ ID }) => ID);
    case "node_pools":
      return [...view.nodePools.byName.keys()].filter(visible.pool);
    case "namespaces":
      return [...view.namespaces.byName.keys()].filter(visible.namespace);
    default:
      return [];
  }
}

/** Case-insensitive substring search over names. Ranks by the position of the match, then by the name's length. */
export function fuzzySearch(view: StateView, visible: Visible, text: string, contexts: readonly string[]) {
  const lower = text.toLowerCase();
  return resultOf(contexts, (context): FuzzyMatch[] => {
    if (isJobPart(context)) return jobMatches(view, visible, context, lower);
    const found = new SmallestItems<Found & { readonly Scope: string[] }>(FOUND_MAX, better);
    lookAt(view, visible, context, lower, (name, Scope = []) => {
      const match = { name, at: name.toLowerCase().indexOf(lower), Scope };
      if (match.at < 0 || found.isBeyond(match)) return false;
      found.add(match);
      return true;
    });
    return found.sorted().map(({ name, Scope }) => ({ ID: name, Scope }));
  });
}

/** Builds the indexes that a fuzzy search needs, one in each step: each is a pass over a whole table. */
export function* indexingNames(view: StateView, contexts: readonly string[]): Steps<void> {
  for (const context of contexts) {
    if (isJobPart(context)) view.jobs.indexed(JOB_NAMES[context]);
    else if (context === "allocs") view.allocations.indexed(ALLOCATION_GROUPS);
    else continue;
    yield;
  }
}

function jobMatches(view: StateView, visible: Visible, part: JobPart, lower: string): FuzzyMatch[] {
  const names = new SmallestItems<Found & { readonly jobs: Iterable<JobView> }>(FOUND_MAX, better);
  const isVisible = ({ job }: JobView) => visible.in(job.Namespace);
  const index = view.jobs.indexed(JOB_NAMES[part]);
  index.forEachWith(lower, (name, at) => {
    if (names.isBeyond({ name, at, jobs: [] })) return;
    const jobs = first(index.rowsNamed(name), FOUND_MAX, isVisible);
    if (jobs.length > 0) names.add({ name, at, jobs });
  });
  const matches: FuzzyMatch[] = [];
  for (const { name: ID, jobs } of names.sorted()) {
    for (const { job } of jobs) {
      if (matches.length >= FOUND_MAX) return matches;
      for (const Scope of scopesOf(job, part, ID)) matches.push({ ID, Scope });
    }
  }
  return matches;
}

/** Returns whether the name matches, and may be among the best. */
type Look = (name: string, scope?: string[]) => boolean;

/** Shows `look` at least those visible names of the context that can be among the best matches. */
function lookAt(view: StateView, visible: Visible, context: string, lower: string, look: Look): void {
  switch (context) {
    case "evals":
    case "deployment":
    case "scaling_policy":
      // These objects have no name, and match by the prefix of their ID.
      for (const id of idsWith(lower, view, visible, context)) look(id);
      return;
    case "namespaces":
    case "node_pools":
      for (const name of unindexedIds(view, visible, context)) look(name);
      return;
    case "vars": {
      const paths = view.variables.indexed(VARIABLE_PATHS);
      paths.forEachWith(lower, (path) => {
        for (const { Namespace } of paths.rowsNamed(path)) if (visible.variable(Namespace, path)) look(path);
      });
      return;
    }
    case "nodes":
    case "classes":
      for (const node of visible.nodes ? view.nodes.nodes : [])
        if (node !== undefined) look(context === "nodes" ? node.Name : node.NodeClass, [node.ID]);
      return;
    case "allocs":
      lookAtAllocations(view, visible, lower, look);
      return;
    default:
  }
}

const VARIABLE_PATHS = nameIndex<Variable>({
  namesOf: ({ Path }) => [Path],
  compare: (a, b) => compareText(a.Namespace, b.Namespace),
});

/** An allocation's name is `job.group[index]`. Without the index, there are far fewer names. */
const ALLOCATION_GROUPS = nameIndex<AllocationView>({
  namesOf: ({ JobID, TaskGroup }) => [`${JobID}.${TaskGroup}`],
  compare: (a, b) => a.NameIndex - b.NameIndex || a.CreateIndex - b.CreateIndex || compareText(a.ID, b.ID),
});

function lookAtAllocations(view: StateView, visible: Visible, lower: string, look: Look): void {
  const groups = view.allocations.indexed(ALLOCATION_GROUPS);
  const beforeIndex = lower.replace(/(^|\[)\d*\]?$/, "");
  groups.forEachWith(beforeIndex, (group) => {
    // If the text is in the common part, no allocation matches better than those before it.
    const isBestFirst = group.toLowerCase().includes(lower);
    for (const it of groups.rowsNamed(group)) {
      if (visible.in(it.Namespace) && !look(it.Name, [it.Namespace, it.ID]) && isBestFirst) break;
    }
  });
}

interface Found {
  readonly name: string;
  /** Where in the name the text was found: earlier is better. */
  readonly at: number;
}

/** The order of a fuzzy search's matches. */
export function byCloseness(text: string): (a: FuzzyMatch, b: FuzzyMatch) => number {
  const found = ({ ID }: FuzzyMatch): Found => ({ name: ID, at: ID.toLowerCase().indexOf(text.toLowerCase()) });
  return (a, b) => better(found(a), found(b));
}

function better(a: Found, b: Found): number {
  return a.at - b.at || a.name.length - b.name.length || compareText(a.name, b.name);
}
