// The Consul template functions that can be served either by Consul or from the region's variables and services.
import type { Functions } from "@steppe/template";
import { exploded, listOf, textOf, wholeOf } from "@steppe/template/functions";

export interface Pair {
  readonly Path: string;
  /** `Path` without the requested prefix. */
  readonly Key: string;
  readonly Value: string;
}

export interface FoundService {
  readonly Name: string;
  readonly Tags: readonly string[];
  readonly Port: bigint;
  readonly ServiceMeta: ReadonlyMap<string, unknown>;
}

/** The functions' data source. Each method returns its latest result, or an empty value before the first one. */
export interface ConsulData {
  /** With `waits`, the template is not rendered until the key exists. */
  key(path: string, waits: boolean): string | undefined;
  below(prefix: string, waits: boolean): readonly Pair[];
  service(text: string): readonly FoundService[];
  services(place: string): readonly { readonly Name: string; readonly Tags: readonly string[] }[];
}

export function consulFunctions(data: ConsulData): Functions {
  const pairs = (prefix: unknown, waits: boolean) =>
    data.below(
      textOf(prefix)
        .trim()
        .replace(/^\/+|\/+$/g, ""),
      waits,
    );
  const isChild = ({ Key }: Pair) => Key !== "" && !Key.includes("/");
  return {
    service: (...words) => (words[0] === "" ? [] : data.service(words.map(textOf).join("|"))),
    services: (...words) => data.services(words.map(textOf).join("")),
    key: (path) => data.key(textOf(path), true) ?? "",
    keyExists: (path) => data.key(textOf(path), false) !== undefined,
    keyOrDefault: (path, other) => data.key(textOf(path), false) ?? textOf(other),
    ls: (prefix) => pairs(prefix, false).filter(isChild),
    safeLs: (prefix) => pairs(prefix, true).filter(isChild),
    tree: (prefix) => pairs(prefix, false),
    safeTree: (prefix) => pairs(prefix, true),
    byKey: (list) => {
      const nested = (listOf(list) as readonly Pair[]).filter(({ Key }) => /\/./.test(Key));
      const folders = Map.groupBy(nested, ({ Key }) => Key.slice(0, Key.indexOf("/")));
      const inside = (folder: string) => (pair: Pair) => {
        const Key = pair.Key.slice(folder.length + 1);
        return [Key, { ...pair, Key }] as const;
      };
      return new Map([...folders].map(([folder, all]) => [folder, new Map(all.map(inside(folder)))]));
    },
    byMeta: (keys, services) => {
      const keyOf = (it: FoundService) =>
        textOf(keys)
          .split(",")
          .map((key) => metaPart(it, key));
      return grouped(services as readonly FoundService[], (it) => [keyOf(it).join("_")]);
    },
    explode: (list) => exploded((listOf(list) as readonly Pair[]).map(({ Key, Value }) => [Key, Value] as const)),
    byTag: (services) => grouped(services as readonly FoundService[], ({ Tags }) => Tags),
    byPort: (services) => grouped(services as readonly FoundService[], ({ Port }) => [String(Port)]),
  };
}

/** One component of a `byMeta` group name. With `|int`, it is zero-padded so that groups sort numerically. */
function metaPart({ ServiceMeta }: FoundService, key: string): string {
  const value = String(ServiceMeta.get(key.replace(/\|int$/, "")) ?? "");
  return (key.endsWith("|int") ? String(wholeOf(value || "0")).padStart(5, "0") : value || `_no_${key}_`).replace(
    /[^\w-]/g,
    "_",
  );
}

function grouped<T>(items: readonly T[], keysOf: (item: T) => readonly string[]): Map<string, T[]> {
  const groups = new Map<string, T[]>();
  for (const item of items) for (const key of keysOf(item)) groups.set(key, [...(groups.get(key) ?? []), item]);
  return groups;
}
