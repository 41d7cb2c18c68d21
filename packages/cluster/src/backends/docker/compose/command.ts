// Runs the user's installed Docker Compose, so that Compose files are interpreted exactly as without Steppe.
import { execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { createInterface } from "node:readline";
import { text } from "node:stream/consumers";
import { promisify } from "node:util";
import { sendSignal } from "../../../host/process-table.ts";

export interface CommandOptions {
  readonly cwd?: string | undefined;
  readonly input?: string;
  readonly signal?: AbortSignal | undefined;
  /** Called with each line of Compose's standard error. */
  readonly onLine?: (line: string) => void;
}

const CANDIDATES = [["docker", "compose"], ["docker-compose"]] as const;
const LAST_LINES = 12;

let found: Promise<readonly string[]> | undefined;

/** Runs Compose and resolves with its standard output. Rejects with the last lines of its standard error. */
export async function compose(args: readonly string[], options: CommandOptions = {}): Promise<string> {
  const { cwd, input, signal, onLine } = options;
  found ??= findCompose();
  const [program = "", ...first] = await found;
  signal?.throwIfAborted();
  // Detached, so that an abort can kill the whole process group: `docker` runs Compose as a child process, which would
  // otherwise keep creating containers.
  const child = spawn(program, [...first, "--ansi=never", ...args], { cwd, detached: true });
  const kill = (): void => void (child.pid !== undefined && sendSignal(-child.pid, "SIGKILL"));
  signal?.addEventListener("abort", kill);
  child.stdin.on("error", () => undefined).end(input);
  const lines: string[] = [];
  createInterface({ input: child.stderr }).on("line", (line) => {
    lines.push(line.trim());
    onLine?.(line);
  });
  const [output, [code]] = await Promise.all([text(child.stdout), once(child, "close")]).finally(() =>
    signal?.removeEventListener("abort", kill),
  );
  signal?.throwIfAborted();
  if (code === 0) return output;
  const reasons = lines.filter((line) => line !== "" && !isProgress(line) && warningIn(line) === undefined);
  throw new Error(`docker compose: ${reasons.slice(-LAST_LINES).join("\n") || `exited with ${code}`}`);
}

/** Whether the line is a progress message, such as `Container shop-db-1 Started`. */
export function isProgress(line: string): boolean {
  return /^\s*(Container|Network|Volume|Image) \S+\s+\w+\s*$/.test(line);
}

export function warningIn(line: string): string | undefined {
  return /level=warning msg="(.*)"/.exec(line)?.[1]?.replaceAll('\\"', '"');
}

/** Finds the command for Compose 2 or later. Compose 1 cannot print its configuration as JSON. */
async function findCompose(): Promise<readonly string[]> {
  for (const [program, ...first] of CANDIDATES) {
    const { stdout } = await promisify(execFile)(program, [...first, "version"]).catch(() => ({ stdout: "" }));
    if (stdout.startsWith("Docker Compose version")) return [program, ...first];
  }
  found = undefined;
  throw new Error("a Compose file requires Docker Compose 2 or later: https://docs.docker.com/compose/install");
}
