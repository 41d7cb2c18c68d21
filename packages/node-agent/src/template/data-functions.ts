// The template functions that read the region's variables and services.
import type { ServiceRegistration, Variable, VariableMetadata } from "@steppe/proto";
import { type Functions, GoMap, STRING } from "@steppe/template";
import { textOf, wholeOf } from "@steppe/template/functions";
import type { Query } from "../query.ts";
import type { LastKnown } from "./last-known.ts";
import type { Queries } from "./queries.ts";

/**
 * Returns a query's latest result, or undefined before the first one. The template is not rendered until there is a
 * result, and `isEnough` accepts it.
 */
export type Ask = <T>(query: Query<T>, isEnough?: (value: T) => boolean) => T | undefined;

export function dataFunctions(queries: Queries, ask: Ask, lastKnown: LastKnown): Functions {
  const isThere = <T>(value: T | undefined) => value !== undefined;
  return {
    nomadVar: (path) => itemsOf(ask(queries.variable(textOf(path)), isThere)),
    nomadVarExists: (path) => ask(queries.variable(textOf(path))) !== undefined,
    nomadVarList: (prefix = "") => (ask(queries.variables(textOf(prefix))) ?? []).map(metadataOf),
    nomadVarListSafe: (prefix = "") =>
      (ask(queries.variables(textOf(prefix)), (found) => found.length > 0) ?? []).map(metadataOf),
    nomadService: (...args) => nomadService(queries, ask, lastKnown, args),
    nomadServices: (region = "") =>
      (ask(queries.services(textOf(region).replace("@", ""))) ?? []).map(({ ServiceName, Tags }) => ({
        Name: ServiceName,
        Tags: Tags.toSorted(),
      })),
  };
}

function itemsOf(variable: Variable | undefined): GoMap {
  const entries = Object.entries(variable?.Items ?? {}).sort(([a], [b]) => (a < b ? -1 : 1));
  const metadata = () => variable && metadataOf(variable);
  const methods = {
    ItemsMap: () => new Map(entries),
    Keys: () => entries.map(([key]) => key),
    Metadata: metadata,
    Parent: () => variable && { ...metadataOf(variable), Items: itemsOf(variable) },
    Tuples: () => entries.map(([K, V]) => ({ K, V })),
    Values: () => entries.map(([, value]) => value),
  };
  const item = (Key: string, Value: string) => ({ Key, Value, Metadata: metadata, [STRING]: () => Value });
  return new GoMap(
    entries.map(([key, value]) => [key, item(key, value)]),
    { methods, zero: item("", "") },
  );
}

function metadataOf({
  Namespace,
  Path,
  CreateIndex,
  ModifyIndex,
  CreateTime,
  ModifyTime,
}: VariableMetadata | Variable) {
  const times = { CreateTime: BigInt(CreateTime), ModifyTime: BigInt(ModifyTime) };
  const indexes = { CreateIndex: BigInt(CreateIndex), ModifyIndex: BigInt(ModifyIndex) };
  return { Namespace, Path, ...indexes, ...times, [STRING]: () => Path };
}

interface Service {
  readonly Tags: readonly string[];
  readonly Port: bigint;
}

/** Takes `[tag.]name[@region][|filter]`. `nomadService 2 "key" "name"` picks two instances, stable for that key. */
function nomadService(queries: Queries, ask: Ask, lastKnown: LastKnown, args: readonly unknown[]): Service[] {
  if (args.length !== 1 && args.length !== 3)
    throw new Error("expected arguments <service> or <count> <key> <service>");
  const choose = args.length === 3 ? `${wholeOf(args[0])}|${textOf(args[1])}` : "";
  const [service = "", ...filters] = textOf(args.at(-1)).split("|");
  const { tag, name, at } = serviceName(service);
  const filter = filters.map((it) => it.trim()).join("|");
  if (filter === "all" || filter === "all|passing") {
    if (choose !== "" || at !== "")
      throw new Error('the service filter "all" cannot be combined with a count or @region');
    const found = ask(queries.serviceInAllRegions(name, tag, filter !== "all", lastKnown)) ?? [];
    // Only "all" lookups get `Region`: elsewhere a new field would change the `toJSON` output of existing templates.
    return found.map((it) => ({ ...sharedFields(it), Region: it.Region }));
  }
  const options = filters.length === 0 ? { choose } : { choose, tag, only: filterOf(filter) };
  const found = ask(queries.service(name, at, options)) ?? [];
  return found.filter((it) => tag === "" || it.Tags.includes(tag)).map(sharedFields);
}

function filterOf(text: string): "passing" | "nearest" {
  if (text === "passing" || text === "nearest") return text;
  throw new Error(
    `unknown service filter ${JSON.stringify(text)}: expected "passing", "nearest" (which implies "passing"), "all" or "all|passing"`,
  );
}

export function sharedFields(it: ServiceRegistration) {
  const { ID, ServiceName: Name, NodeID: Node, Address, Datacenter, JobID, AllocID } = it;
  return { ID, Name, Node, Address, Port: BigInt(it.Port), Datacenter, Tags: it.Tags.toSorted(), JobID, AllocID };
}

export function serviceName(text: string): { readonly tag: string; readonly name: string; readonly at: string } {
  const [, tag = "", name, at = ""] = /^(?:([^@]+)\.)?([^.@]+)(?:@(.+))?$/.exec(text.trim()) ?? [];
  if (name === undefined) throw new Error(`invalid format: ${JSON.stringify(text)}; expected [tag.]name[@region]`);
  return { tag, name, at };
}
