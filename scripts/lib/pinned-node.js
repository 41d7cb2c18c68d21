// The Node of a checkout. packages/runtime/package.json pins a package for each platform, and npm installs the one that fits.
import { spawnSync } from "node:child_process";
import { readFileSync, rmSync, symlinkSync } from "node:fs";
import { dirname, join, relative } from "node:path";
import { fileURLToPath } from "node:url";

const root = join(dirname(fileURLToPath(import.meta.url)), "../..");
export const NODE = "node_modules/.bin/node";

/**
 * All those packages claim the link, and npm 10 removes it with the ones that it skips. Returns false if none starts here:
 * slim images lack libatomic, and Alpine lacks glibc.
 */
export function linkPinnedNode() {
  const { optionalDependencies } = JSON.parse(readFileSync(join(root, "packages/runtime/package.json"), "utf8"));
  const program = Object.keys(optionalDependencies)
    .map((name) => join(root, "node_modules", name, "bin/node"))
    .find((it) => spawnSync(it, ["--version"]).status === 0);
  if (program === undefined) return false;
  const link = join(root, NODE);
  rmSync(link, { force: true });
  symlinkSync(relative(dirname(link), program), link);
  return true;
}
