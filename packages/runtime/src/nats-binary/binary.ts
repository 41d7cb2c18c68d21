// Finds nats-server on this machine, or downloads it into the user's cache.
import { execFile, spawnSync } from "node:child_process";
import { existsSync, readdirSync } from "node:fs";
import { mkdir, mkdtemp, rename, rm, writeFile } from "node:fs/promises";
import { delimiter, dirname, join, resolve } from "node:path";
import { promisify } from "node:util";
import { cacheFolder } from "../user-folders.ts";
import { unpackPackage } from "./apt.ts";
import { type DownloadOptions, downloadRelease, releaseName, VERSION } from "./release.ts";

const run = promisify(execFile);

/** The nodes of an older one can disagree after all of them were killed. */
const MIN_CLUSTERED_VERSION = "2.10.23";

export interface FoundNats {
  readonly path: string;
  /** `2.10.23`. */
  readonly version: string;
}

/** A nats-server that runs, or sentences for the user on why there is none. */
export type NatsBinary = FoundNats | { readonly path?: undefined; readonly reason: string };

/** Unpacks nats-server in an empty folder, and returns its path. */
type Source = (folder: string, options: DownloadOptions) => Promise<string>;

/** `NATS_SERVER` (empty: none is wanted), or an installed one, of the tested version if possible. Downloads nothing. */
export function findNatsServer(): string | undefined {
  if (process.env.NATS_SERVER !== undefined) return process.env.NATS_SERVER || undefined;
  const paths = installedPaths();
  return paths.find((path) => versionIn(String(spawnSync(path, ["--version"]).stdout)) === VERSION) ?? paths[0];
}

/**
 * `NATS_SERVER`, or else the tested version, installed or downloaded. Failing that, the first installed one that runs, or
 * the distribution's. Throws if `NATS_SERVER` does not run. `clustered`: installed ones that are too old for that are skipped.
 */
export async function provideNatsServer(
  options: DownloadOptions & { readonly clustered?: boolean } = {},
): Promise<NatsBinary> {
  const chosen = process.env.NATS_SERVER;
  if (chosen === "") return { reason: "NATS_SERVER is empty, which disables nats-server." };
  if (chosen !== undefined) {
    // Parts run in folders of their own, where a relative path would lead elsewhere.
    return await inspectNatsServer(chosen.includes("/") ? resolve(chosen) : chosen).catch((error: unknown) => {
      throw new Error(`NATS_SERVER=${chosen} cannot be used: ${reasonOf(error)}. Correct it or unset it.`);
    });
  }
  let other: FoundNats | undefined;
  for (const path of installedPaths()) {
    try {
      const found = await inspectNatsServer(path);
      if (isTestedNats(found)) return found;
      if (!options.clustered || natsClusterWarning(found) === undefined) other ??= found;
      else options.onProgress?.(`Skipping ${path}: ${found.version} is older than ${MIN_CLUSTERED_VERSION}.`);
    } catch (error) {
      options.onProgress?.(`Skipping ${path}: ${reasonOf(error)}.`);
    }
  }
  const failures = new Set<string>();
  // apt may have a mirror where the internet is out of reach.
  for (const source of other === undefined && onPath("apt-get").length > 0 ? [fromRelease, fromApt] : [fromRelease]) {
    try {
      return await install(source, options);
    } catch (error) {
      options.signal?.throwIfAborted();
      options.onProgress?.(`The download failed: ${reasonOf(error)}.`);
      failures.add(reasonOf(error));
    }
  }
  if (other !== undefined) {
    options.onProgress?.(`Using ${other.path}, which is ${other.version}. Set NATS_SERVER to it to skip the download.`);
    return other;
  }
  const advice = "Install it on the PATH, or set NATS_SERVER to its path (empty, to skip the download).";
  return { reason: `nats-server was not found and could not be downloaded (${[...failures].join("; ")}). ${advice}` };
}

export function isTestedNats({ version }: FoundNats): boolean {
  return version === VERSION;
}

/** Downloads the makers' release into the user's cache. */
export function downloadTestedNats(options: DownloadOptions): Promise<FoundNats> {
  return install(fromRelease, options);
}

/** A warning if this version should not run on several nodes. */
export function natsClusterWarning({ path, version }: FoundNats): string | undefined {
  if (version.localeCompare(MIN_CLUSTERED_VERSION, "en", { numeric: true }) >= 0) return undefined;
  const risk = `Three NATS nodes need ${MIN_CLUSTERED_VERSION} or later, or they can disagree after all were killed`;
  return `${path} is nats-server ${version}. ${risk}. Set NATS_SERVER to a newer one.`;
}

function installedPaths(): string[] {
  // This file runs from its place in the sources, from .cache/built/DIGEST, or from dist.
  const checkouts = ["../../../..", "../../..", ".."]
    .map((path) => join(import.meta.dirname, path))
    .filter((root) => existsSync(join(root, "packages/runtime")));
  const own = checkouts.map((root) => join(root, "node_modules/.bin"));
  // Debian installs it where only root's PATH looks.
  return onPath("nats-server", [...own, ...cachedFolders(), "/usr/local/bin", "/usr/sbin"]);
}

function onPath(program: string, moreFolders: readonly string[] = []): string[] {
  const folders = [...(process.env.PATH ?? "").split(delimiter).filter(Boolean), ...moreFolders];
  return folders.map((folder) => resolve(folder, program)).filter((path) => existsSync(path));
}

function downloadFolder(): string {
  return resolve(cacheFolder(), "nats");
}

/** One for each version, newest first. Earlier releases kept any version in `bin`, which comes last. */
function cachedFolders(): string[] {
  const names = existsSync(downloadFolder()) ? readdirSync(downloadFolder()) : [];
  const versions = names.filter((name) => /^\d/.test(name)).sort((a, b) => b.localeCompare(a, "en", { numeric: true }));
  return [...versions, "bin"].map((name) => join(downloadFolder(), name));
}

/** Rejects unless the program is a nats-server that runs. */
export async function inspectNatsServer(path: string): Promise<FoundNats> {
  const { stdout } = await run(path, ["--version"], { timeout: 30_000 });
  const version = versionIn(stdout);
  if (version === undefined) throw new Error("--version does not print a version of nats-server");
  return { path, version };
}

function versionIn(output: string): string | undefined {
  return /^nats-server: v(\d+\.\d+\.\d+)/m.exec(output)?.[1];
}

/** Only a program that has run enters the cache, and by a rename, so that concurrent downloads need no lock. */
async function install(source: Source, options: DownloadOptions): Promise<FoundNats> {
  await mkdir(downloadFolder(), { recursive: true });
  const work = await mkdtemp(join(downloadFolder(), "new-"));
  try {
    const { path: unpacked, version } = await inspectNatsServer(await source(work, options));
    const path = join(downloadFolder(), version, "nats-server");
    await mkdir(dirname(path), { recursive: true });
    await rename(unpacked, path);
    options.onProgress?.(`Saved nats-server ${version} as ${path}.`);
    return { path, version };
  } finally {
    await rm(work, { recursive: true, force: true });
  }
}

async function fromRelease(folder: string, options: DownloadOptions): Promise<string> {
  const member = `${releaseName()}/nats-server`;
  await writeFile(join(folder, "release.tar.gz"), await downloadRelease(options));
  // -o: root would otherwise give the program to the user ID in the archive.
  await run("tar", ["-xozf", "release.tar.gz", member], { cwd: folder });
  return join(folder, member);
}

async function fromApt(folder: string, { onProgress, signal }: DownloadOptions): Promise<string> {
  onProgress?.("Downloading nats-server with apt-get …");
  await unpackPackage("nats-server", folder, signal);
  return join(folder, "usr/sbin/nats-server");
}

/** One line: a program's last complaint, or the error's message. */
function reasonOf(error: unknown): string {
  return (error as Error).message.trim().split("\n").at(-1) ?? "";
}
