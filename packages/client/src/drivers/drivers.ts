// The built-in drivers, keyed by the names that jobs use.
import { type Clock, type Logger, own } from "@steppe/model";
import type { CompiledConfig } from "../config.ts";
import { removeAbandonedCgroups } from "./cgroups.ts";
import { DockerDriver } from "./docker/docker-driver.ts";
import { compileDockerOptions } from "./docker/plugin-options.ts";
import type { Driver } from "./driver.ts";
import { ExecDriver, ISOLATED_PLUGIN } from "./exec/exec-driver.ts";
import { JavaDriver } from "./exec/java-driver.ts";
import { createMockDriver } from "./mock-driver.ts";
import { PODMAN_PLUGIN, PodmanDriver } from "./podman/podman-driver.ts";
import { createRawExecDriver, RAW_EXEC_PLUGIN } from "./raw-exec.ts";
import { type Options, type OptionTable, readOptions } from "./read-options.ts";

export interface DriverParts {
  readonly config: CompiledConfig;
  readonly nodeId: string;
  readonly nodeAddress: string;
  readonly machine: { readonly cpuTotalMhz: number; readonly coreCount: number };
  readonly clock: Clock;
  readonly logger: Logger;
}

const MAKERS: Readonly<Record<CompiledConfig["drivers"][number], (parts: DriverParts) => Driver>> = {
  docker: ({ config, nodeId, nodeAddress, machine, clock, logger }) => {
    const options = compileDockerOptions(config.driverOptions.docker ?? {}, config.hostEnv);
    return new DockerDriver({ options, nodeId, nodeAddress, machine, clock, logger, stateDir: config.stateDir });
  },
  podman: (parts) => new PodmanDriver(parts, pluginOf(parts, "podman", PODMAN_PLUGIN), parts.config.hostEnv),
  exec: (parts) => new ExecDriver(parts, pluginOf(parts, "exec", ISOLATED_PLUGIN)),
  java: (parts) => new JavaDriver(parts, pluginOf(parts, "java", ISOLATED_PLUGIN)),
  raw_exec: (parts) => createRawExecDriver(parts, pluginOf(parts, "raw_exec", RAW_EXEC_PLUGIN)),
  mock_driver: ({ clock }) => createMockDriver(clock),
};

function pluginOf<T extends OptionTable>({ config }: DriverParts, name: string, table: T): Options<T> {
  return readOptions(own(config.driverOptions, name) ?? {}, table, `plugin ${name}`);
}

/** Throws `DriverError` for invalid plugin options. */
export function createDrivers(parts: DriverParts): ReadonlyMap<string, Driver> {
  removeAbandonedCgroups(parts.clock.wallNs() / 1e6);
  return new Map(parts.config.drivers.map((name) => [name, MAKERS[name](parts)]));
}
