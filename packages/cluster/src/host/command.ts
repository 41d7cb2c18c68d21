// Locates the programs and files of this Steppe installation, which is a checkout or a package.
import { execFile } from "node:child_process";
import { createHash, randomUUID } from "node:crypto";
import { existsSync, readdirSync, statSync } from "node:fs";
import { rename, rm } from "node:fs/promises";
import { dirname, join } from "node:path";
import { promisify } from "node:util";

const run = promisify(execFile);
const DAY_MS = 86_400_000;
const NO_WARNING = "--disable-warning=ExperimentalWarning";
/** As in bin/steppe. `steppe.js` runs the same script, but first starts Node's loader of ES modules. */
const PROGRAM = "steppe.cjs";
const IS_BUNDLED = existsSync(join(import.meta.dirname, "steppe.js"));
const CHECKOUT = join(import.meta.dirname, "../../../..");

let found: Promise<readonly string[]> | undefined;
let foundBundle = IS_BUNDLED ? import.meta.dirname : undefined;

/** The command line of `steppe`. A checkout is bundled first, because a bundle halves the cost of startup. */
export function steppeCommand(): Promise<readonly string[]> {
  found ??= findCommand();
  return found;
}

/** The directory with `steppe.js` and the other bundled programs. */
export async function bundleFolder(): Promise<string> {
  foundBundle ??= dirname((await steppeCommand()).at(-1) as string);
  return foundBundle;
}

/**
 * The file of the worker thread `name`, whose source is in `folder`. In a checkout, it is the source only until
 * `bundleFolder` has resolved: a thread takes ten times as long to start from the sources.
 */
export function threadFile(folder: string, name: string): string {
  return foundBundle === undefined ? join(folder, `${name}.ts`) : join(foundBundle, `${name}.js`);
}

/** The command line of a Node that has `node:ffi` in its current form. If necessary, one is downloaded once. */
export async function nodeWithFfi(): Promise<readonly string[]> {
  const [major = 0, minor = 0] = process.versions.node.split(".").map(Number);
  const isRecent = major > 26 || (major === 26 && minor >= 10);
  return [isRecent || !IS_BUNDLED ? process.execPath : await findNode("--ffi"), NO_WARNING];
}

/** The absolute path of a file of this installation, such as `examples/hello.json`. Undefined if it is missing. */
export function installedPath(name: string): string | undefined {
  // Bundled code runs from a package's dist/, or from a checkout's .cache/built/DIGEST/.
  const roots = IS_BUNDLED ? ["..", "../../.."].map((up) => join(import.meta.dirname, up)) : [CHECKOUT];
  return roots.map((root) => join(root, name)).find(existsSync);
}

export function deployPath(...names: readonly string[]): string {
  const dockerfile = installedPath("deploy/Dockerfile");
  if (dockerfile === undefined) throw new Error("the directory deploy/ is missing from this installation of Steppe");
  return join(dirname(dockerfile), ...names);
}

async function findCommand(): Promise<readonly string[]> {
  if (process.platform === "win32") {
    throw new Error("clusters do not run on Windows. Run `wsl --install`, and install Node and Steppe inside WSL 2.");
  }
  if (!IS_BUNDLED) return [process.execPath, NO_WARNING, await built(CHECKOUT)];
  return [await nodeForServers(), NO_WARNING, join(import.meta.dirname, PROGRAM)];
}

/** A test may run on a Node that is too old for servers. A newer one is then downloaded once. */
async function nodeForServers(): Promise<string> {
  return Number.parseInt(process.versions.node, 10) >= 24 ? process.execPath : await findNode();
}

async function findNode(...args: readonly string[]): Promise<string> {
  const finding = run("sh", [deployPath("../bin/find-node.sh"), ...args]);
  finding.child.stderr?.pipe(process.stderr);
  return (await finding).stdout.trim();
}

/** Bundles a checkout's sources, unless an up-to-date bundle exists. Resolves with the path of `PROGRAM`. */
async function built(root: string): Promise<string> {
  const all = join(root, ".cache/built");
  const folder = join(all, digestOf(root));
  if (!existsSync(folder)) {
    await removeOld(all);
    const unfinished = `${folder}.${randomUUID()}`;
    await run(process.execPath, [join(root, "scripts/build.js"), unfinished]);
    // Another process may have finished the same bundle first.
    await rename(unfinished, folder).catch(() => rm(unfinished, { recursive: true, force: true }));
  }
  return join(folder, PROGRAM);
}

/** Deletes the cached bundles of the sources that are over a day old. Processes may still run from newer bundles. */
async function removeOld(folder: string): Promise<void> {
  const names = existsSync(folder) ? readdirSync(folder) : [];
  // Another process may have just renamed or deleted a bundle.
  const isOld = (path: string) =>
    (statSync(path, { throwIfNoEntry: false })?.mtimeMs ?? Infinity) < Date.now() - DAY_MS;
  const old = names.map((name) => join(folder, name)).filter(isOld);
  await Promise.all(old.map((path) => rm(path, { recursive: true, force: true })));
}

function digestOf(root: string): string {
  const hash = createHash("sha256");
  for (const name of ["scripts/build.js", "scripts/lib/lazy-imports.ts", ...sourcesIn(root, "packages")]) {
    const { size, mtimeMs } = statSync(`${root}/${name}`);
    hash.update(`${name} ${size} ${mtimeMs}\n`);
  }
  return hash.digest("hex").slice(0, 16);
}

/** Avoids `readdirSync`'s `recursive` option, which calls `stat` for each entry and descends into `node_modules`. */
function sourcesIn(root: string, folder: string): string[] {
  return readdirSync(`${root}/${folder}`, { withFileTypes: true }).flatMap((entry) => {
    const name = `${folder}/${entry.name}`;
    if (/node_modules$|^packages\/ui\/dist$|\.test\.ts$/.test(name)) return [];
    if (entry.isDirectory()) return sourcesIn(root, name);
    return /\.(tsx?|js|css|html)$/.test(name) ? [name] : [];
  });
}
