// The command as a process of its own. Whole clusters are started by `@steppe/cluster`.
import { steppeCommand } from "@steppe/cluster/internal";
import { Process } from "./process.ts";

const START_TIMEOUT_MS = 60_000;
const FREE_PORTS = ["-http-port", "0", "-rpc-port", "0"];

export interface Agent {
  readonly process: Process;
  /** `http://host:port`. */
  readonly http: string;
}

export async function startSteppe(args: readonly string[], env: NodeJS.ProcessEnv = {}): Promise<Process> {
  const [command = "", ...first] = await steppeCommand();
  return new Process("steppe", command, [...first, ...args], { env });
}

/** `-dev` or a configuration is in the arguments. Ports are free ones; resolves once it answers. */
export async function startAgent(...args: readonly string[]): Promise<Agent> {
  const process = await startSteppe(["agent", "-log-json", ...FREE_PORTS, ...args]);
  const { http } = await process.line(({ msg }) => msg === "agent started", START_TIMEOUT_MS);
  return { process, http: `http://${http}` };
}
