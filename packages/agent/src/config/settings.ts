import { formatPlace, type Place } from "@steppe/jobspec";
import { own, SteppeError, setOwn } from "@steppe/model";
import { withoutCredentials } from "@steppe/model/text";
import { FREE, type Table } from "./option.ts";
import { type FileOptions, OPTIONS } from "./options.ts";

/** Parsed options, where each was set, and any warnings. `origins` is keyed by path, such as `server.enabled`. */
export interface Settings {
  readonly options: FileOptions;
  readonly origins: ReadonlyMap<string, Origin>;
  readonly warnings: readonly string[];
}

/** A place in a file, or the command line flag that gave the value. */
export type Origin = Place | { readonly flag: string };

export const NO_SETTINGS: Settings = { options: {}, origins: new Map(), warnings: [] };

type Tree = Readonly<Record<string, unknown>>;

/**
 * Merges as Nomad does: blocks and maps are merged by key, join lists are concatenated, and any other value is replaced
 * by the later one. Unlike in Nomad, a later `false` or 0 overrides too, and a plugin's options are merged.
 */
export function mergeSettings(earlier: Settings, later: Settings): Settings {
  return {
    options: mergeTree(earlier.options, later.options, OPTIONS),
    origins: new Map([...earlier.origins, ...later.origins]),
    warnings: [...earlier.warnings, ...later.warnings],
  };
}

export function mergeTree(earlier: Tree, later: Tree, table: Table): Tree {
  const merged = { ...earlier };
  for (const [name, value] of Object.entries(later))
    setOwn(merged, name, mergeValue(own(earlier, name), value, own(table, name)));
  return merged;
}

function mergeValue(earlier: unknown, later: unknown, option: Table[string] | undefined): unknown {
  if (earlier === undefined || option === undefined) return later;
  if (option === "strings+") return [...(earlier as string[]), ...(later as string[])];
  if (option === "map" || option === FREE) return { ...(earlier as Tree), ...(later as Tree) };
  if (typeof option !== "object") return later;
  if ("block" in option) return mergeTree(earlier as Tree, later as Tree, option.block);
  if (!("labelled" in option)) return later;
  const labels = Object.fromEntries(Object.keys(later as Tree).map((label) => [label, { block: option.labelled }]));
  return mergeTree(earlier as Tree, later as Tree, labels);
}

/** The error for an invalid value. It names the option, and the file position or flag that set it. */
export function settingError(settings: Settings, path: string, message: string): SteppeError {
  const origin = settings.origins.get(path);
  const where = origin === undefined ? "" : `${"flag" in origin ? `flag ${origin.flag}` : formatPlace(origin)}: `;
  return new SteppeError("invalid", `${where}${path} ${withoutCredentials(message)}`);
}
