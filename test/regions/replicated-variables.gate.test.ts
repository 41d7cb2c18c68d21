// Variables that several regions keep, on real servers with NATS, ACLs and read replicas. The tests share one cluster.
import { existsSync } from "node:fs";
import { open, readdir, readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { Cluster } from "@steppe/cluster";
import { eventually } from "@steppe/runtime/internal";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import type { Json } from "../support/api.ts";
import { mockTaskJob } from "../support/jobs.ts";
import { runSteppe } from "../support/steppe.ts";

const ALL = ["ap", "eu", "us"];
/** Every value that is written starts with this, so that one search finds any of them. */
const SECRET = "hunter2-in-clear";

let cluster: Cluster;

function ask(region: string, method: string, path: string, body?: object, token = cluster.token ?? "") {
  return cluster
    .region(region)
    .requestDirect<Json>(method, `/v1/${path}`, body, { headers: { "X-Nomad-Token": token } });
}

async function api(...request: Parameters<typeof ask>): Promise<Json> {
  const response = await ask(...request);
  expect(response.status, response.text).toBeLessThan(300);
  return response.body;
}

const bodyOf = (value: string, Regions?: string[]) => ({ Items: { key: `${SECRET}${value}` }, Regions });
const put = (region: string, path: string, value: string, regions?: string[]) =>
  api(region, "PUT", `var/${path}`, bodyOf(value, regions));

/** The variable's value in each region, or a dash where the variable does not exist. */
async function values(path: string, regions = ALL): Promise<string> {
  const valueIn = async (region: string) => {
    const { status, body } = await ask(region, "GET", `var/${path}`);
    return status === 404 ? "-" : (body?.Items?.key.slice(SECRET.length) ?? status);
  };
  return (await Promise.all(regions.map(valueIn))).join(" ");
}

const until = (path: string, expected: string, regions = ALL) =>
  eventually(async () => expect(await values(path, regions)).toBe(expected));

async function statuses(region: string, path: string): Promise<string> {
  const { Regions } = await api(region, "GET", `var-status/${path}`);
  return Regions.map((it: Json) => it.Status).join(" ");
}

const steppe = (region: string, command: string, stdin?: string) =>
  runSteppe(command.split(" "), { NOMAD_ADDR: cluster.region(region).http, NOMAD_TOKEN: cluster.token }, stdin);

/** Waits until every region replicates variables to every other. */
async function connected(): Promise<void> {
  await eventually("the regions replicate", async () => {
    for (const region of ALL) {
      await put(region, "probe", region, ALL);
      expect(await statuses(region, "probe")).toBe("current current current");
    }
  });
}

async function heal(): Promise<void> {
  await cluster.heal();
  await connected();
}

async function tokenWith(Name: string, Rules: string, Global: boolean): Promise<string> {
  await api("us", "PUT", `acl/policy/${Name}`, { Name, Rules });
  const { SecretID } = await api("us", "PUT", "acl/token", { Type: "client", Global, Policies: [Name] });
  for (const region of Global ? ALL : [])
    await eventually("the token is replicated", () => api(region, "GET", "acl/token/self", undefined, SecretID));
  return SecretID;
}

const variablesRule = (capabilities: string) =>
  `namespace "default" { variables { path "acl/*" { capabilities = [${capabilities}] } } }`;

/** Searches the cluster's directory, which contains the data directories and the NATS stores. */
async function filesWith(text: string): Promise<string[]> {
  const found: string[] = [];
  for (const entry of await readdir(cluster.folder, { recursive: true, withFileTypes: true })) {
    const path = join(entry.parentPath, entry.name);
    // A file may be compacted away meanwhile.
    const bytes = entry.isFile() ? await readFile(path).catch(() => undefined) : undefined;
    if (bytes?.includes(text)) found.push(path.slice(cluster.folder.length + 1));
  }
  return found;
}

/** Returns the texts that occur in the memory of the region's read-replica process. */
async function inReadReplicas(region: string, texts: readonly string[]): Promise<string[]> {
  const { pid: server } = cluster.process(`${region}/server-1`);
  const [pid] = (await readFile(`/proc/${server}/task/${server}/children`, "utf8")).split(" ");
  const writable = (await readFile(`/proc/${pid}/maps`, "utf8")).matchAll(/^(\w+)-(\w+) rw-/gm);
  await using memory = await open(`/proc/${pid}/mem`);
  const found = new Set<string>();
  for (const [, from, to] of writable) {
    const [start, end] = [Number(`0x${from}`), Number(`0x${to}`)];
    const bytes = Buffer.alloc(end - start);
    // A mapping may be gone meanwhile.
    await memory.read(bytes, 0, bytes.length, start).catch(() => undefined);
    for (const text of texts) if (bytes.includes(text)) found.add(text);
  }
  return [...found];
}

describe("three regions", () => {
  beforeAll(async () => {
    const regions = [{ name: "us", clients: 0 }, "eu", "ap"];
    cluster = await Cluster.start({ regions, servers: 1, clients: 1, natsNodes: 1, acl: true });
    await connected();
  });

  afterAll(async () => cluster?.close());

  test("the CLI names regions, and later writes in any of them keep the list", async () => {
    expect(await steppe("us", `var put -out=none -regions=us,eu,ap cli key=${SECRET}1`)).toEqual({
      code: 0,
      output: expect.stringMatching(/^Successfully/),
    });
    await until("cli", "1 1 1");
    const read = await steppe("eu", "var get cli");
    expect(await steppe("eu", "var put -", read.output.replace(`${SECRET}1`, `${SECRET}2`))).toMatchObject({ code: 0 });
    await until("cli", "2 2 2");
    const { ModifyIndex } = await api("ap", "GET", "var/cli");
    await put("ap", `cli?cas=${ModifyIndex}`, "3");
    await until("cli", "3 3 3");
    expect(await ask("ap", "PUT", `var/cli?cas=${ModifyIndex}`, bodyOf("4"))).toMatchObject({ status: 409 });
    expect(await steppe("us", "var status cli")).toEqual({
      code: 0,
      output: expect.stringMatching(/Written In += ap.*eu +true +current/s),
    });
    expect((await steppe("eu", "var list -out=table cli")).output).toContain("ap,eu,us");
    expect(await steppe("eu", "var purge cli")).toMatchObject({ code: 0 });
    await until("cli", "- - -");
    expect(await statuses("us", "cli")).toBe("deleted deleted deleted");
  });

  test("Nomad's clients name regions by an item, and read back what they wrote", async () => {
    const Items = { key: `${SECRET}1`, steppe_regions: "us, eu" };
    expect(await api("us", "PUT", "var/item", { Items })).toMatchObject({ Items, Regions: ["eu", "us"] });
    await until("item", "- 1 1");
    expect((await api("eu", "GET", "var/item")).Items).toEqual(Items);
    expect(await put("eu", "item", "2")).toMatchObject({ Regions: ["eu", "us"] });
    await until("item", "- 2 2");
  });

  test.each([
    [{ Regions: ["us", "ue"] }, 'unknown region "ue"'],
    [{ Regions: ["eu", "ap"] }, 'do not include region "us"'],
    [{ Regions: ["us", ""] }, "empty name"],
    [{ Regions: ALL, Items: { a: "b", steppe_regions: "us,eu" } }, "name different regions"],
    [{ Items: { steppe_regions: "us,eu" } }, "empty variables are invalid"],
  ])("%j is rejected", async (body, text) => {
    expect((await ask("us", "PUT", "var/bad", { ...bodyOf("1"), ...body })).text).toContain(text);
    expect(await values("bad")).toBe("- - -");
  });

  test("a region that leaves the list deletes the variable, and may then have its own", async () => {
    await put("us", "list", "1", ALL);
    await put("eu", "list", "2", ["eu", "us"]);
    await until("list", "- 2 2");
    await put("ap", "list", "own");
    await put("us", "list", "3");
    await until("list", "own 3 3");
    expect(await ask("us", "PUT", "var/list?cas=0", bodyOf("4", ALL))).toMatchObject({
      text: expect.stringContaining('region "ap" already has a variable'),
    });
    await put("us", "list", "4", ALL);
    await until("list", "4 4 4");
    expect(await put("eu", "list", "5", ["eu"])).not.toHaveProperty("Regions");
    await until("list", "- 5 -");
  });

  test("a lock is local, survives an update from elsewhere, and cannot fork the items", async () => {
    await put("us", "locked", "1", ALL);
    await until("locked", "1 1 1");
    const acquire = (region: string, body: object) =>
      ask(region, "PUT", "var/locked?lock-acquire", { ...body, Lock: { TTL: "10m" } });
    expect((await acquire("us", bodyOf("fork"))).text).toContain("a lock is local");
    const { Lock } = (await acquire("us", await api("us", "GET", "var/locked"))).body;
    await put("eu", "locked", "2");
    await until("locked", "2 2 2");
    expect(await api("us", "GET", "var/locked")).toMatchObject({ Lock, Regions: ALL });
    expect(await acquire("ap", {})).toMatchObject({ status: 200 });
    await api("us", "PUT", "var/locked", { ...bodyOf("3"), Lock });
    await until("locked", "3 3 3");
  });

  test("a write needs a global token with the permission, also while a region is unreachable", async () => {
    const local = await tokenWith("local", variablesRule('"write", "destroy"'), false);
    const reader = await tokenWith("reader", variablesRule('"read"'), true);
    const writer = await tokenWith("writer", variablesRule('"write"'), true);
    await api("us", "PUT", "var/acl/own", bodyOf("own"), local);
    await api("us", "PUT", "var/acl/shared", bodyOf("1", ALL), writer);
    for (const isCut of [false, true]) {
      if (isCut) await cluster.cut("us");
      const attempts = await Promise.all([
        ask("us", "PUT", "var/acl/own", bodyOf("2", ALL), local),
        ask("us", "PUT", "var/acl/shared", bodyOf("2"), local),
        ask("us", "PUT", "var/acl/shared", bodyOf("2", ["us"]), local),
        ask("us", "DELETE", "var/acl/shared", undefined, local),
        ask("us", "PUT", "var/acl/shared", bodyOf("2"), reader),
        ask("us", "DELETE", "var/acl/shared", undefined, writer),
        ask("us", "PUT", "var/other", bodyOf("2", ALL), writer),
      ]);
      expect(attempts.map(({ status }) => status)).toEqual(attempts.map(() => 403));
    }
    expect(await values("acl/shared", ["us"])).toBe("1");
    await api("us", "PUT", "var/acl/shared", bodyOf("3"), writer);
    await heal();
    await until("acl/shared", "3 3 3");
    expect(await values("acl/own")).toBe("- - own");
  });

  test("both sides of a partition write and delete, and the later change wins", async () => {
    const paths = ["both", "deleted", "rewritten", "recreated"];
    for (const path of paths) await put("us", path, "1", ALL);
    for (const path of paths) await until(path, "1 1 1");
    await cluster.cut("eu");
    await put("us", "both", "us");
    await put("eu", "both", "eu");
    await put("eu", "deleted", "2");
    for (const path of paths.slice(1)) await api("us", "DELETE", `var/${path}`);
    await put("eu", "rewritten", "2");
    await put("us", "recreated", "own");
    expect(await steppe("us", `var put -regions=us,eu new key=${SECRET}1`)).toEqual({
      code: 0,
      output: expect.stringContaining('region "eu" has not confirmed'),
    });
    expect(await statuses("us", "deleted")).toBe("deleted unknown deleted");
    expect(await steppe("us", "var status new")).toMatchObject({ code: 2 });
    await heal();
    await until("both", "eu eu eu");
    await until("deleted", "- - -");
    await until("rewritten", "2 2 2");
    await until("recreated", "- - own");
    await until("new", "- 1 1");
  });

  test("a third region passes a write round a broken link", async () => {
    await cluster.cut("us", { from: "eu" });
    await put("us", "round", "1", ALL);
    await until("round", "1 1 1");
    await heal();
  });

  test("a named region that does not accept the token rejects the write", async () => {
    await cluster.cut("us", { from: "eu" });
    const { SecretID } = await api("us", "PUT", "acl/token", { Type: "management", Global: true });
    await eventually(async () =>
      expect(await ask("ap", "PUT", "var/unheard", bodyOf("1", ALL), SecretID)).toMatchObject({
        status: 403,
        text: expect.stringContaining('region "eu"'),
      }),
    );
    expect(await values("unheard")).toBe("- - -");
    await heal();
  });

  test("a restored region neither brings back what was deleted, nor undoes an update", async () => {
    await put("eu", "was-own", "own");
    for (const path of ["gone", "updated"]) await put("eu", path, "1", ALL);
    const [url, headers] = [
      `${cluster.region("eu").http}/v1/operator/snapshot`,
      { "X-Nomad-Token": cluster.token ?? "" },
    ];
    const body = await (await fetch(url, { headers })).arrayBuffer();
    await put("eu", "was-own", "2", ALL);
    await put("eu", "updated", "2");
    for (const path of ["gone", "was-own"]) await api("eu", "DELETE", `var/${path}`);
    await until("updated", "2 2 2");
    for (const path of ["gone", "was-own"]) await until(path, "- - -");
    expect((await fetch(url, { method: "PUT", headers, body })).status).toBe(200);
    await connected();
    await until("updated", "2 2 2");
    for (const path of ["gone", "was-own"]) await until(path, "- - -");
  });

  test("a wiped region gets its variables back, under keys of its own, which it can rotate", async () => {
    await api("us", "PUT", "namespace/team", { Name: "team" });
    await put("us", "wiped?namespace=team", "1", ALL);
    await until("wiped?namespace=team", "1 1 1");
    const keyIds = async (region: string) =>
      (await api(region, "GET", "operator/keyring/keys")).map((it: Json) => it.KeyID);
    const before = (await Promise.all(ALL.map(keyIds))).flat();
    await cluster.crash("eu");
    await cluster.wipe("eu");
    await cluster.restart("eu");
    await until("wiped?namespace=team", "1 1 1");
    await until("updated", "2 2 2");
    await connected();
    expect(await values("gone")).toBe("- - -");
    const [key] = await keyIds("eu");
    expect(before).not.toContain(key);

    await api("eu", "PUT", "operator/keyring/rotate?full=true");
    await eventually("the old key is unused", () => api("eu", "DELETE", `operator/keyring/key/${key}`));
    expect(await statuses("us", "updated")).toBe("current current current");
    await put("eu", "updated", "3");
    await until("updated", "3 3 3");
  });

  test("a region that has lost its wrapping key gets its variables back after a keyring reset", async () => {
    await cluster.crash("ap/server-1");
    await cluster.wipe("ap/server-1");
    await cluster.restart("ap/server-1");
    await eventually(async () => expect(await statuses("us", "updated")).toBe("unreadable current current"));
    await eventually("the keyring is reset", () => api("ap", "PUT", "operator/keyring/reset"));
    await until("updated", "3 3 3");
  });

  test("registration warns of a standby without the secret; with it, the standby starts in a failover", async () => {
    const path = "nomad/jobs/web";
    // The job must not contain the value, which is searched for below.
    const script = `[ "$(echo $key | rev)" = ${[...`${SECRET}1`].reverse().join("")} ] && [ -z "$steppe_regions" ] && touch ${cluster.folder}/started-$NOMAD_REGION && exec sleep 600`;
    const Regions = [
      { Name: "ap", Count: 1 },
      { Name: "eu", Count: 0 },
    ];
    const Job = mockTaskJob("web", {
      count: 0,
      driver: "raw_exec",
      config: { command: "/bin/sh", args: ["-c", script] },
      group: { Update: { MinHealthyTime: 1e9 } },
      job: { Meta: { steppe_failover_after: "5s" }, Multiregion: { Regions } },
    });
    const EmbeddedTmpl = `{{ range nomadVar "${path}" }}{{ .Key }}={{ .Value }}\n{{ end }}`;
    Object.assign(Job.TaskGroups[0]?.Tasks[0] ?? {}, {
      Templates: [{ EmbeddedTmpl, DestPath: "secrets/env", Envvars: true }],
    });
    const submitter = await tokenWith("submitter", 'namespace "default" { capabilities = ["submit-job"] }', true);
    const register = async () => (await api("ap", "PUT", "jobs", { Job }, submitter)).Warnings;
    await put("ap", path, "1");
    expect(await register()).toContain(`region "eu" lacks the variable "${path}"`);
    await api("ap", "PUT", `var/${path}`, { Items: { key: `${SECRET}1`, steppe_regions: "ap,eu" } });
    expect(await register()).toBe("");

    await eventually(async () => expect((await api("ap", "GET", "job/web/deployment")).Status).toBe("successful"));
    expect(existsSync(join(cluster.folder, "started-eu"))).toBe(false);
    await cluster.crash("ap");
    await eventually(() => expect(existsSync(join(cluster.folder, "started-eu"))).toBe(true));
    await cluster.restart("ap");
    await connected();
  });

  test("no value is stored in plaintext in any file of any process", async () => {
    await put("us", "plain-path", "1", ALL);
    const headers = { "X-Nomad-Token": cluster.token ?? "" };
    for (const region of ALL) {
      const snapshot = await fetch(`${cluster.region(region).http}/v1/operator/snapshot`, { headers });
      await writeFile(join(cluster.folder, `${region}.saved`), await snapshot.bytes());
    }
    const fromReplica = () => ask("us", "GET", "vars?region=eu&max_stale=1m");
    await eventually(async () =>
      expect(await fromReplica()).toMatchObject({
        headers: { "steppe-copied-regions": "eu" },
        text: expect.stringContaining("plain-path"),
      }),
    );
    expect((await fromReplica()).text).not.toContain(SECRET);
    // Read replicas have no files.
    expect(await inReadReplicas("us", ["plain-path", SECRET])).toEqual(["plain-path"]);
    for (const { logFile } of cluster.parts) expect(await readFile(logFile, "utf8")).not.toContain(SECRET);
    const [withPath, withValue] = await Promise.all([filesWith("plain-path"), filesWith(SECRET)]);
    // The search does see what is stored beside the values.
    for (const kind of ["/journal/", "/snapshots/", "/jetstream/", ".saved"])
      for (const region of ALL)
        expect(withPath.filter((it) => it.startsWith(region) && it.includes(kind))).not.toEqual([]);
    // A task's own secrets directory is where the value belongs.
    expect(withValue.filter((it) => !it.endsWith("/secrets/env"))).toEqual([]);
  });
});
