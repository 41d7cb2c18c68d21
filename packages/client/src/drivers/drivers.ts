// Which drivers there are, by the names that jobs use.
import type { Clock, Logger } from "@steppe/model";
import type { CompiledConfig } from "../config.ts";
import { DockerDriver } from "./docker/docker-driver.ts";
import { compileDockerOptions } from "./docker/plugin-options.ts";
import type { Driver } from "./driver.ts";
import { ExecDriver } from "./exec/exec-driver.ts";
import { JavaDriver } from "./exec/java-driver.ts";
import { createMockDriver } from "./mock-driver.ts";
import { createRawExecDriver } from "./raw-exec.ts";

export interface DriverParts {
  readonly config: CompiledConfig;
  readonly nodeId: string;
  readonly machine: { readonly cpuTotalMhz: number; readonly coreCount: number };
  readonly clock: Clock;
  readonly logger: Logger;
}

const MAKERS: Readonly<Record<CompiledConfig["drivers"][number], (parts: DriverParts) => Driver>> = {
  docker: ({ config, nodeId, machine, clock, logger }) => {
    const options = compileDockerOptions(config.driverOptions.docker ?? {}, config.hostEnv);
    return new DockerDriver({ options, nodeId, machine, clock, logger, stateDir: config.stateDir });
  },
  exec: ({ clock, logger }) => new ExecDriver(clock, logger),
  java: ({ clock, logger }) => new JavaDriver(clock, logger),
  raw_exec: ({ clock, logger }) => createRawExecDriver(clock, logger),
  mock_driver: ({ clock }) => createMockDriver(clock),
};

/** Throws `DriverError` for options that cannot be read. */
export function createDrivers(parts: DriverParts): ReadonlyMap<string, Driver> {
  return new Map(parts.config.drivers.map((name) => [name, MAKERS[name](parts)]));
}
