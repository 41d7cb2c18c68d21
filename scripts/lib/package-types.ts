// The declarations of "steppe/client", "steppe/testing" and "steppe/vitest", as they are published.
import { execFileSync } from "node:child_process";
import { globSync, readFileSync, writeFileSync } from "node:fs";
import { dirname, join, relative } from "node:path";

const ROOT = join(import.meta.dirname, "../..");
/**
 * A member whose comment has the tag, up to the semicolon at its own depth. The option `stripInternal` would also remove
 * whole declarations that published ones refer to.
 */
const INTERNAL_MEMBER = /^( +)\/\*\*\s+(?:\* )?@internal\b.*?\*\/\n(?:\1(?: [^\n]*|[^\n]*[^;\n])\n)*\1\S[^\n]*;\n/gms;

/** Workspace packages are not published, so their names become relative paths. */
export function writePackageTypes(folder: string): void {
  // `npm run lint` checks these sources.
  const args = ["-p", join(ROOT, "packages/library"), "--outDir", folder, "--noCheck"];
  execFileSync(join(ROOT, "node_modules/.bin/tsc"), args, { stdio: "inherit" });
  for (const file of globSync(join(folder, "**/*.d.ts"))) {
    const top = relative(dirname(file), folder);
    const pathOf = (_: string, name: string, entry = "/index") => `"${top}/${name}/src${entry}.ts"`;
    const text = readFileSync(file, "utf8")
      .replace(/"@steppe\/(api-client|chaos|checkers|cluster)(\/\w+)?"/g, pathOf)
      .replace(INTERNAL_MEMBER, "")
      // Where the optional peer dependency is not installed, its types become `any` instead of an error.
      .replace(/^import .* from "testcontainers";$/gm, "// @ts-ignore\n$&");
    writeFileSync(file, text);
  }
}
