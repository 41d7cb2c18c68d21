import { mkdtempSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { basename, dirname, join } from "node:path";
import { freePort } from "@steppe/log/internal";
import { removeFolder } from "../nomad-parity/systems.ts";
import { Machines } from "../support/machines.ts";
import { Process } from "../support/process.ts";

const NODE_COMPILE_CACHE = join(import.meta.dirname, "../../.cache/compile");
/** A node agent's `options`, unless the test gives others. Every release reads this form. */
const DRIVERS = { "driver.raw_exec.enable": "true", "driver.mock_driver.enable": "true" };

/** The path of a `steppe`, or a program with its first arguments. */
export type Command = string | readonly string[];

/** Servers that run their own NATS. At each start, `commandOf` returns the program for the server of that name. */
export function machinesOf(commandOf: (name: string) => Command): Machines {
  return new Machines((file) => {
    const name = basename(file, ".hcl");
    const env = { NODE_COMPILE_CACHE, XDG_STATE_HOME: dirname(file) };
    const [program = "", ...first] = [commandOf(name)].flat();
    return new Process(name, program, [...first, "agent", "-log-json", "-config", file], { env });
  });
}

/** Agents and workers of any version. Each name keeps its data directory and ports from one start to the next. */
export class Site implements AsyncDisposable {
  readonly folder: string = mkdtempSync(join(tmpdir(), "steppe-upgrade-"));
  readonly #ports: Map<string, { http: number; rpc: number }> = new Map();
  readonly #processes: Map<string, Process> = new Map();

  http(name: string): string {
    return `http://127.0.0.1:${this.#ports.get(name)?.http}`;
  }

  rpc(name: string): string {
    return `127.0.0.1:${this.#ports.get(name)?.rpc}`;
  }

  /** Replaces the process of that name, and waits until the new one is ready. */
  async start(name: string, steppe: Command, config: object, role: "agent" | "worker" = "agent"): Promise<Process> {
    const started = await this.spawn(name, steppe, config, role);
    await started.line(({ msg }) => msg === `${role} started`);
    return started;
  }

  /** As `start`, for a process that may never be ready. */
  async spawn(name: string, steppe: Command, config: object, role: "agent" | "worker" = "agent"): Promise<Process> {
    await this.stop(name);
    const ports = this.#ports.get(name) ?? { http: await freePort(), rpc: await freePort() };
    this.#ports.set(name, ports);
    const file = join(this.folder, `${name}.json`);
    const addresses = { bind_addr: "127.0.0.1", ports, advertise: { rpc: this.rpc(name) } };
    const common = { name, data_dir: join(this.folder, name), log_json: true };
    const client = "client" in config && { client: { options: DRIVERS, ...(config.client as object) } };
    writeFileSync(file, JSON.stringify({ ...common, ...addresses, ...config, ...client }));
    const [program = "", ...first] = [steppe].flat();
    const started = new Process(name, program, [...first, role, "-config", file], { env: { NODE_COMPILE_CACHE } });
    this.#processes.set(name, started);
    return started;
  }

  async stop(name: string): Promise<void> {
    await this.#processes.get(name)?.stop();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all([...this.#processes.values()].map((it) => it.kill()));
    removeFolder(this.folder);
  }
}
