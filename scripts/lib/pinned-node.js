// The Node of a checkout. packages/runtime/package.json pins a package for each platform, and npm installs the one that fits.
import { spawnSync } from "node:child_process";
import { existsSync, readFileSync, realpathSync, rmSync, symlinkSync } from "node:fs";
import { dirname, join, relative } from "node:path";
import { fileURLToPath } from "node:url";

const root = join(dirname(fileURLToPath(import.meta.url)), "../..");
export const NODE = "node_modules/.bin/node";

// Not `npm ci`: the lock file was made where the registry has no packages for other platforms, and `ci` refuses to add
// what is missing there. Scripts would run on the pinned Node, which may not start here.
export const NPM_INSTALL =
  "install --no-save --include=optional --ignore-scripts --no-audit --no-fund --loglevel=error".split(" ");

/**
 * All those packages claim the link, and npm 10 removes it with the ones that it skips. Returns false if none starts here:
 * slim images lack libatomic, and Alpine lacks glibc.
 */
export function linkPinnedNode() {
  const program = nodePackages()
    .map((name) => join(root, "node_modules", name, "bin/node"))
    .find((it) => spawnSync(it, ["--version"]).status === 0);
  if (program === undefined) return false;
  linkNode(program);
  return true;
}

/**
 * npm silently skips an optional package whose `engines` exclude the Node that runs npm. Only the checkout's Node loads
 * the packages, so npm runs again on that Node. Returns the names that are still missing.
 */
export function addNativePackages() {
  if (missingNativePackages().length === 0) return [];
  const program = realpathSync(join(root, NODE));
  // The `npm` on the PATH may be a version manager's shim, which chooses a Node by itself.
  const ask = ["exec", "--loglevel=error", "--call", 'echo "$npm_execpath"'];
  const npm = spawnSync("npm", ask, { cwd: root, stdio: ["ignore", "pipe", 2], encoding: "utf8" }).stdout?.trim();
  if (npm) spawnSync(program, [npm, ...NPM_INSTALL], { cwd: root, stdio: ["ignore", 2, 2] });
  linkNode(program);
  return missingNativePackages();
}

/** The optional packages for this platform that an installed package asks for in vain. Node itself has a fallback. */
export function missingNativePackages() {
  const locked = Object.entries(readJson("package-lock.json").packages);
  const isInstalled = (path) => existsSync(join(root, path, "package.json"));
  const wanted = new Set(
    locked.flatMap(([path, { optionalDependencies: names }]) => (names && isInstalled(path) ? Object.keys(names) : [])),
  );
  for (const name of nodePackages()) wanted.delete(name);
  const platform = { os: process.platform, cpu: process.arch, libc: libc() };
  const fits = (entry) => Object.entries(platform).every(([key, own]) => [entry[key] ?? own].flat().includes(own));
  return locked
    .filter(([path, entry]) => entry.os !== undefined && fits(entry) && !isInstalled(path))
    .map(([path]) => path.split("node_modules/").at(-1))
    .filter((name) => wanted.has(name));
}

function linkNode(program) {
  const link = join(root, NODE);
  rmSync(link, { force: true });
  // Relative within the checkout, which may be moved.
  symlinkSync(program.startsWith(`${root}/`) ? relative(dirname(link), program) : program, link);
}

function libc() {
  if (process.platform !== "linux") return undefined;
  return process.report.getReport().header.glibcVersionRuntime === undefined ? "musl" : "glibc";
}

function nodePackages() {
  return Object.keys(readJson("packages/runtime/package.json").optionalDependencies);
}

function readJson(path) {
  return JSON.parse(readFileSync(join(root, path), "utf8"));
}
