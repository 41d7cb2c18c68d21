// A cluster that goes on after the command that started it: a process of its own holds it, and its file tells where that
// process listens.
import { spawn } from "node:child_process";
import { existsSync, openSync, readdirSync, readFileSync } from "node:fs";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import {
  claimFolder,
  hasManifest,
  isInUse,
  MANIFEST,
  readManifest,
  releaseFolder,
  reserveEntry,
  resetFolder,
} from "./cluster-folder.ts";
import { steppeCommand } from "./command.ts";
import { openControls } from "./control-server.ts";
import { Controls } from "./controls.ts";
import { endProcesses } from "./end-processes.ts";
import { HOLDER_FILE, type Holder, readHolder } from "./holder-file.ts";
import { request } from "./http.ts";
import { hasOtherFiles } from "./legacy-folder.ts";
import { isAlive } from "./lifecycle/identity.ts";
import type { Regions } from "./regions.ts";

/** Nobody holds a cluster in that folder. */
export class NoCluster extends Error {
  constructor() {
    super("no cluster is up: `steppe cluster up` starts one");
    this.name = "NoCluster";
  }
}

/** Address of the controls of the cluster in that folder. */
export async function findControls(folder: string): Promise<string> {
  const url = readHolder(folder)?.url;
  if (url === undefined) throw new NoCluster();
  try {
    await request("GET", `${url}/v1/events`, undefined, { timeoutMs: 5_000 });
    return url;
  } catch {
    throw new NoCluster();
  }
}

/** Starts the holder by `steppe cluster hold`; resolves when its cluster is ready. An earlier cluster's data are removed. */
export async function startHolder(folder: string, args: readonly string[]): Promise<void> {
  claimFolder(folder, { forChild: true });
  endProcesses(folder);
  resetFolder(folder);
  const log = openSync(reserveEntry(folder, "log"), "a", 0o600);
  const [command = "", ...first] = await steppeCommand();
  const child = spawn(command, [...first, "cluster", "hold", ...args], {
    detached: true,
    stdio: ["ignore", log, log, "ipc"],
  });
  const failure = await new Promise<string>((resolve) => {
    child.once("message", (message) => resolve(String(message)));
    child.once("close", () => resolve(readFileSync(join(folder, "log"), "utf8").trim() || "it ended without a word"));
  });
  if (failure !== "") throw new Error(failure);
  child.disconnect();
  child.unref();
}

/**
 * What the holder does: starts the cluster, serves its controls, and resolves when it was taken down. `start` gets their
 * address.
 */
export async function hold(start: (controls: string) => Promise<Regions>, folder: string): Promise<void> {
  const tell = (failure: string) => new Promise((resolve) => process.send?.(failure, resolve));
  const over = Promise.withResolvers<void>();
  for (const signal of ["SIGINT", "SIGTERM"] as const) process.once(signal, () => over.resolve());
  const server = await openControls();
  try {
    await using cluster = await start(server.url);
    server.serve(new Controls(cluster), over.resolve);
    const holder: Holder = { pid: process.pid, url: server.url };
    await writeFile(reserveEntry(folder, HOLDER_FILE), JSON.stringify(holder), { mode: 0o600 });
    await tell("");
    await over.promise;
  } catch (error) {
    await tell(error instanceof Error ? error.message : String(error));
    throw error;
  } finally {
    server.close();
  }
}

/** Ends the cluster in that folder, also one whose holder is gone. Resolves with the names that remain in the folder. */
export async function takeDown(folder: string): Promise<string[]> {
  const manifest = readManifest(folder);
  const holder = readHolder(folder);
  // A folder that is in use without a holder is a test's, or that of a cluster that is still starting.
  if (manifest === undefined || (holder === undefined && isInUse(folder, manifest))) throw new NoCluster();
  const url = await findControls(folder).catch(() => undefined);
  if (holder !== undefined && url !== undefined) {
    if (!hasManifest(folder) && hasOtherFiles(folder, manifest.entries)) killLegacyHolder(folder, holder);
    else await request("POST", `${url}/v1/down`);
    while (isAlive(holder.pid)) await new Promise((resolve) => setTimeout(resolve, 20));
  }
  endProcesses(folder);
  releaseFolder(folder, manifest);
  return existsSync(folder) ? readdirSync(folder).filter((name) => name !== MANIFEST) : [];
}

/** Asked to end, the holder of a release without manifests would remove the whole folder, with the user's files. */
function killLegacyHolder(folder: string, { pid }: Holder): void {
  const commandLine = `/proc/${pid}/cmdline`;
  const isHolder = existsSync(commandLine) && readFileSync(commandLine, "utf8").includes("\0cluster\0hold\0");
  // Only the holder can end containers, or processes on a system without /proc.
  if (!isHolder || existsSync(join(folder, "compose.json"))) {
    throw new Error(`an older Steppe runs this cluster and would remove all of ${folder}: move your files out first`);
  }
  process.kill(pid, "SIGKILL");
}
