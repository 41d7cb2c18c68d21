// The Docker engine is changed only through its CLI, which knows the user's contexts and credentials. The frequent
// questions go to its API, because each `docker` process costs 30 ms of CPU time. An engine that hangs would hang its
// caller, so every call has a deadline.
//
// testcontainers would not do. It ties containers and networks to a test session, whereas a cluster outlives its
// command, and another process can adopt it. It cannot give a subnet fixed addresses, or pause, kill and start a
// container. It ignores the user's Docker context, and would bring over a hundred packages. A Compose file would have
// one topology and fixed ports.
import { type ChildProcessByStdio, execFile, execFileSync, spawn } from "node:child_process";
import type { Readable } from "node:stream";
import { readEngine } from "./engine-api.ts";

export interface DockerOptions {
  /** Extra environment variables. `--env NAME` passes one to a container without showing it in the process list. */
  readonly env?: NodeJS.ProcessEnv;
  /** Default: 2 minutes, which is enough for a busy engine to create or remove thirty containers. */
  readonly timeoutMs?: number;
  readonly signal?: AbortSignal | undefined;
}

export interface StreamOptions extends DockerOptions {
  /** Runs `docker` outside this process's group, where the terminal's Ctrl-C does not reach it. */
  readonly ignoresInterrupt?: boolean;
}

/** For calls whose duration depends on the user's image, command or data. */
export const LONG: DockerOptions = { timeoutMs: 3_600_000 };
/** The exit code of a container that SIGKILL has ended. */
export const KILLED_CODE = 137;
const TIMEOUT_MS = 120_000;
const PAUSE_ATTEMPTS = 30;
/** How long reads keep to the address of the user's Docker context, which only the CLI can tell. */
const CONTEXT_MS = 10_000;

let context: { readonly address: Promise<string>; readonly atMs: number } | undefined;

/** Runs `docker` and resolves with its trimmed output. Rejects with the engine's message. */
export function docker(...args: readonly string[]): Promise<string> {
  return dockerWith({}, ...args);
}

export function dockerWith(options: DockerOptions, ...args: readonly string[]): Promise<string> {
  return new Promise((resolve, reject) => {
    execFile("docker", args, { ...limits(options), maxBuffer: 64 * 1024 * 1024 }, (error, stdout, stderr) => {
      if (error === null) resolve(stdout.trim());
      else if (error.code === "ENOENT") reject(new Error("docker is not on PATH: https://docs.docker.com/get-docker"));
      else if (error.killed) reject(timedOut(args, options));
      else reject(new Error(`docker ${args[0]}: ${stderr.trim() || `exited with ${error.signal ?? error.code}`}`));
    });
  });
}

export async function dockerLines(...args: readonly string[]): Promise<string[]> {
  return linesOf(await docker(...args));
}

/** A synchronous `dockerLines`, for exit handlers. */
export function dockerLinesSync(args: readonly string[], input: Buffer | string = ""): string[] {
  return linesOf(execFileSync("docker", args, { ...limits({}), input, encoding: "utf8", stdio: "pipe" }).trim());
}

/** Runs `docker`, lets `read` consume its output as it comes, and resolves with the exit code. */
export async function streamDocker(
  options: StreamOptions,
  args: readonly string[],
  read: (child: ChildProcessByStdio<null, Readable, Readable>) => unknown,
): Promise<number | null> {
  const detached = options.ignoresInterrupt;
  const child = spawn("docker", args, { ...limits(options), detached, stdio: ["ignore", "pipe", "pipe"] });
  const exited = new Promise<number | null>((resolve, reject) => {
    child.on("error", reject).once("close", resolve);
    child.once("exit", () => {
      if (!child.killed) return;
      // A plugin such as buildx may keep the pipes open after the CLI was killed.
      for (const pipe of [child.stdout, child.stderr]) pipe.destroy();
      reject(timedOut(args, options));
    });
  });
  return (await Promise.all([exited, read(child)]))[0];
}

/** Retries, because with cgroups v1, runc gives up pausing a container that waits too long for a CPU. */
export async function pauseContainer(
  container: string,
  options: DockerOptions = {},
  engine: readonly string[] = [],
): Promise<string> {
  for (let attempt = 1; ; attempt++) {
    try {
      return await dockerWith(options, ...engine, "pause", container);
    } catch (error) {
      if (String(error).includes("already paused")) return container;
      if (attempt >= PAUSE_ATTEMPTS || !String(error).includes("unable to freeze")) throw error;
    }
  }
}

export async function engineAddress(): Promise<string> {
  return process.env.DOCKER_HOST || (await docker("context", "inspect", "--format={{.Endpoints.docker.Host}}"));
}

function recentAddress(): Promise<string> {
  if (process.env.DOCKER_HOST) return engineAddress();
  const atMs = performance.now();
  if (context === undefined || atMs - context.atMs > CONTEXT_MS) context = { address: engineAddress(), atMs };
  return context.address;
}

/** Docker's filters, such as `{ label: ["name=value"] }`. */
export type Filters = Readonly<Record<string, readonly string[]>>;

/** Resolves with the JSON at a path of the engine's API, or with undefined if there is no such object. */
async function ask<T>(path: string): Promise<T | undefined> {
  const signal = AbortSignal.timeout(TIMEOUT_MS);
  const { status, body } = await readEngine(await recentAddress(), path, signal).catch(async (error: Error) => {
    if (signal.aborted) throw timedOut(["inspect"], {});
    // The CLI says better why it cannot reach the engine.
    await docker("ps", "--quiet");
    throw new Error(`the Docker engine did not respond: ${error.message}`);
  });
  if (status === 200) return JSON.parse(body);
  if (status !== 404) throw new Error(`the Docker engine responded to ${path} with ${status}: ${body.trim()}`);
  return undefined;
}

async function list<T>(path: string, filters: Filters): Promise<T> {
  const found = await ask<T>(`${path}filters=${encodeURIComponent(JSON.stringify(filters))}`);
  if (found === undefined) throw new Error(`the Docker engine has no ${path}`);
  return found;
}

export interface ListedContainer {
  readonly id: string;
  readonly name: string;
  /** Docker's status, such as `running`. */
  readonly status: string;
  readonly labels: Readonly<Record<string, string>>;
}

/** As `docker ps --all`. */
export async function listContainers(filters: Filters): Promise<ListedContainer[]> {
  type Listed = { Id: string; Names: string[] | null; State: string; Labels: Record<string, string> | null };
  return (await list<Listed[]>("/containers/json?all=1&", filters)).map(({ Id, Names, State, Labels }) => ({
    id: Id,
    // A link gives a container a further name, below that of the other container.
    name: Names?.find((it) => it.lastIndexOf("/") === 0)?.slice(1) ?? "",
    status: State,
    labels: Labels ?? {},
  }));
}

export type Kind = "container" | "volume" | "network" | "image";

/** The name of an image is `repository:tag`. */
export async function listNames(kind: Kind, filters: Filters): Promise<string[]> {
  type Named = { Name: string }[];
  switch (kind) {
    case "container":
      return (await listContainers(filters)).map(({ name }) => name);
    case "volume":
      return ((await list<{ Volumes: Named | null }>("/volumes?", filters)).Volumes ?? []).map(({ Name }) => Name);
    case "network":
      return (await list<Named>("/networks?", filters)).map(({ Name }) => Name);
    case "image":
      return (await list<{ RepoTags: string[] | null }[]>("/images/json?", filters)).flatMap((it) => it.RepoTags ?? []);
  }
}

export interface ContainerInspection {
  /** Docker's status, such as `running`, `paused` or `exited`; `removed` if the container does not exist. */
  readonly status: string;
  readonly exitCode: number;
  readonly pid: number;
  readonly startedAt: string;
  /** When the container last exited, even if it has since restarted; "0" if it never has. */
  readonly finishedAt: string;
  /** The host port of the container's first published port; 0 if it publishes none. */
  readonly publishedPort: number;
  /** Environment variables, as `NAME=value`. */
  readonly env: readonly string[];
}

interface RawInspection {
  readonly State: { Status: string; ExitCode: number; Pid: number; StartedAt: string; FinishedAt: string };
  readonly Config: { readonly Env: readonly string[] };
  readonly NetworkSettings: { readonly Ports: Record<string, { HostPort: string }[] | null> | null };
}

export async function inspect(container: string): Promise<ContainerInspection> {
  const [found] = await inspectAll<RawInspection>([container]);
  if (found === undefined)
    return { status: "removed", exitCode: -1, pid: 0, startedAt: "", finishedAt: "0", publishedPort: 0, env: [] };
  const { State, Config, NetworkSettings } = found;
  const bindings = Object.values(NetworkSettings.Ports ?? {});
  const publishedPort = Number(bindings.flatMap((it) => it ?? [])[0]?.HostPort ?? 0);
  const { Status: status, ExitCode: exitCode, Pid: pid, StartedAt: startedAt } = State;
  const finishedAt = State.FinishedAt.startsWith("0001-") ? "0" : State.FinishedAt;
  return { status, exitCode, pid, startedAt, finishedAt, publishedPort, env: Config.Env };
}

/** The raw `docker inspect` records. Objects that no longer exist are skipped. */
export async function inspectAll<T>(ids: readonly string[], kind: Kind = "container"): Promise<T[]> {
  const suffix = kind === "container" || kind === "image" ? "/json" : "";
  const found = await Promise.all(ids.map((id) => ask<T>(`/${kind}s/${encodeURIComponent(id)}${suffix}`)));
  return found.filter((it) => it !== undefined);
}

/** Quotes one field of `--mount`. */
export function csvField(field: string): string {
  return `"${field.replaceAll('"', '""')}"`;
}

export function isUp({ status }: Pick<ContainerInspection, "status">): boolean {
  return status === "running" || status === "paused";
}

/** Unlike `isUp`, also true for a container that its restart policy is about to start. */
export function isLive(status: string): boolean {
  return ["running", "paused", "restarting"].includes(status);
}

function limits({ env, timeoutMs: timeout = TIMEOUT_MS, signal }: DockerOptions) {
  return { env: { ...process.env, ...env }, timeout, killSignal: "SIGKILL", signal } as const;
}

function timedOut([command]: readonly string[], { timeoutMs = TIMEOUT_MS }: DockerOptions): Error {
  return new Error(
    `docker ${command} did not finish within ${timeoutMs / 1000} s: check that the Docker engine responds`,
  );
}

function linesOf(output: string): string[] {
  return output === "" ? [] : output.split("\n");
}
