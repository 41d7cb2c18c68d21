// node tools/real-jobs/main.ts FOLDER…
//
// Tries each job file below the folders on a development agent with a Docker engine, and tells how many run with all that
// they ask for, and why the others do not. See stand-ins.ts for what of a file is replaced. Nothing outside of this machine
// is reached.
import { execFileSync, spawnSync } from "node:child_process";
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, relative } from "node:path";
import { findEngine } from "../../test/docker/engine.ts";
import { importSmallImage } from "../../test/docker/small-image.ts";
import { call } from "../../test/support/api.ts";
import { startAgent } from "../../test/support/steppe.ts";
import { serveDownloads } from "./downloads.ts";
import { jobFilesIn, parse } from "./job-files.ts";
import { asksVault, hostNetworksOf, hostVolumesOf, namesInTemplates, outOfScope, variablesOf } from "./needs.ts";
import { type StandIns, withStandIns } from "./stand-ins.ts";
import { tryJob } from "./try-job.ts";
import { type StandInVault, startVault } from "./vault.ts";

const SMALL = "steppe-test/real-jobs";

type Verdict =
  | { readonly kind: "runs"; readonly asksVault: boolean }
  | { readonly kind: "fails"; readonly asksVault: boolean; readonly reasons: readonly string[] }
  | { readonly kind: "not-parsed" | "out-of-scope"; readonly reasons: readonly string[] };

async function main(folders: readonly string[]): Promise<void> {
  const scratch = mkdtempSync(join(tmpdir(), "steppe-real-jobs-"));
  process.env.DOCKER_HOST = findEngine();
  const standIns = await prepare(scratch);
  const files = folders.flatMap((folder) => jobFilesIn(folder).map((file) => ({ file, name: relative(folder, file) })));
  const wanted = await wantedOfNode(files.map(({ file }) => file));
  const vault = await startVault();
  const { process: agent, http } = await startAgent("-dev", "-config", configFor(wanted, scratch, vault.address));
  const verdicts: Verdict[] = [];
  try {
    for (const { file, name } of files) {
      const verdict = await judge(http, readFileSync(file, "utf8"), standIns.parts, vault);
      verdicts.push(verdict);
      console.log(`${verdict.kind.padEnd(12)} ${name}${"reasons" in verdict ? `  ${verdict.reasons.join("; ")}` : ""}`);
    }
  } finally {
    await agent.stop(30_000);
    standIns.close();
    vault.close();
    rmSync(scratch, { recursive: true, force: true });
  }
  summarize(verdicts);
}

async function judge(http: string, JobHCL: string, standIns: StandIns, vault: StandInVault): Promise<Verdict> {
  const parsed = await parse(http, JobHCL);
  if (parsed.status !== 200) return { kind: "not-parsed", reasons: [parsed.text.slice(0, 150).replaceAll("\n", " ")] };
  const needs = outOfScope(parsed.body);
  if (needs !== undefined) return { kind: "out-of-scope", reasons: [needs] };
  vault.names = namesInTemplates(parsed.body);
  for (const [Path, Items] of variablesOf(parsed.body)) {
    await call("PUT", `${http}/v1/var/${Path}`, { Path, Items });
  }
  const reasons = await tryJob(http, withStandIns(parsed.body, standIns));
  const base = { asksVault: asksVault(parsed.body) };
  return reasons.length === 0 ? { kind: "runs", ...base } : { kind: "fails", ...base, reasons: [...new Set(reasons)] };
}

function summarize(verdicts: readonly Verdict[]): void {
  const count = (kind: Verdict["kind"]) => verdicts.filter((it) => it.kind === kind).length;
  const tried = verdicts.filter((it) => it.kind === "runs" || it.kind === "fails");
  const share = (them: typeof tried) => {
    const runs = them.filter((it) => it.kind === "runs").length;
    return `${runs} of ${them.length} (${Math.round((100 * runs) / them.length)} %)`;
  };
  console.log(
    `\n${verdicts.length} files: ${count("not-parsed")} do not parse, ${count("out-of-scope")} need CSI or Consul Connect.`,
  );
  console.log(`Of the others run with all they ask for: ${share(tried.filter((it) => !it.asksVault))}`);
  const withVault = tried.filter((it) => it.asksVault);
  if (withVault.length > 0) console.log(`and of those that ask for Vault: ${share(withVault)}`);
  const fails = verdicts.filter((it) => it.kind === "fails");
  const counts = new Map<string, number>();
  for (const verdict of fails) {
    // Names and numbers of one file would keep what is the same apart.
    const kinds = verdict.reasons.map((it) => it.replace(/"[^"]*"|[\w./-]*\d[\w./-]*/g, "…"));
    for (const kind of new Set(kinds)) counts.set(kind, (counts.get(kind) ?? 0) + 1);
  }
  for (const [reason, count] of [...counts].sort(([, a], [, b]) => b - a))
    console.log(`${String(count).padStart(4)}  ${reason}`);
}

async function prepare(scratch: string): Promise<{ readonly parts: StandIns; readonly close: () => void }> {
  importSmallImage(`${SMALL}:base`);
  const made = (tag: string, entrypoint: readonly string[]) => {
    const file = `FROM ${SMALL}:base\nENTRYPOINT ${JSON.stringify(entrypoint)}\n`;
    execFileSync("docker", ["build", "-q", "-t", `${SMALL}:${tag}`, "-"], {
      input: file,
      stdio: ["pipe", "ignore", "inherit"],
    });
    return `${SMALL}:${tag}`;
  };
  // Its arguments become the shell's, which looks at none of them.
  const sleeping = made("sleeping", ["/bin/sh", "-c", "trap exit TERM INT; sleep 100000 & wait"]);
  const ending = made("ending", ["/bin/true"]);
  const folder = join(scratch, "host");
  mkdirSync(folder);
  const { address, close } = await serveDownloads(scratch);
  const privileged = spawnSync("docker", ["run", "--rm", "--privileged", ending]).status === 0;
  return { parts: { sleeping, ending, folder, server: address, privileged }, close };
}

interface Wanted {
  readonly volumes: readonly string[];
  readonly networks: readonly string[];
}

/** The node's configuration has to name them, so the files are read once before. */
async function wantedOfNode(files: readonly string[]): Promise<Wanted> {
  const { process: agent, http } = await startAgent("-dev");
  try {
    const [volumes, networks] = [new Set<string>(), new Set<string>()];
    for (const file of files) {
      const parsed = await parse(http, readFileSync(file, "utf8"));
      if (parsed.status !== 200) continue;
      for (const name of hostVolumesOf(parsed.body)) volumes.add(name);
      for (const name of hostNetworksOf(parsed.body)) networks.add(name);
    }
    return { volumes: [...volumes], networks: [...networks] };
  } finally {
    await agent.stop();
  }
}

/** A machine that is as large as any of the jobs wants it. */
function configFor({ volumes, networks }: Wanted, scratch: string, vault: string): string {
  const blocks = volumes.map((name, i) => {
    const path = join(scratch, `volume-${i}`);
    mkdirSync(path);
    return `  host_volume ${JSON.stringify(name)} { path = ${JSON.stringify(path)} }`;
  });
  const named = networks.map((name) => `  host_network ${JSON.stringify(name)} { cidr = "127.0.0.0/8" }`);
  const sizes = ["  cpu_total_compute = 1000000", "  memory_total_mb = 1000000", "  disk_total_mb = 1000000"];
  const file = join(scratch, "agent.hcl");
  const docker = 'plugin "docker" {\n  config {\n    allow_privileged = true\n    allow_caps = ["all"]\n  }\n}\n';
  const ofVault = `vault {\n  enabled = true\n  address = "${vault}"\n  token = "t"\n  create_from_role = "r"\n}\n`;
  writeFileSync(file, ["client {", ...sizes, ...blocks, ...named, "}", docker, ofVault].join("\n"));
  return file;
}

const folders = process.argv.slice(2);
if (folders.length === 0) throw new Error("usage: node tools/real-jobs/main.ts FOLDER…");
await main(folders);
