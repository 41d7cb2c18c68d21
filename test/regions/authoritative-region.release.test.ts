// The steps of docs/operating/access-control.md, "Losing the authoritative region". Each test goes on from the one before.
import { execFile } from "node:child_process";
import { cp, readFile, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { promisify } from "node:util";
import { Cluster } from "@steppe/cluster";
import { steppeCommand } from "@steppe/cluster/internal";
import { eventually } from "@steppe/runtime/internal";
import { afterAll, beforeAll, expect, test } from "vitest";
import { call, type Json } from "../support/api.ts";
import { NO_READ_REPLICAS } from "../support/no-read-replicas.ts";

const [NODE = "", ...STEPPE] = await steppeCommand();
const SECRET = "6f1d2c3b-4a59-4e68-8f77-9a0b1c2d3e4f";
const LISTS = [
  "acl/policies",
  "acl/roles",
  "acl/tokens",
  "acl/auth-methods",
  "acl/binding-rules",
  "namespaces",
  "node/pools",
];

const authoritative = new Map<string, string>();
let cluster: Cluster;

const dataDir = (region: string) => join(cluster.folder, region, "server-1/data");
const snapshot = (name: string) => join(cluster.folder, `${name}.snapshot`);
const ask = (region: string, method: string, path: string, body?: object) =>
  call(method, `${cluster.region(region).http}/v1/${path}`, body, { headers: { "X-Nomad-Token": SECRET } });
const bootstrap = (region: string, BootstrapSecret = "") =>
  call("PUT", `${cluster.region(region).http}/v1/acl/bootstrap`, { BootstrapSecret });
const steppe = (region: string, command: string, ...args: string[]) =>
  promisify(execFile)(NODE, [
    ...STEPPE,
    ...command.split(" "),
    "-address",
    cluster.region(region).http,
    "-token",
    SECRET,
    ...args,
  ]);

async function manage(...request: Parameters<typeof ask>): Promise<Json> {
  const { status, text, body } = await ask(...request);
  expect(status, text).toBe(200);
  return body;
}

/** One object of each shared kind. Resolves with the token's accessor ID. */
async function writeAllKinds(region: string, Name: string): Promise<string> {
  for (const kind of ["acl/policy", "namespace", "node/pool"]) await manage(region, "PUT", `${kind}/${Name}`, { Name });
  await manage(region, "PUT", "acl/role", { Name, Policies: [{ Name }] });
  await manage(region, "PUT", "acl/auth-method", { Name, Type: "JWT", TokenLocality: "global", MaxTokenTTL: "1h" });
  await manage(region, "PUT", "acl/binding-rule", { AuthMethod: Name, BindType: "policy", BindName: Name });
  return (await manage(region, "PUT", "acl/token", { Type: "client", Global: true, Policies: [Name] })).AccessorID;
}

const contentOf = (region: string) =>
  Promise.all(
    LISTS.map(async (path) => (await manage(region, "GET", path)).map((it: Json) => it.AccessorID ?? it.ID ?? it.Name)),
  );

const replicated = (from: string, to: string) =>
  eventually(`${to} has what ${from} has`, async () => {
    const { Revision } = await manage(from, "GET", "acl/replication");
    expect(Revision).toBeGreaterThan(0);
    expect(await manage(to, "GET", "acl/replication")).toMatchObject({ Status: "replicating", Revision });
    expect(await contentOf(to)).toEqual(await contentOf(from));
  });

/** Waits until the region has logged `times` pauses of replication, counted over all tests of this file. */
const paused = (region: string, times: number) =>
  eventually(`${region} pauses`, async () => {
    const log = await readFile(cluster.process(`${region}/server-1`).logFile, "utf8");
    expect(log.split("ACL replication is paused").length).toBeGreaterThan(times);
  });

async function follow(region: string, source: string): Promise<void> {
  authoritative.set(`${region}/server-1`, source);
  await cluster.restart(region);
}

async function destroy(region: string): Promise<void> {
  await cluster.kill(region);
  await rm(dataDir(region), { recursive: true });
}

beforeAll(async () => {
  const config = ({ id }: { id: string }) => ({
    ...NO_READ_REPLICAS,
    acl: { enabled: true, replication_token: SECRET },
    server: { authoritative_region: authoritative.get(id) ?? "us" },
  });
  cluster = await Cluster.start({ regions: ["us", "eu"], natsNodes: 0, clients: 0, config });
  await bootstrap("us", SECRET);
  await writeAllKinds("us", "first");
  await manage("us", "PUT", "operator/scheduler/configuration", { SchedulerAlgorithm: "spread" });
  await steppe("us", "operator snapshot save", snapshot("first"));
  await cp(join(dataDir("us"), "server/keyring"), join(cluster.folder, "keyring"), { recursive: true });
  await replicated("us", "eu");
});

afterAll(async () => cluster?.close());

test("an authoritative region rebuilt empty bootstraps only with the replication token, and deletes nothing", async () => {
  const before = await contentOf("eu");
  await destroy("us");
  await follow("us", "us");
  await cluster.ready();
  expect(await bootstrap("us")).toMatchObject({ status: 400, text: expect.stringContaining("replication_token") });
  expect(await bootstrap("us", SECRET)).toMatchObject({ status: 200 });
  await paused("eu", 1);
  expect(await contentOf("eu")).toEqual(before);
});

test("a promoted region is bootstrapped only with the reset index", async () => {
  await destroy("us");
  await follow("eu", "eu");
  const { status, text } = await bootstrap("eu");
  expect(status).toBe(400);
  const [, index = ""] = /already done \(reset index: (\d+)\)/.exec(text) ?? [];
  await writeFile(join(dataDir("eu"), "server/acl-bootstrap-reset"), index);
  expect(await bootstrap("eu")).toMatchObject({ status: 200 });
  expect(await bootstrap("eu")).toMatchObject({ status: 400 });
});

test("the rebuilt region replicates everything from the promoted one, and becomes authoritative again", async () => {
  await writeAllKinds("eu", "second");
  const before = await contentOf("eu");
  await cp(join(cluster.folder, "keyring"), join(dataDir("us"), "server/keyring"), { recursive: true });
  await follow("us", "eu");
  await replicated("eu", "us");
  await steppe("us", "operator snapshot restore", snapshot("first"));
  await eventually("us has its own state back", async () => {
    expect((await manage("us", "GET", "operator/scheduler/configuration")).SchedulerConfig.SchedulerAlgorithm).toBe(
      "spread",
    );
  });
  await replicated("eu", "us");
  await follow("us", "us");
  expect(await contentOf("us")).toEqual(before);
  expect(await bootstrap("us")).toMatchObject({ status: 400 });
  // Written under another authoritative region, and still shared.
  for (const kind of ["namespace", "node/pool"]) await manage("us", "DELETE", `${kind}/second`);
  await follow("eu", "us");
  await replicated("us", "eu");
});

test("restoring an old snapshot pauses replication, despite later writes, until an operator resumes it", async () => {
  const revoked = await writeAllKinds("us", "third");
  await steppe("us", "operator snapshot save", snapshot("third"));
  await manage("us", "DELETE", `acl/token/${revoked}`);
  await manage("us", "PUT", "acl/policy/newer", { Name: "newer" });
  await replicated("us", "eu");
  const before = await contentOf("eu");

  await steppe("us", "operator snapshot restore", snapshot("third"));
  await paused("eu", 2);
  await writeAllKinds("us", "fourth");
  const status = await steppe("eu", "acl replication status").catch((failure) => failure);
  expect(status.code).toBe(2);
  expect(status.stdout).toContain('delete policy "newer"');
  expect(status.stdout).toContain(`write token "${revoked}"`);
  expect(await contentOf("eu")).toEqual(before);

  await steppe("us", "acl replication resume", "-region", "eu", "-discard");
  await manage("us", "DELETE", `acl/token/${revoked}`);
  await replicated("us", "eu");
});
