// Chooses an agent's drivers from its `plugin` blocks and the legacy `options` of its `client` block. Pure.

import { own, setOwn } from "@steppe/model";
import { didYouMean } from "@steppe/model/did-you-mean";
import { DRIVER_NAMES, type DriverName } from "../config.ts";
import {
  type ClientOptions,
  checkClientOptions,
  type Layer,
  listOf,
  olderLayers,
  type Refuse,
} from "./client-options.ts";
import { userCheck } from "./denied-users.ts";
import { compileDockerOptions, DOCKER_PLUGIN } from "./docker/plugin-options.ts";
import { DriverError } from "./driver.ts";
import { ISOLATED_PLUGIN } from "./exec/exec-driver.ts";
import { PODMAN_PLUGIN } from "./podman/podman-driver.ts";
import { RAW_EXEC_PLUGIN } from "./raw-exec.ts";
import { type OptionTable, readOptions } from "./read-options.ts";

type Block = Readonly<Record<string, unknown>>;
export type PluginBlocks = Readonly<Record<string, Block>>;

export interface DriverChoice {
  readonly drivers: readonly DriverName[];
  /** An unsafe driver has `enabled: false` if the configuration disables it, in whichever way. */
  readonly driverOptions: PluginBlocks;
}

/** Drivers that are disabled by default: they run jobs as the agent's user, or are meant for tests. */
export const UNSAFE_DRIVERS: readonly DriverName[] = ["raw_exec", "mock_driver"];

const TABLES: Readonly<Record<DriverName, OptionTable>> = {
  docker: DOCKER_PLUGIN,
  podman: PODMAN_PLUGIN,
  exec: ISOLATED_PLUGIN,
  java: ISOLATED_PLUGIN,
  raw_exec: RAW_EXEC_PLUGIN,
  mock_driver: { enabled: "bool" },
};

/** Settings that would not take effect, and what to do instead. */
const REFUSALS: readonly (readonly [isSet: (block: Block) => unknown, remedy: string])[] = [
  [(it) => it.no_pivot_root, "no_pivot_root is not supported: remove it"],
  [(it) => it.recover_stopped, "recover_stopped is not supported: remove it, and a task restarts in a new container"],
  [(it) => it.socket && it.socket_path, "socket_path cannot be combined with socket blocks: move it into one"],
  [(it) => it.enforce_limits && it.no_cgroups, "enforce_limits needs cgroups: remove it or no_cgroups"],
];

/** With `dev`, all drivers and mounts of host paths are enabled by default. */
export function chooseDrivers(
  blocks: PluginBlocks,
  options: ClientOptions,
  dev: boolean,
  refuse: Refuse,
): DriverChoice {
  checkClientOptions(options, refuse);
  const plugins = new Map<DriverName, Layer>(
    Object.entries(blocks).map(([label, block]) => [driverOf(label, refuse), [`plugin.${label}`, block]]),
  );
  const [allowed = [], denied = []] = [listOf(options, "driver.allowlist"), listOf(options, "driver.denylist")];
  const driverOptions: Record<string, Block> = {};
  const drivers = DRIVER_NAMES.filter((name) => {
    const defaults = name === "docker" && dev ? { volumes: { enabled: true } } : {};
    const layers: Layer[] = [...olderLayers(options, name), plugins.get(name) ?? [`plugin.${name}`, {}]];
    const block = layers.reduce<Block>((earlier, layer) => withLayer(name, earlier, layer, refuse), defaults);
    const isUnsafe = UNSAFE_DRIVERS.includes(name);
    const isListed = !denied.includes(name) && (allowed.length === 0 || allowed.includes(name));
    driverOptions[name] = isUnsafe && !isListed ? { ...block, enabled: false } : block;
    // Podman runs privileged containers for any job, so it requires a `plugin` block, as in Nomad.
    if (name === "podman") return isListed && (dev || plugins.has(name));
    return isListed && (!isUnsafe || (block.enabled ?? dev));
  });
  return { drivers, driverOptions };
}

/** Nomad names an external plugin after its program. */
function driverOf(label: string, refuse: Refuse): DriverName {
  const driver = DRIVER_NAMES.find((name) => name === (label === "nomad-driver-podman" ? "podman" : label));
  if (driver !== undefined) return driver;
  const remedy = didYouMean(label, [...DRIVER_NAMES, "nomad-driver-podman"]) || "; remove the block";
  return refuse(`plugin.${label}`, `is not a built-in driver, and Steppe loads no other plugin${remedy}`);
}

/** Merges the layer over `earlier`, option by option, and validates the result. */
function withLayer(name: DriverName, earlier: Block, [path, given]: Layer, refuse: Refuse): Block {
  const block = { ...earlier };
  try {
    for (const [option, value] of Object.entries<unknown>(readOptions(given, TABLES[name], "config"))) {
      const isNested = typeof value === "object" && !Array.isArray(value);
      setOwn(block, option, isNested ? { ...(own(block, option) as object), ...value } : value);
    }
    if (name === "docker") compileDockerOptions(block);
    userCheck(block);
  } catch (error) {
    if (!(error instanceof DriverError)) throw error;
    refuse(path, `is invalid: ${error.message}`);
  }
  const [, remedy] = REFUSALS.find(([isSet]) => isSet(block)) ?? [];
  return remedy === undefined ? block : refuse(path, `is invalid: ${remedy}`);
}
