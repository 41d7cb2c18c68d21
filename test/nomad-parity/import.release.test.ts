// `steppe import` from a real Nomad, with access control on both sides. The tests share both, in order.
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { freePort } from "@steppe/log/internal";
import { eventually } from "@steppe/runtime/internal";
import { afterAll, beforeAll, expect, test } from "vitest";
import { type LoopbackServer, serve } from "../integrations/loopback.ts";
import { type RealProgram, startVault, trustRegion, vaultBlock } from "../integrations/real-programs.ts";
import { call, type Json } from "../support/api.ts";
import type { Process } from "../support/process.ts";
import { type Agent, runSteppe, startAgent } from "../support/steppe.ts";
import { type JobParts, jobFile, templateBlock } from "./job-file.ts";
import { nomadAgent } from "./systems.ts";

interface Side {
  readonly http: string;
  readonly token: string;
  api(method: string, path: string, body?: unknown): Promise<Json>;
}

const WEB = jobFile({
  id: "web",
  job: 'namespace = "prod"',
  group: 'network {\nport "http" {}\n}\nservice {\nprovider = "nomad"\nport = "http"\n}\nscaling { max = 3 }',
  task: templateBlock("local/key", '{{ with nomadVar "nomad/jobs/web" }}{{ .key }}{{ end }}'),
});
const TRAINER = jobFile({ id: "trainer", job: 'node_pool = "gpu"', task: "identity { env = true }" });
const service = (more: string) => `service {\nname = "s"\nport = "http"\n${more}\n}`;
const network = (mode = "host") => `network {\nmode = "${mode}"\nport "http" {}\n}\n`;
const constraint = (name: string, operator: string, value: string) =>
  `constraint {\nattribute = "\${attr.${name}}"\noperator = "${operator}"\nvalue = "${value}"\n}\n`;
const CHECK = 'check {\ntype = "tcp"\ninterval = "1m"\ntimeout = "1s"\n}';
/** Nomad adds something to each of these when it stores it. */
const EXTENDED: Readonly<Record<string, JobParts>> = {
  consul: { group: network() + service(""), task: service("").replace('"s"', '"t"') },
  "consul-block": { group: "consul {}", task: "consul {}" },
  checks: { group: network() + service(`provider = "nomad"\n${CHECK}`) },
  secret: { task: 'secret "s" {\nprovider = "nomad"\npath = "nomad/jobs/secret"\n}' },
  vault: { task: 'vault {}\nidentity {\nname = "vault_default"\naud = ["vault.io"]\n}' },
  signals: {
    task: `kill_signal = "SIGTERM"\n${templateBlock("local/a", "a", 'change_mode = "signal"\nchange_signal = "SIGCONT"')}`,
  },
  // Constraints by the job's author: one that a service would imply, and one that overrides what Nomad would add.
  own: {
    group: `${constraint("nomad.service_discovery", "=", "true")}${constraint("nomad.version", "semver", ">= 1.0.0")}${network()}${service('provider = "nomad"')}`,
  },
};
/** Not run, because a bridge would change this machine's network. */
const BRIDGED: Readonly<Record<string, JobParts>> = {
  bridge: { group: `count = 0\n${network("bridge")}` },
};
const fileOf = ([id, parts]: [string, JobParts]) => jobFile({ id, ...parts });
const EXTENDED_FILES = Object.entries({ ...EXTENDED, ...BRIDGED }).map(fileOf);
const JOBS = [
  WEB,
  ...EXTENDED_FILES,
  jobFile({
    id: "nightly",
    type: "batch",
    job: 'periodic { crons = ["0 0 1 1 *"] }',
    driver: "qemu",
    config: 'image_path = "a"',
  }),
  TRAINER,
  jobFile({
    id: "store",
    group:
      'volume "v" {\ntype = "csi"\nsource = "v"\naccess_mode = "single-node-writer"\nattachment_mode = "file-system"\n}',
  }),
  jobFile({ id: "retired" }),
];

let folder: string;
let nomad: Process;
let vault: RealProgram;
let agent: Agent;
let source: Side;
let target: Side;
/** A proxy in front of Nomad, which records each request's method and token. */
let recorder: LoopbackServer;
const seen = new Set<string>();
/** Lets a test add what a newer Nomad would answer. */
let rewrite = (text: string): string => text;

async function bootstrap(http: string): Promise<Side> {
  const token: string = await eventually("the server has keys", async () => {
    expect((await call("GET", `${http}/.well-known/jwks.json`)).body.keys).toHaveLength(1);
    return (await call("PUT", `${http}/v1/acl/bootstrap`)).body.SecretID;
  });
  const api = async (method: string, path: string, body?: unknown) => {
    const answer = await call(method, `${http}/v1/${path}`, body, { headers: { "X-Nomad-Token": token } });
    expect(answer.status, `${method} ${path}: ${answer.text}`).toBe(200);
    return answer.body;
  };
  return { http, token, api };
}

const runImport = (...flags: string[]) =>
  runSteppe(["import", "-from", recorder.address, ...flags], {
    NOMAD_ADDR: target.http,
    NOMAD_TOKEN: target.token,
    STEPPE_IMPORT_TOKEN: source.token,
  });

beforeAll(async () => {
  folder = mkdtempSync(join(tmpdir(), "steppe-import-"));
  const [http, rpc, serf] = await Promise.all([freePort(), freePort(), freePort()]);
  const blocks = `ports { http = ${http}, rpc = ${rpc}, serf = ${serf} }
    server { enabled = true, bootstrap_expect = 1 }
    acl { enabled = true }
    consul {
      service_identity { aud = ["consul.io"] }
      task_identity { aud = ["consul.io"] }
    }
    vault { enabled = true, address = "http://127.0.0.1:1" }`;
  nomad = nomadAgent(folder, "old", "server", blocks);
  vault = await startVault(folder);
  writeFileSync(join(folder, "steppe.hcl"), vaultBlock(vault));
  agent = await startAgent("-dev", "-acl-enabled", "-config", join(folder, "steppe.hcl"));
  [source, target] = await Promise.all([bootstrap(`http://127.0.0.1:${http}`), bootstrap(agent.http)]);
  await trustRegion(vault, agent.http);
  recorder = await serve(async ({ method = "", url, headers }, response) => {
    const token = String(headers["x-nomad-token"]);
    seen.add(`${method} ${token}`);
    const { status, text } = await call(method, source.http + url, undefined, { headers: { "X-Nomad-Token": token } });
    response.writeHead(status).end(rewrite(text));
  });
  await source.api("PUT", "namespace/prod", { Name: "prod", Description: "Production", Meta: { team: "a" } });
  await source.api("PUT", "node/pools", { Name: "gpu", Description: "Accelerators" });
  await source.api("PUT", "acl/policy/dev", { Name: "dev", Rules: 'namespace "prod" { policy = "read" }' });
  await source.api("PUT", "acl/role", { Name: "team", Policies: [{ Name: "dev" }] });
  await source.api("PUT", "var/nomad/jobs/web?namespace=prod", { Items: { key: "hunter2" } });
  await source.api("PUT", "var/nomad/jobs/secret", { Items: { key: "hunter2" } });
  for (const Source of JOBS) {
    const Job = await source.api("PUT", "jobs/parse", { JobHCL: Source });
    await source.api("PUT", "jobs", { Job, Submission: { Source, Format: "hcl2" } });
  }
  await source.api("PUT", "job/nightly/periodic/force");
  await source.api("DELETE", "job/retired");
});
afterAll(async () => {
  recorder?.[Symbol.dispose]();
  await Promise.all([nomad?.kill(), agent?.process.stop(), vault?.process.kill()]);
  rmSync(folder, { recursive: true });
});

test("an import without -apply reports what each job lacks, and writes nothing", async () => {
  const { code, output } = await runImport();
  expect(output).toMatch(/new +web \(namespace prod\)\n +will run here\n/);
  expect(output).toMatch(/new +nightly .*\n +will not run here yet:\n.*\n.*missing drivers/);
  expect(output).toMatch(/new +trainer .*\n +will not run here yet:\n +No node is in node pool "gpu"/);
  expect(output).toMatch(/new +store [\s\S]*CSI volumes are not supported/);
  expect(output).toMatch(/skipped +retired/);
  expect(output).not.toMatch(/periodic-|hunter2/);
  expect(code, output).toBe(0);
  expect(await target.api("GET", "namespaces")).toHaveLength(1);
  for (const path of ["jobs?namespace=*", "vars?namespace=*", "acl/policies"])
    expect(await target.api("GET", path)).toEqual([]);
});

test("with -apply, an imported job runs on Steppe with its variable and its source", async () => {
  expect(await runImport("-apply")).toMatchObject({ code: 0, output: expect.stringContaining("18 written") });
  await eventually("the task has its file", async () => {
    const [{ ID }] = await target.api("GET", "job/web/allocations?namespace=prod");
    expect(await target.api("GET", `client/fs/cat/${ID}?path=main/local/key`)).toBe("hunter2");
  });
  expect(await target.api("GET", "job/web/submission?namespace=prod&version=0")).toMatchObject({ Source: WEB });
  expect(await target.api("GET", "acl/role/name/team")).toMatchObject({ Policies: [{ Name: "dev" }] });
});

test.each(Object.keys(EXTENDED))("the job %s runs without what Nomad added to it", async (id) => {
  await eventually("its task runs", async () => {
    expect(await target.api("GET", `job/${id}/allocations`)).toMatchObject([{ ClientStatus: "running" }]);
  });
});

test("running the unchanged job file after the import changes nothing", async () => {
  for (const JobHCL of [WEB, TRAINER, ...EXTENDED_FILES]) {
    const Job = await target.api("PUT", "jobs/parse", { JobHCL, Canonicalize: true });
    const { Diff } = await target.api("PUT", `job/${Job.ID}/plan?namespace=${Job.Namespace}`, { Job, Diff: true });
    expect([Diff.ID, Diff.Type], JSON.stringify(Diff)).toEqual([Job.ID, "None"]);
  }
});

test("a repeated import changes nothing", async () => {
  const { code, output } = await runImport("-apply");
  expect(output).toMatch(/^19 unchanged, 1 skipped/m);
  expect(code).toBe(0);
});

test("an object that differs is kept unless -overwrite is given", async () => {
  const variable = "var/nomad/jobs/web?namespace=prod";
  await target.api("PUT", variable, { Items: { key: "mine" } });
  await target.api("DELETE", "job/trainer");
  const kept = await runImport("-apply");
  expect(kept).toMatchObject({ code: 2, output: expect.stringMatching(/differs +trainer.*\n +in Stop/) });
  expect((await target.api("GET", variable)).Items).toEqual({ key: "mine" });
  expect(await runImport("-apply", "-overwrite")).toMatchObject({
    code: 0,
    output: expect.stringContaining("2 written"),
  });
  expect((await target.api("GET", variable)).Items).toEqual({ key: "hunter2" });
});

test("a field that Steppe lacks is named, and its object is not called unchanged", async () => {
  rewrite = (text) =>
    text
      .replace('"Description":"Production"', '"Owner":"ops",$&')
      .replace('"KillSignal":"SIGTERM"', '"Nice":5,"Unset":0,$&');
  const { code, output } = await runImport("-apply");
  rewrite = (text) => text;
  expect(output).toMatch(/partial +prod\n +Owner is not imported: Steppe has no such field\n +the rest is unchanged/);
  expect(output).toMatch(/partial +signals .*\n.*\n +TaskGroups\[0\].Tasks\[0\].Nice is not imported.*\n +the rest/);
  expect(code).toBe(3);
});

test("a job that would run without its Connect proxy is not imported", async () => {
  const group = `count = 0\n${network("bridge")}${service("connect {\nsidecar_service {}\n}")}`;
  const Job = await source.api("PUT", "jobs/parse", { JobHCL: jobFile({ id: "mesh", group }) });
  await source.api("PUT", "jobs", { Job });
  const { code, output } = await runImport("-apply");
  await source.api("DELETE", "job/mesh?purge=true");
  expect(output).toMatch(/failed +mesh [\s\S]*Consul Connect is not supported/);
  expect(code).toBe(1);
});

test("Nomad was only ever read, and only with its own token", () => {
  expect([...seen]).toEqual([`GET ${source.token}`]);
});

test("a target that is Nomad is refused", async () => {
  const { code, output } = await runImport("-apply", "-address", source.http);
  expect([code, output]).toEqual([1, expect.stringContaining("is not a Steppe agent")]);
});

test("a token that may not read is reported", async () => {
  expect(await runImport("-from-token", "")).toMatchObject({
    code: 1,
    output: expect.stringContaining("Permission denied"),
  });
});

test("a token that sees only a part is reported", async () => {
  const { SecretID } = await source.api("PUT", "acl/token", { Type: "client", Policies: ["dev"] });
  const { code, output } = await runImport("-from-token", SecretID);
  expect(output).toMatch(/unchanged +web [\s\S]*Warning: Nomad lists only what the token may see/);
  expect(output).not.toContain("trainer");
  expect(code).toBe(3);
});

test("Nomad and Steppe both return the token that registered a job, and a policy's rules as JSON", async () => {
  for (const side of [source, target]) {
    const { AccessorID } = await side.api("GET", "acl/token/self");
    expect((await side.api("GET", "job/web?namespace=prod")).NomadTokenID).toBe(AccessorID);
  }
  const [theirs, ours] = await Promise.all([source, target].map((it) => it.api("GET", "acl/policy/dev")));
  const [{ Name, Policy, Capabilities }] = theirs.RulesJSON.Namespaces;
  expect(ours.RulesJSON).toMatchObject({
    Node: null,
    Namespaces: [{ Name, Policy, Capabilities: expect.arrayContaining(Capabilities) }],
  });
  const [{ ID }] = await target.api("GET", "nodes");
  await target.api("PUT", `node/${ID}/drain`, { DrainSpec: { Deadline: 1e9 } });
  expect((await target.api("GET", `node/${ID}`)).LastDrain.AccessorID).toBe(
    (await target.api("GET", "acl/token/self")).AccessorID,
  );
});
