import { readdir, readFile, stat } from "node:fs/promises";
import { join, resolve } from "node:path";
import { PlacedError, parseHcl } from "@steppe/jobspec";
import { decodeUtf8, SteppeError } from "@steppe/model";
import { fileProblem } from "@steppe/runtime/unreadable";
import { type CompiledConfig, compileConfig, type Machine } from "./compile.ts";
import { decodeSettings } from "./decode.ts";
import { readMachine } from "./machine.ts";
import { type ConfigOverrides, settingsOfOverrides } from "./overrides.ts";
import { mergeSettings, NO_SETTINGS, type Settings } from "./settings.ts";

export interface LoadedConfig extends CompiledConfig {
  /** The files that were read, in merge order: later files override earlier ones. */
  readonly files: readonly string[];
}

/**
 * Loads the configuration from files, directories and flags; later sources override earlier ones. A directory
 * contributes its `*.hcl` and `*.json` files, sorted by name, but not its subdirectories.
 * @throws SteppeError `invalid` if a file cannot be read or parsed, or a value is invalid
 */
export async function loadConfig(
  paths: readonly string[],
  overrides: ConfigOverrides = {},
  machine: Machine = readMachine(),
): Promise<LoadedConfig> {
  const read = await readSettings(paths);
  const files = read.map(([file]) => file);
  const merged = withOverrides(
    read.map(([, settings]) => settings),
    overrides,
  );
  // Imported lazily, so that only a joined machine loads its roster's code.
  const compile = merged.options.joined ? (await import("./joined.ts")).compileJoined : compileConfig;
  const { config, warnings } = compile(merged, overrides.dev ?? false, machine);
  const configFiles = [...new Set([...paths, ...files].map((path) => resolve(path)))];
  return { config: { ...config, configFiles }, warnings, files };
}

/** The settings of each file at these paths, in merge order. */
export async function readSettings(paths: readonly string[]): Promise<(readonly [file: string, Settings])[]> {
  const files = (await Promise.all(paths.map(filesOf))).flat();
  const texts = await Promise.all(files.map((file) => readText(file)));
  return files.map((file, i) => [file, parseSettings(texts[i] ?? "", file)]);
}

/** Parses one configuration file, in HCL or JSON. */
export function parseSettings(text: string, filename: string): Settings {
  try {
    return decodeSettings(parseHcl(text, filename, { dialect: "hcl1" }));
  } catch (error) {
    // Such an error goes on to quote its line, which may hold a token or a key.
    throw error instanceof PlacedError ? new SteppeError("invalid", error.message.replace(/\n.*/s, "")) : error;
  }
}

/** The configuration of `-dev` without any files. */
export function devConfig(overrides: ConfigOverrides = {}, machine: Machine = readMachine()): CompiledConfig {
  return compileSettings([], { ...overrides, dev: true }, machine);
}

/** Merges the files' settings in order, applies the flags on top, and compiles the result. */
export function compileSettings(
  written: readonly Settings[],
  overrides: ConfigOverrides,
  machine: Machine,
): CompiledConfig {
  return compileConfig(withOverrides(written, overrides), overrides.dev ?? false, machine);
}

function withOverrides(written: readonly Settings[], overrides: ConfigOverrides): Settings {
  return [...written, settingsOfOverrides(overrides)].reduce(mergeSettings, NO_SETTINGS);
}

async function filesOf(path: string): Promise<string[]> {
  const found = await readable(path, () => stat(path));
  if (!found.isDirectory()) return [path];
  const entries = await readable(path, () => readdir(path, { withFileTypes: true }));
  return entries
    .filter((entry) => !entry.isDirectory() && /\.(hcl|json)$/.test(entry.name) && !isEditorFile(entry.name))
    .map((entry) => join(path, entry.name))
    .sort();
}

/** Matches editors' lock and backup files: `.#x.hcl`, `#x.hcl`, `.x.hcl`. */
function isEditorFile(name: string): boolean {
  return name.startsWith(".") || name.startsWith("#");
}

async function readText(path: string): Promise<string> {
  return decodeUtf8(await readable(path, () => readFile(path)), `configuration ${path}`);
}

async function readable<T>(path: string, read: () => Promise<T>): Promise<T> {
  try {
    return await read();
  } catch (cause) {
    throw new SteppeError("invalid", `configuration ${path} cannot be read: ${fileProblem(path, cause)}`, { cause });
  }
}
