// Prefix search over IDs, and fuzzy search over names.
import { variableName } from "@steppe/access";
import { type Call, compareText, setOwn } from "@steppe/model";
import type { FuzzyMatch, QueryOptions } from "@steppe/proto";
import { inNamespace } from "@steppe/server";
import type { StateView, TableName } from "@steppe/state";
import { allVolumes } from "../volumes/find.ts";
import { policiesOf } from "./scaling-policies.ts";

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

/** These objects have no name, so a fuzzy search matches them by ID prefix. */
const BY_PREFIX = ["evals", "deployment", "scaling_policy"] as const;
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
    in: (namespace) => isAsked(namespace) && mayRead(namespace),
    namespace: (name) => isAsked(name) && (access?.knows("namespace", name) ?? true),
    nodes: access?.allows("node", "", "read") ?? true,
    pool: (name) => access?.allows("node_pool", name, "read") ?? true,
    volume: (namespace) => isAsked(namespace) && (access?.allows("namespace", namespace, "host-volume-read") ?? true),
    variable: (namespace, path) =>
      isAsked(namespace) && (access?.allows("variables", variableName(namespace, path), "list") ?? true),
  };
}

export function prefixSearch(view: StateView, visible: Visible, prefix: string, contexts: readonly Context[]) {
  const matches: Record<string, { Values: string[] }> = {};
  const truncations: Record<string, boolean> = {};
  for (const context of contexts) {
    const found = new FirstMatches<string>(compareText);
    for (const id of idsOf(view, visible, context)) if (id.startsWith(prefix)) found.add(id);
    const { items, cut } = found.take();
    truncations[context] = cut;
    if (items.length > 0) matches[context] = { Values: items };
  }
  return { Matches: matches, Truncations: truncations, Regions: {} };
}

function* idsOf(view: StateView, visible: Visible, context: Context): Generator<string> {
  switch (context) {
    case "jobs":
      for (const { job } of view.jobs.byKey.values()) if (visible.in(job.Namespace)) yield job.ID;
      return;
    case "evals":
      for (const it of view.evaluations.byId.values()) if (visible.in(it.Namespace)) yield it.ID;
      return;
    case "allocs":
      for (const it of view.allocations.byId.values()) if (visible.in(it.Namespace)) yield it.ID;
      return;
    case "deployment":
      for (const { deployment } of view.deployments.byId.values())
        if (visible.in(deployment.Namespace)) yield deployment.ID;
      return;
    case "nodes":
      if (visible.nodes) yield* view.nodes.slotOf.keys();
      return;
    case "host_volumes":
      for (const { Namespace, ID } of allVolumes(view)) if (visible.volume(Namespace)) yield ID;
      return;
    case "node_pools":
      for (const name of view.nodePools.byName.keys()) if (visible.pool(name)) yield name;
      return;
    case "namespaces":
      for (const name of view.namespaces.byName.keys()) if (visible.namespace(name)) yield name;
      return;
    case "scaling_policy":
      for (const { ID, Namespace } of policiesOf(view)) if (visible.in(Namespace)) yield ID;
      return;
    case "vars":
      for (const it of view.variables.byKey.values()) if (visible.variable(it.Namespace, it.Path)) yield it.Path;
      return;
    default:
  }
}

/** Keeps only the first `MATCHES_MAX` matches in sort order: a short prefix may match a million objects. */
class FirstMatches<T> {
  readonly #compare: (a: T, b: T) => number;
  #items: T[] = [];
  /** The cutoff: matches that sort after this one are discarded. Undefined until the limit is exceeded. */
  #last: T | undefined;
  #cut = false;

  constructor(compare: (a: T, b: T) => number) {
    this.#compare = compare;
  }

  add(item: T): void {
    if (this.#last !== undefined && this.#compare(item, this.#last) > 0) return;
    if (this.#items.push(item) >= KEPT_MAX) this.#trim();
  }

  take(): { items: T[]; cut: boolean } {
    this.#trim();
    return { items: this.#items, cut: this.#cut };
  }

  #trim(): void {
    this.#items.sort(this.#compare);
    if (this.#items.length <= MATCHES_MAX) return;
    this.#items.length = MATCHES_MAX;
    this.#last = this.#items.at(-1);
    this.#cut = true;
  }
}

/** Matches collected before each sort and trim. Sorting rarely keeps the cost per match low. */
const KEPT_MAX = 1_000;

interface Found {
  readonly match: FuzzyMatch;
  /** Where in the name the text was found: earlier is better. */
  readonly at: number;
}

/** Case-insensitive substring search over names. Ranks by the position of the match, then by the name's length. */
export function fuzzySearch(view: StateView, visible: Visible, text: string, contexts: readonly string[]) {
  const found = new Map<string, FirstMatches<Found>>();
  const lower = text.toLowerCase();
  const look = (context: string, ID: string, Scope: readonly string[]) => {
    const at = contexts.includes(context) ? ID.toLowerCase().indexOf(lower) : -1;
    if (at < 0) return;
    const list = found.get(context) ?? new FirstMatches<Found>(better);
    found.set(context, list);
    list.add({ match: { ID, Scope: [...Scope] }, at });
  };
  lookAtObjects(view, visible, look);
  for (const context of ["vars", "node_pools"] as const) {
    if (contexts.includes(context)) for (const id of idsOf(view, visible, context)) look(context, id, []);
  }
  for (const context of BY_PREFIX) {
    if (!contexts.includes(context)) continue;
    for (const id of idsOf(view, visible, context)) if (id.startsWith(lower)) look(context, id, []);
  }
  const matches: Record<string, { Values: FuzzyMatch[] }> = {};
  const truncations: Record<string, boolean> = {};
  for (const context of contexts) {
    const { items, cut } = found.get(context)?.take() ?? { items: [], cut: false };
    setOwn(truncations, context, cut);
    if (items.length > 0) setOwn(matches, context, { Values: items.map(({ match }) => match) });
  }
  return { Matches: matches, Truncations: truncations, Regions: {} };
}

type Look = (context: string, name: string, scope: readonly string[]) => void;

function lookAtObjects(view: StateView, visible: Visible, look: Look): void {
  for (const name of view.namespaces.byName.keys()) if (visible.namespace(name)) look("namespaces", name, []);
  for (const node of visible.nodes ? view.nodes.nodes : []) {
    if (node === undefined) continue;
    look("nodes", node.Name, [node.ID]);
    if (node.NodeClass !== "") look("classes", node.NodeClass, [node.ID]);
  }
  for (const it of view.allocations.byId.values())
    if (visible.in(it.Namespace)) look("allocs", it.Name, [it.Namespace, it.ID]);
  for (const { job } of view.jobs.byKey.values()) {
    if (!visible.in(job.Namespace)) continue;
    const scope = [job.Namespace, job.ID];
    look("jobs", job.Name, scope);
    for (const group of job.TaskGroups) {
      look("groups", group.Name, scope);
      for (const service of group.Services) look("services", service.Name, [...scope, group.Name]);
      for (const task of group.Tasks) {
        look("tasks", task.Name, [...scope, group.Name]);
        const inTask = [...scope, group.Name, task.Name];
        for (const service of task.Services) look("services", service.Name, inTask);
        for (const [context, key] of TASK_CONFIG) {
          const value = (task.Config as Record<string, unknown> | undefined)?.[key];
          if (typeof value === "string") look(context, value, inTask);
        }
      }
    }
  }
}

const TASK_CONFIG = [
  ["images", "image"],
  ["commands", "command"],
] as const;

/** The order of a fuzzy search's matches. */
export function byCloseness(text: string): (a: FuzzyMatch, b: FuzzyMatch) => number {
  const found = (match: FuzzyMatch): Found => ({ match, at: match.ID.toLowerCase().indexOf(text.toLowerCase()) });
  return (a, b) => better(found(a), found(b));
}

function better(a: Found, b: Found): number {
  return a.at - b.at || a.match.ID.length - b.match.ID.length || compareText(a.match.ID, b.match.ID);
}
