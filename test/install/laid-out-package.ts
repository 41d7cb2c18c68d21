import { cpSync, mkdtempSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { steppeCommand } from "@steppe/cluster/internal";
import { ROOT } from "./machine.ts";

/** Copies the package's files into a new project, without npm. The caller removes `project`. */
export async function layOutPackage(): Promise<Record<"project" | "installed" | "dist", string>> {
  const project = mkdtempSync(join(tmpdir(), "steppe build-"));
  const installed = join(project, "node_modules/steppe");
  const dist = join(installed, "dist");
  cpSync(dirname((await steppeCommand()).at(-1) as string), dist, { recursive: true });
  for (const name of ["package.json", "bin"]) cpSync(join(ROOT, name), join(installed, name), { recursive: true });
  return { project, installed, dist };
}
