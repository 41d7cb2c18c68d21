import { execFile } from "node:child_process";
import { createHash } from "node:crypto";
import { existsSync, readdirSync, statSync } from "node:fs";
import { rename, rm } from "node:fs/promises";
import { join } from "node:path";
import { promisify } from "node:util";

const run = promisify(execFile);
const DAY_MS = 86_400_000;
const NO_WARNING = "--disable-warning=ExperimentalWarning";

let found: Promise<readonly string[]> | undefined;

/** What to call for `steppe`, as it is published: from there a process is up with half of the work. */
export function steppeCommand(): Promise<readonly string[]> {
  found ??= findCommand();
  return found;
}

async function findCommand(): Promise<readonly string[]> {
  if (process.platform === "win32") {
    throw new Error("clusters do not run on Windows. Run `wsl --install`, and install Node and Steppe inside WSL 2.");
  }
  const here = import.meta.dirname;
  if (!existsSync(join(here, "steppe.js")))
    return [process.execPath, NO_WARNING, await built(join(here, "../../../.."))];
  return [await nodeForServers(), NO_WARNING, join(here, "steppe.js")];
}

/** A test may run on a Node that is too old for servers. A newer one is then downloaded once, before any part starts. */
async function nodeForServers(): Promise<string> {
  if (Number.parseInt(process.versions.node, 10) >= 24) return process.execPath;
  const finding = run("sh", [join(import.meta.dirname, "../bin/find-node.sh")]);
  finding.child.stderr?.pipe(process.stderr);
  return (await finding).stdout.trim();
}

/** The command joined from the sources of a checkout, unless that was done since they last changed. */
async function built(root: string): Promise<string> {
  const all = join(root, ".cache/built");
  const folder = join(all, digestOf(root));
  if (!existsSync(folder)) {
    await removeOld(all);
    const unfinished = `${folder}.${process.pid}`;
    await run(process.execPath, [join(root, "scripts/build.js"), unfinished]);
    // Another process may have been as quick.
    await rename(unfinished, folder).catch(() => rm(unfinished, { recursive: true, force: true }));
  }
  return join(folder, "steppe.js");
}

/** Not those of today: processes may run from them. */
async function removeOld(folder: string): Promise<void> {
  const names = existsSync(folder) ? readdirSync(folder) : [];
  const old = names.map((name) => join(folder, name)).filter((path) => statSync(path).mtimeMs < Date.now() - DAY_MS);
  await Promise.all(old.map((path) => rm(path, { recursive: true, force: true })));
}

function digestOf(root: string): string {
  const hash = createHash("sha256");
  const packages = readdirSync(join(root, "packages"), { recursive: true, encoding: "utf8" }).sort();
  const sources = packages.filter(
    (name) => /\.(tsx?|js|css|html)$/.test(name) && !/node_modules|^ui\/dist|\.test\.ts$/.test(name),
  );
  for (const name of ["scripts/build.js", ...sources.map((source) => join("packages", source))]) {
    const { size, mtimeMs } = statSync(join(root, name));
    hash.update(`${name} ${size} ${mtimeMs}\n`);
  }
  return hash.digest("hex").slice(0, 16);
}
