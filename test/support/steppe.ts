// The command as a process of its own. Whole clusters are started by `@steppe/cluster`.
import { execFile } from "node:child_process";
import { steppeCommand } from "@steppe/cluster/internal";
import { Process } from "./process.ts";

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

/** Runs a command to its end, whatever its exit code. */
export async function runSteppe(
  args: readonly string[],
  env: NodeJS.ProcessEnv = {},
  stdin = "",
): Promise<{ readonly code: unknown; readonly output: string }> {
  const [command = "", ...first] = await steppeCommand();
  return await new Promise((resolve) => {
    const child = execFile(command, [...first, ...args], { env: { ...process.env, ...env } }, (error, stdout, stderr) =>
      resolve({ code: error?.code ?? 0, output: stdout + stderr }),
    );
    child.stdin?.on("error", () => {}).end(stdin);
  });
}

/** Starts an agent on free ports, and resolves once it serves. `args` must include `-dev` or a configuration. */
export function startAgent(...args: readonly string[]): Promise<Agent> {
  return startAgentWith({}, ...args);
}

export async function startAgentWith(env: NodeJS.ProcessEnv, ...args: readonly string[]): Promise<Agent> {
  const process = await startSteppe(["agent", "-log-json", ...FREE_PORTS, ...args], env);
  const { http } = await process.line(({ msg }) => msg === "agent started");
  return { process, http: `http://${http}` };
}
