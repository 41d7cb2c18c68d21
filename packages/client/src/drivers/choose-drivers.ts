// Chooses an agent's drivers from its `plugin` blocks and the legacy `options` of its `client` block. Pure.

import { own, quote, SteppeError } from "@steppe/model";
import { didYouMean } from "@steppe/model/did-you-mean";
import { DRIVER_NAMES, type DriverName } from "../config.ts";
import { compileDockerOptions } from "./docker/plugin-options.ts";
import { DriverError } from "./driver.ts";
import { ISOLATED_PLUGIN } from "./exec/exec-driver.ts";
import { PODMAN_PLUGIN } from "./podman/podman-driver.ts";
import { RAW_EXEC_PLUGIN } from "./raw-exec.ts";
import { type OptionTable, readOptions } from "./read-options.ts";

export type PluginBlocks = Readonly<Record<string, Readonly<Record<string, unknown>>>>;

export interface DriverChoice {
  readonly drivers: readonly DriverName[];
  /** An unsafe driver has `enabled: false` if the configuration disables it, in whichever way. */
  readonly driverOptions: PluginBlocks;
  /** Warnings about unknown drivers, and ignored options. */
  readonly warnings: readonly string[];
}

/** Drivers that are disabled by default: they run jobs as the agent's user, or are meant for tests. */
export const UNSAFE_DRIVERS: readonly DriverName[] = ["raw_exec", "mock_driver"];

/** The options of each driver's `plugin` block. Docker's are in docker/plugin-options.ts. */
const BLOCKS: Readonly<Record<Exclude<DriverName, "docker">, OptionTable>> = {
  podman: PODMAN_PLUGIN,
  exec: ISOLATED_PLUGIN,
  java: ISOLATED_PLUGIN,
  raw_exec: RAW_EXEC_PLUGIN,
  mock_driver: { enabled: "bool" },
};

export interface AgentKind {
  /** In dev mode, all drivers and mounts of host paths are enabled by default. */
  readonly dev: boolean;
  readonly hasAccessControl?: boolean;
}

/** Throws a `SteppeError` with code `invalid` for a bad plugin option. */
export function chooseDrivers(
  blocks: PluginBlocks,
  options: Readonly<Record<string, string>>,
  { dev }: AgentKind,
): DriverChoice {
  // Nomad names an external plugin after its program.
  const plugins = Object.fromEntries(
    Object.entries(blocks).map(([name, block]) => [name === "nomad-driver-podman" ? "podman" : name, block]),
  );
  const allowed = listOf(options["driver.allowlist"] ?? options["driver.whitelist"]);
  const denied = listOf(options["driver.denylist"] ?? options["driver.blacklist"]) ?? [];
  const warnings: string[] = [];
  for (const name of new Set([...Object.keys(plugins), ...(allowed ?? []), ...denied])) {
    if (!isDriver(name)) warnings.push(`unknown driver ${quote(name)} is ignored${didYouMean(name, DRIVER_NAMES)}`);
  }
  const driverOptions: Record<string, PluginBlocks[string]> = {
    ...plugins,
    docker: dockerOptions(plugins.docker, options, dev),
  };
  const drivers = DRIVER_NAMES.filter((name) => {
    const isListed = !denied.includes(name) && allowed?.includes(name) !== false;
    if (name === "docker") return isListed;
    const { enabled = options[`driver.${name}.enable`], no_pivot_root } = blockOf(name, plugins);
    if (no_pivot_root) warnings.push(`plugin ${name}: no_pivot_root has no effect`);
    // Podman runs privileged containers for any job, so it requires a `plugin` block, as in Nomad.
    if (name === "podman") return isListed && (dev || plugins.podman !== undefined);
    if (!UNSAFE_DRIVERS.includes(name)) return isListed;
    if (isListed && enabled === undefined) return dev;
    const isEnabled = isListed && /^(1|true)$/i.test(String(enabled));
    driverOptions[name] = { ...plugins[name], enabled: isEnabled };
    return isEnabled;
  });
  return { drivers, driverOptions, warnings };
}

function blockOf(name: Exclude<DriverName, "docker">, plugins: PluginBlocks): Readonly<Record<string, unknown>> {
  try {
    return readOptions(own(plugins, name) ?? {}, own(BLOCKS, name) ?? {}, `plugin ${name}`);
  } catch (error) {
    throw invalid(error);
  }
}

/** Merges Docker's `plugin` block over the legacy options. Throws if the result is invalid. */
function dockerOptions(
  block: PluginBlocks[string] | undefined,
  options: Readonly<Record<string, string>>,
  dev: boolean,
): PluginBlocks[string] {
  const result = { ...olderDockerOptions(options), ...(dev && { volumes: { enabled: true } }), ...block };
  try {
    compileDockerOptions(result);
    return result;
  } catch (error) {
    throw invalid(error);
  }
}

function olderDockerOptions(options: Readonly<Record<string, string>>): Record<string, unknown> {
  const result: Record<string, unknown> = {};
  const endpoint = options["docker.endpoint"];
  const volumes = options["docker.volumes.enabled"];
  const privileged = options["docker.privileged.enabled"];
  const caps = options["docker.caps.allowlist"] ?? options["docker.caps.whitelist"];
  if (endpoint !== undefined) result.endpoint = endpoint;
  if (volumes !== undefined) result.volumes = { enabled: volumes };
  if (privileged !== undefined) result.allow_privileged = privileged;
  if (caps !== undefined) result.allow_caps = caps.split(",");
  return result;
}

function listOf(text: string | undefined): string[] | undefined {
  if (text === undefined || text.trim() === "") return undefined;
  return text.split(",").map((name) => name.trim());
}

function isDriver(name: string): name is DriverName {
  return (DRIVER_NAMES as readonly string[]).includes(name);
}

function invalid(error: unknown): unknown {
  return error instanceof DriverError ? new SteppeError("invalid", error.message) : error;
}
