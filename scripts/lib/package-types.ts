// The declarations of "steppe/client", "steppe/testing" and "steppe/vitest", as they are published.
import { execFileSync } from "node:child_process";
import { globSync, readFileSync, writeFileSync } from "node:fs";
import { dirname, join, relative } from "node:path";

const ROOT = join(import.meta.dirname, "../..");

/** Workspace packages are not published, so their names become relative paths. */
export function writePackageTypes(folder: string): void {
  const args = ["-p", join(ROOT, "packages/library"), "--outDir", folder];
  execFileSync(join(ROOT, "node_modules/.bin/tsc"), args, { stdio: "inherit" });
  for (const file of globSync(join(folder, "**/*.d.ts"))) {
    const top = relative(dirname(file), folder);
    const pathOf = (_: string, name: string, entry = "/index") => `"${top}/${name}/src${entry}.ts"`;
    const text = readFileSync(file, "utf8")
      .replace(/"@steppe\/(api-client|chaos|checkers|cluster)(\/\w+)?"/g, pathOf)
      // Removing these members would break the programs that use them. Editors strike them out, and list them last.
      .replace(/(?<=^ +\/?\*+ )@internal\b/gm, "@deprecated For Steppe's own use.")
      // Where the optional peer dependency is not installed, its types become `any` instead of an error.
      .replace(/^import .* from "testcontainers";$/gm, "// @ts-ignore\n$&");
    writeFileSync(file, text);
  }
}
