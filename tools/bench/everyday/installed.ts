// The package as users have it.
import { execFileSync } from "node:child_process";
import { join } from "node:path";
import { agentFrom } from "../../../test/nomad-parity/systems.ts";
import { STEPPE } from "../nomad/region.ts";
import type { Product } from "./site.ts";

const ROOT = join(import.meta.dirname, "../../..");

/** Packs this checkout, and installs it in the empty directory `project`. */
export function install(project: string): string {
  console.error(`installing the package in ${project}`);
  const script = 'npm pack --silent "$0" && npm install --silent --offline --no-audit --prefix . ./steppe-*.tgz';
  execFileSync("sh", ["-c", script, ROOT], { cwd: project, stdio: ["ignore", "ignore", "inherit"] });
  return project;
}

/** Steppe as it is installed in `project`. */
export function installedIn(project: string, name: string): Product {
  const program = join(project, "node_modules/.bin/steppe");
  return { ...STEPPE, name, program, launch: (file) => agentFrom([program], file) };
}
