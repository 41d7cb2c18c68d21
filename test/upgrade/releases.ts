// Released versions as commands, built from this repository's history.
import { execFileSync } from "node:child_process";
import { existsSync, mkdirSync, mkdtempSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { homedir } from "node:os";
import { dirname, join } from "node:path";

/** The newest log version that each release reads. */
export const LOG_VERSIONS = {
  "5c748c9": 1,
  cb24cca: 4,
  "3dc1b24a": 7,
  "5872c5fc": 12,
  "1f96bdbc": 15,
  dd68c69a: 17,
  f0523dbb: 18,
  "3e719905": 19,
} as const;
export type Release = keyof typeof LOG_VERSIONS;
export const RELEASES = Object.keys(LOG_VERSIONS) as readonly Release[];
/** The only release whose processes can run beside those of this version. */
export const PREVIOUS: Release = "f0523dbb";
/** The releases that this version upgrades. A later one is this version itself. */
export const EARLIER_RELEASES: readonly Release[] = RELEASES.slice(0, RELEASES.indexOf(PREVIOUS) + 1);

const ROOT = join(import.meta.dirname, "../..");
export const CURRENT = join(ROOT, "bin/steppe");

/** STEPPE_RELEASES may name a directory with a ready checkout for each commit. */
export function releaseCheckout(commit: string): string {
  const ready = process.env.STEPPE_RELEASES;
  return ready === undefined ? build(commit) : join(ready, commit);
}

export function releaseCommand(commit: string): string {
  return join(releaseCheckout(commit), "bin/steppe");
}

/** The command of a release from 0.4.0 on, bundled by its own code. That halves the cost of a start. */
export function bundledRelease(commit: string): readonly string[] {
  const code = 'console.log(JSON.stringify(await (await import("@steppe/cluster/command")).steppeCommand()))';
  const cwd = releaseCheckout(commit);
  return JSON.parse(execFileSync(join(cwd, "node_modules/.bin/node"), ["-e", code], { cwd, encoding: "utf8" }));
}

function build(commit: string): string {
  // Outside the repository, so that a release cannot resolve a package of this checkout.
  const folder = join(process.env.XDG_CACHE_HOME ?? join(homedir(), ".cache"), "steppe/releases", commit);
  if (existsSync(join(folder, ".built"))) return folder;
  // Test files that start together each build in a directory of their own, and the first to finish wins.
  mkdirSync(dirname(folder), { recursive: true });
  const unfinished = mkdtempSync(`${folder}.`);
  const input = execFileSync("git", ["-C", ROOT, "archive", commit], { maxBuffer: 2 ** 30 });
  execFileSync("tar", ["-x", "-C", unfinished], { input });
  execFileSync(process.execPath, ["scripts/setup.js", "--without-nats"], { cwd: unfinished, stdio: "inherit" });
  writeFileSync(join(unfinished, ".built"), "");
  try {
    renameSync(unfinished, folder);
  } catch (error) {
    if (!existsSync(join(folder, ".built"))) throw error;
    rmSync(unfinished, { recursive: true });
  }
  return folder;
}

// `node test/upgrade/releases.ts COMMIT…` builds releases for tests that have no network.
if (import.meta.main) for (const commit of process.argv.slice(2)) releaseCheckout(commit);
