// scripts/isolated.sh node tools/real-jobs/main.ts FOLDER…
//
// Runs each job file below the folders on Steppe and on Nomad, and compares the arguments, environment, user, working
// directory and files of every task. See recorder.ts for what of a file is replaced. Exits with 1 if a task differs in
// a way that the compatibility page does not list.
//
// Each folder is a repository. The command needs what the parity tests need, and Docker and the CNI plugins. No program
// or image of a job runs.
import { mkdtempSync, rmSync } from "node:fs";
import { networkInterfaces, tmpdir } from "node:os";
import { dirname, join, relative } from "node:path";
import { findEngine } from "../../test/docker/engine.ts";
import { importSmallImage } from "../../test/docker/small-image.ts";
import { compare, type Mismatch } from "../../test/nomad-parity/compare.ts";
import { needNomad } from "../../test/nomad-parity/systems.ts";
import { call } from "../../test/support/api.ts";
import { serveDownloads } from "./downloads.ts";
import { jobFilesIn, parse, readWithFiles } from "./job-files.ts";
import { listedAs } from "./listed.ts";
import { argumentsOf, namesInTemplates } from "./needs.ts";
import { IMAGE, type TaskRecord, withRecorders } from "./recorder.ts";
import { runOn, type Side, startSide, taskNames } from "./side.ts";
import { startVault } from "./vault.ts";

const JOBS_AT_ONCE = 4;
const STATIC_PORTS_PER_JOB = 200;

type Verdict =
  | "equal"
  | "equal but for listed differences"
  | "different"
  | "starts only on Nomad"
  | "starts only on Steppe"
  | "starts on neither"
  | "file that only Nomad parses"
  | "file that only Steppe parses"
  | "file that neither parses";
const FAULTS: readonly Verdict[] = ["different", "starts only on Nomad", "file that only Nomad parses"];
const counts = new Map<Verdict, number>();
const tasksBySubject = new Map<string, number>();

async function main(folders: readonly string[]): Promise<void> {
  if (Object.keys(networkInterfaces()).join() !== "lo") throw new Error("run this under scripts/isolated.sh");
  needNomad();
  const engine = findEngine();
  process.env.DOCKER_HOST = engine;
  importSmallImage(IMAGE);
  const scratch = mkdtempSync(join(tmpdir(), "steppe-real-jobs-"));
  const [downloads, vault] = await Promise.all([serveDownloads(scratch), startVault()]);
  const sides = await Promise.all([
    startSide("Steppe", engine, vault.address),
    startSide("Nomad", engine, vault.address),
  ]);
  const files = folders.flatMap((folder) =>
    jobFilesIn(folder).map((path) => ({ path, folder, name: relative(dirname(folder), path) })),
  );
  try {
    const parsed = [];
    for (const { path, folder, name } of files) {
      const jobs = await parseOnBoth(name, readWithFiles(path, folder), sides);
      if (jobs !== undefined) parsed.push({ name, jobs });
    }
    const withSecrets = parsed.map(({ jobs }) => jobs[1]).filter((job) => argumentsOf(job, "secret").length > 0);
    vault.names = [...new Set(withSecrets.flatMap(namesInTemplates))];
    const queue = parsed.entries();
    const work = async (_: unknown, lane: number) => {
      for (const [n, { name, jobs }] of queue) {
        const firstPort = 10_000 + lane * STATIC_PORTS_PER_JOB;
        const surroundings = { namespace: `file-${n}`, downloads: downloads.address, firstPort };
        // One after the other, since both use the same static ports.
        const steppe = await runOn(sides[0], withRecorders(jobs[0], surroundings));
        const nomad = await runOn(sides[1], withRecorders(jobs[1], surroundings));
        for (const task of taskNames(jobs[1])) judge(`${name} ${task}`, steppe.get(task), nomad.get(task));
      }
    };
    await Promise.all(Array.from({ length: JOBS_AT_ONCE }, work));
  } finally {
    await Promise.all(sides.map((side) => side.close()));
    downloads.close();
    vault.close();
    rmSync(scratch, { recursive: true, force: true });
  }
  print(`${files.length} files. Tasks, and files that were not run:`, counts);
  print("Tasks with each listed difference:", tasksBySubject);
  process.exitCode = FAULTS.some((it) => counts.has(it)) ? 1 : 0;
}

/** Each system runs what its own parser makes of the file. */
async function parseOnBoth(name: string, JobHCL: string, [steppe, nomad]: readonly [Side, Side]) {
  const ours = await parse(steppe.http, JobHCL);
  const request = { JobHCL, Variables: ours.Variables, Canonicalize: true };
  const theirs = await call("POST", `${nomad.http}/v1/jobs/parse`, request);
  if (ours.status === 200 && theirs.status === 200) return [ours.body, theirs.body] as const;
  if (theirs.status === 200) report("file that only Nomad parses", name, [ours.text]);
  else report(ours.status === 200 ? "file that only Steppe parses" : "file that neither parses", name, [theirs.text]);
  return undefined;
}

function judge(name: string, steppe: TaskRecord | string = "no such task", nomad: TaskRecord | string = ""): void {
  if (typeof steppe === "string" && typeof nomad === "string") {
    report("starts on neither", name, [`Steppe: ${steppe}`, `Nomad: ${nomad}`]);
  } else if (typeof steppe === "string") report("starts only on Nomad", name, [steppe]);
  else if (typeof nomad === "string") report("starts only on Steppe", name, [nomad]);
  else {
    const mismatches = compare("", steppe, nomad);
    const subjects = mismatches.map((it) => listedAs(it, steppe, nomad));
    for (const subject of new Set(subjects)) if (subject !== undefined) increment(tasksBySubject, subject);
    const unlisted = mismatches.filter((_, n) => subjects[n] === undefined);
    if (unlisted.length > 0) report("different", name, unlisted.map(describe));
    else report(mismatches.length > 0 ? "equal but for listed differences" : "equal", name, []);
  }
}

/** Of two long texts, shows the part where they begin to differ. */
function describe({ path, steppe, nomad }: Mismatch): string {
  const [ours = "nothing", theirs = "nothing"] = [JSON.stringify(steppe), JSON.stringify(nomad)];
  const from = Math.max(0, ours.split("").findIndex((character, n) => character !== theirs[n]) - 60);
  return `${path}: Steppe ${ours.slice(from, from + 160)}, Nomad ${theirs.slice(from, from + 160)}`;
}

function report(verdict: Verdict, name: string, details: readonly string[]): void {
  increment(counts, verdict);
  const lines = details.map((it) => `    ${it.replace(/\s*\n\s*/g, " ").slice(0, 500)}`);
  console.log([`${verdict}: ${name}`, ...lines].join("\n"));
}

function increment<Key>(map: Map<Key, number>, key: Key): void {
  map.set(key, (map.get(key) ?? 0) + 1);
}

function print(title: string, map: ReadonlyMap<string, number>): void {
  console.log(`\n${title}`);
  for (const [key, count] of [...map].sort()) console.log(`${String(count).padStart(5)}  ${key}`);
}

const folders = process.argv.slice(2);
if (folders.length === 0) throw new Error("usage: scripts/isolated.sh node tools/real-jobs/main.ts FOLDER…");
await main(folders);
