// What a container cluster takes from this installation of Steppe, be it a checkout or a package.
import { existsSync } from "node:fs";
import { dirname, join } from "node:path";
import { steppeCommand } from "../../host/command.ts";

const isBundled = existsSync(join(import.meta.dirname, "steppe.js"));

export function deployPath(...names: readonly string[]): string {
  // From dist/, from a checkout's .cache/built/DIGEST/, or from the sources.
  const roots = isBundled ? ["..", "../../.."] : ["../../../../.."];
  const folders = roots.map((root) => join(import.meta.dirname, root, "deploy"));
  const found = folders.find((folder) => existsSync(join(folder, "Dockerfile")));
  if (found === undefined) throw new Error("the directory deploy/ is missing from this installation of Steppe");
  return join(found, ...names);
}

/** The folder with `steppe.js` and the other bundled programs. */
export async function bundleFolder(): Promise<string> {
  return isBundled ? import.meta.dirname : dirname((await steppeCommand()).at(-1) as string);
}
