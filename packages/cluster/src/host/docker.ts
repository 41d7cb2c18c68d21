// The engine is reached only through its CLI, which knows the user's contexts and credentials.
import { execFile } from "node:child_process";

/** Runs `docker` and resolves with its trimmed output. Rejects with the engine's message. */
export function docker(...args: readonly string[]): Promise<string> {
  return dockerWith({}, ...args);
}

/** With more variables for the CLI: `--env NAME` passes one to a container without showing it in the process list. */
export function dockerWith(variables: NodeJS.ProcessEnv, ...args: readonly string[]): Promise<string> {
  const options = { env: { ...process.env, ...variables }, maxBuffer: 64 * 1024 * 1024 };
  return new Promise((resolve, reject) => {
    execFile("docker", args, options, (error, stdout, stderr) => {
      if (error === null) resolve(stdout.trim());
      else if (error.code === "ENOENT") reject(new Error("docker is not on PATH: https://docs.docker.com/get-docker"));
      else reject(new Error(`docker ${args[0]}: ${stderr.trim() || `exited with ${error.signal ?? error.code}`}`));
    });
  });
}

export async function engineAddress(): Promise<string> {
  return process.env.DOCKER_HOST || (await docker("context", "inspect", "--format={{.Endpoints.docker.Host}}"));
}

export function linesOf(output: string): string[] {
  return output === "" ? [] : output.split("\n");
}

export interface Inspection {
  /** `running`, `paused`, `exited` …, or `removed`. */
  readonly status: string;
  readonly exitCode: number;
  readonly pid: number;
  readonly startedAt: string;
  /** When it last ended, even if it runs again; "0" if it never has. */
  readonly finishedAt: string;
  /** The host's port for the one that the container publishes; 0: none. */
  readonly publishedPort: number;
  /** `NAME=value`. */
  readonly env: readonly string[];
}

export async function inspect(container: string): Promise<Inspection> {
  try {
    const [{ State, Config, NetworkSettings }] = JSON.parse(await docker("container", "inspect", container));
    const bindings = Object.values<{ HostPort: string }[] | null>(NetworkSettings.Ports ?? {});
    const publishedPort = Number(bindings.flatMap((it) => it ?? [])[0]?.HostPort ?? 0);
    const { Status: status, ExitCode: exitCode, Pid: pid, StartedAt: startedAt } = State;
    const finishedAt = State.FinishedAt.startsWith("0001-") ? "0" : State.FinishedAt;
    return { status, exitCode, pid, startedAt, finishedAt, publishedPort, env: Config.Env };
  } catch (error) {
    if (!/no such container/i.test(String(error))) throw error;
    return { status: "removed", exitCode: -1, pid: 0, startedAt: "", finishedAt: "0", publishedPort: 0, env: [] };
  }
}

export function isUp({ status }: Inspection): boolean {
  return status === "running" || status === "paused";
}

/** Like `Promise.all`, but rejects only once all have ended, so that a clean-up misses nothing that was under way. */
export async function allEnded(work: readonly Promise<unknown>[]): Promise<void> {
  await Promise.allSettled(work);
  await Promise.all(work);
}
