// The test of one generated project.
//
// A difference from `docker compose up` passes only if `excuses.ts` has it. Reverse lookups, IPv6, builds, and
// addresses that the file leaves to Docker are not compared. STEPPE_SEED=7 STEPPE_PROJECTS=100 makes the release test
// compare 100 projects, from seed 700 on.
import { chmodSync, chownSync, mkdirSync, mkdtempSync, realpathSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { removeTreeSync } from "@steppe/runtime/remove-tree";
import { expect } from "vitest";
import { useCompose2 } from "../compose.ts";
import { buildImages, findEngine } from "../engine.ts";
import { importSmallImage } from "../small-image.ts";
import { compareWithCompose } from "./compare.ts";
import { type DrawnProject, drawProject } from "./draw-project.ts";
import { DIRECTORY, TREE } from "./draw-storage.ts";
import { IMAGE } from "./project.ts";

export function prepareEngine(): void {
  process.env.DOCKER_HOST = findEngine();
  useCompose2();
  buildImages();
  importSmallImage(IMAGE);
}

export async function expectParity(seed: number): Promise<void> {
  const project = drawProject(seed);
  const folder = realpathSync(mkdtempSync(join(tmpdir(), "steppe-parity-")));
  const { problems, warnings } = await compareWithCompose(writeProject(project, folder), project.trial)
    .catch((error: Error) => ({ problems: [`the comparison failed: ${error.stack}`], warnings: [] }))
    .finally(() => removeTreeSync(folder));
  if (problems.length === 0) return;
  const files = Object.entries(project.files).map(([name, text]) => `# ${name}\n${text.trim()}\n`);
  const replay = `STEPPE_SEED=${seed} STEPPE_PROJECTS=1 scripts/isolated.sh npx vitest run test/docker/compose-parity.release`;
  const report = [`Project ${seed}:`, ...problems, "", "Warnings:", ...warnings, "", ...files];
  expect.fail([...report, JSON.stringify(project.trial), `To replay: ${replay}`].join("\n"));
}

/** Returns the project's directory. */
export function writeProject({ files }: DrawnProject, folder: string): string {
  const directory = join(folder, "shop");
  mkdirSync(directory);
  for (const [name, text] of Object.entries(files))
    writeFileSync(join(directory, name), text.replaceAll(DIRECTORY, directory));
  for (const [name, owner, mode] of TREE) {
    const path = join(directory, name);
    if (name.endsWith("/")) mkdirSync(path);
    else writeFileSync(path, `${name}\n`);
    chownSync(path, owner, owner);
    chmodSync(path, mode);
  }
  return directory;
}
