// Replicated variables and registration's warnings without ACLs, where regions share no namespaces or node pools, and
// with Nomad's own CLI. The tests share one cluster, in order.
import { execFileSync } from "node:child_process";
import { Cluster } from "@steppe/cluster";
import { eventually } from "@steppe/runtime/internal";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import type { Json } from "../support/api.ts";
import { mockTaskJob } from "../support/jobs.ts";
import { NO_READ_REPLICAS } from "../support/no-read-replicas.ts";
import { runSteppe } from "../support/steppe.ts";

const ALL = ["us", "eu", "ap"];
const FAILOVER = { steppe_failover_after: "30s" };
const SINGLETON = { steppe_singleton: "true" };

let cluster: Cluster;

const ask = (region: string, method: string, path: string, body?: object) =>
  cluster.region(region).requestDirect<Json>(method, `/v1/${path}`, body);

async function api(...request: Parameters<typeof ask>): Promise<Json> {
  const response = await ask(...request);
  expect(response.status, response.text).toBeLessThan(300);
  return response.body;
}

const put = (path: string, key: string, Regions?: string[]) =>
  api("us", "PUT", `var/${path}`, { Items: { key }, Regions });
const until = (region: string, path: string, key: string | undefined) =>
  eventually(async () => expect((await ask(region, "GET", `var/${path}`)).body?.Items?.key).toBe(key));
const environment = (region: string) => ({ NOMAD_ADDR: cluster.region(region).http });

function nomad(region: string, command: string, input = ""): string {
  const env = { PATH: process.env.PATH, ...environment(region) };
  return execFileSync("nomad", command.split(" "), { env, input, stdio: "pipe", encoding: "utf8" });
}

async function register(id: string, template: string, job: object): Promise<string> {
  const Job = mockTaskJob(id, { job: { Multiregion: { Regions: ALL.map((Name) => ({ Name })) }, ...job } });
  Object.assign(Job.TaskGroups[0]?.Tasks[0] ?? {}, { Templates: [{ EmbeddedTmpl: template, DestPath: "local/file" }] });
  return (await api("us", "PUT", "jobs", { Job })).Warnings;
}

describe("three regions without ACLs", () => {
  beforeAll(async () => {
    cluster = await Cluster.start({ regions: ALL, natsNodes: 0, clients: 0, config: () => NO_READ_REPLICAS });
    await eventually("the regions replicate", async () => {
      for (const region of ALL) await api(region, "PUT", "var/probe", { Items: { region }, Regions: ALL });
      for (const region of ALL) expect((await runSteppe(["var", "status", "probe"], environment(region))).code).toBe(0);
    });
  });

  afterAll(async () => cluster?.close());

  test("Nomad's CLI names regions, edits, locks and deletes", async () => {
    nomad("us", "var put nomad-cli key=1 steppe_regions=us,eu,ap");
    await until("eu", "nomad-cli", "1");
    nomad("eu", "var put -in=json -", nomad("eu", "var get -out=json nomad-cli").replace('"key": "1"', '"key": "2"'));
    await until("ap", "nomad-cli", "2");
    expect(nomad("ap", "var lock -shell=false nomad-cli echo held")).toContain("held");
    nomad("ap", "var put -force nomad-cli key=3");
    await until("us", "nomad-cli", "3");
    expect(nomad("us", "var list -out=terse")).toContain("nomad-cli");
    nomad("eu", "var purge nomad-cli");
    for (const region of ALL) await until(region, "nomad-cli", undefined);
  });

  test("a variable waits for its namespace, and holds up no other", async () => {
    await api("us", "PUT", "namespace/team", { Name: "team" });
    expect(await runSteppe("var put -namespace=team -regions=us,eu late key=1".split(" "), environment("us"))).toEqual({
      code: 0,
      output: expect.stringContaining('region "eu" has not confirmed the change: it has no namespace "team"'),
    });
    await cluster.cut("eu");
    await put("other", "1", ALL);
    await cluster.heal();
    await until("eu", "other", "1");
    expect(await register("placed", "text", { Meta: FAILOVER, Namespace: "team" })).toMatch(
      /region "eu" cannot take over: .*nonexistent namespace "team"; create it with `steppe namespace apply -region=eu team`/,
    );
    await api("eu", "PUT", "namespace/team", { Name: "team" });
    await until("eu", "late?namespace=team", "1");
  });

  test("registration warns of a missing node pool", async () => {
    await api("us", "PUT", "node/pool/gpu", { Name: "gpu" });
    expect(await register("pooled", "text", { Meta: FAILOVER, NodePool: "gpu" })).toContain(
      "node pool apply -region=ap",
    );
  });

  test.each([
    ["failover", { Meta: FAILOVER }],
    ["singleton", { Meta: SINGLETON }],
    ["nightly", { Meta: SINGLETON, Type: "batch", Periodic: { Specs: ["@daily"], SpecType: "cron", Enabled: true } }],
  ])("registering the %s job warns of a missing variable, and the suggested command fixes that", async (id, job) => {
    const template = `{{ with nomadVar "db/${id}" }}{{ end }}{{ if nomadVarExists "a" }}{{ nomadVar "a" }}{{ end }}`;
    expect(await register(id, template, job)).toContain(
      `create it with \`steppe var put -region=us -regions=us,eu,ap db/${id}`,
    );
    await put(`db/${id}`, "1");
    const [, get = "", mend = ""] =
      /region "ap" lacks.*`steppe (.*) \| steppe (.*)`/.exec(await register(id, template, job)) ?? [];
    const { output } = await runSteppe(get.split(" "), environment("eu"));
    expect(await runSteppe(mend.split(" "), environment("eu"), output)).toMatchObject({ code: 0 });
    await until("ap", `db/${id}`, "1");
    expect(await register(id, template, job)).toBe("");
  });

  test("a removed region stays on the list, and catches up if it returns", async () => {
    for (const path of ["kept", "deleted"]) await put(path, "1", ALL);
    for (const path of ["kept", "deleted"]) await until("ap", path, "1");
    await cluster.crash("ap");
    expect(await register("failover", '{{ nomadVar "kept" }}', { Meta: FAILOVER })).toContain(
      'region "ap" did not respond',
    );
    await eventually("ap is removed", () => api("us", "DELETE", "operator/region/ap"));
    await put("kept", "2", ALL);
    await api("us", "DELETE", "var/deleted");
    expect((await ask("us", "PUT", "var/new", { Items: { a: "b" }, Regions: ALL })).text).toContain("unknown region");
    expect((await api("us", "GET", "var-status/kept")).Regions[0]).toMatchObject({ Region: "ap", Status: "unknown" });
    await cluster.restart("ap");
    await until("ap", "kept", "2");
    await until("ap", "deleted", undefined);
  });
});
