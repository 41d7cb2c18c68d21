// The built-in drivers, keyed by the names that jobs use.
import { readdirSync } from "node:fs";
import { type Clock, type Logger, own } from "@steppe/model";
import type { CompiledConfig } from "../config.ts";
import { removeAbandonedCgroups } from "./cgroups.ts";
import { UNSAFE_DRIVERS } from "./choose-drivers.ts";
import { disabledDriver } from "./disabled-driver.ts";
import { DockerDriver } from "./docker/docker-driver.ts";
import { compileDockerOptions } from "./docker/plugin-options.ts";
import type { Driver } from "./driver.ts";
import { ExecDriver, ISOLATED_PLUGIN } from "./exec/exec-driver.ts";
import { JavaDriver } from "./exec/java-driver.ts";
import { createMockDriver } from "./mock-driver.ts";
import { PODMAN_PLUGIN, PodmanDriver } from "./podman/podman-driver.ts";
import { createRawExecDriver, RAW_EXEC_PLUGIN } from "./raw-exec.ts";
import { type Options, type OptionTable, readOptions } from "./read-options.ts";

export interface DriverDeps {
  readonly config: CompiledConfig;
  readonly nodeId: string;
  readonly nodeAddress: string;
  readonly machine: { readonly cpuTotalMhz: number; readonly coreCount: number };
  readonly clock: Clock;
  readonly logger: Logger;
}

const MAKERS: Readonly<Record<CompiledConfig["drivers"][number], (deps: DriverDeps) => Driver>> = {
  docker: ({ config, nodeId, nodeAddress, machine, clock, logger }) => {
    const options = compileDockerOptions(config.driverOptions.docker ?? {}, config.hostEnv);
    return new DockerDriver({ options, nodeId, nodeAddress, machine, clock, logger, stateDir: config.stateDir });
  },
  podman: (deps) => new PodmanDriver(deps, pluginOf(deps, "podman", PODMAN_PLUGIN), deps.config.hostEnv),
  exec: (deps) => new ExecDriver(deps, pluginOf(deps, "exec", ISOLATED_PLUGIN)),
  java: (deps) => new JavaDriver(deps, pluginOf(deps, "java", ISOLATED_PLUGIN)),
  raw_exec: (deps) => createRawExecDriver(deps, pluginOf(deps, "raw_exec", RAW_EXEC_PLUGIN)),
  mock_driver: ({ clock }) => createMockDriver(clock),
};

function pluginOf<T extends OptionTable>({ config }: DriverDeps, name: string, table: T): Options<T> {
  return readOptions(own(config.driverOptions, name) ?? {}, table, `plugin ${name}`);
}

/** Throws `DriverError` for invalid plugin options. */
export function createDrivers(deps: DriverDeps): ReadonlyMap<string, Driver> {
  removeAbandonedCgroups(Date.now());
  const { drivers, driverOptions, allocDir } = deps.config;
  const disabled = UNSAFE_DRIVERS.filter((name) => !drivers.includes(name)).map((name) => {
    // A driver that is disabled only by default was enabled by default in earlier releases.
    const kept = new Set(driverOptions[name]?.enabled === false ? [] : readdirSync(allocDir));
    return disabledDriver(MAKERS[name](deps), kept, deps.logger);
  });
  return new Map([...drivers.map((name) => MAKERS[name](deps)), ...disabled].map((it) => [it.name, it]));
}
