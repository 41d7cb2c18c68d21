// `steppe region` and the plan of a job with failover, with access control. The tests share one cluster, in order.
import { Cluster } from "@steppe/cluster";
import { DEADLINE_MS, eventually } from "@steppe/runtime/internal";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { call, type Json } from "../support/api.ts";
import { mockTaskJob } from "../support/jobs.ts";
import { simulateNodes } from "../support/simulate-nodes.ts";
import { startSteppe } from "../support/steppe.ts";

const MANAGEMENT = "6f1d2c3b-4a59-4e68-8f77-9a0b1c2d3e4f";
/** Each node has room for four instances. */
const NODES = { us: 1, eu: 1, ap: 2 };

let cluster: Cluster;
let operator: string;
let developer: string;

const url = (path: string) => `${cluster.region("us").http}/v1/${path}`;
const as = (token: string) => ({ headers: { "X-Nomad-Token": token } });
const get = (path: string, token = MANAGEMENT) => call("GET", url(path), undefined, as(token));
const put = (path: string, body: object = {}, token = MANAGEMENT) => call("PUT", url(path), body, as(token));
const plan = async (job: object, token = MANAGEMENT) => (await put("job/web/plan", job, token)).body;

function until(path: string, expected: object, token = MANAGEMENT): Promise<void> {
  return eventually(path, async () => expect(await get(path, token)).toMatchObject(expected));
}

function web(counts: Record<string, number> = { us: 2, eu: 2, ap: 2 }, Strategy?: object): object {
  const job = {
    Meta: { steppe_failover_after: "1h", steppe_failback_after: "1s" },
    Multiregion: { Strategy, Regions: Object.entries(counts).map(([Name, Count]) => ({ Name, Count })) },
  };
  return { Job: mockTaskJob("web", { count: 0, cpu: 3_500, job, group: { Update: { MinHealthyTime: 1e8 } } }) };
}

async function globalToken(Name: string, Rules: string): Promise<string> {
  await put(`acl/policy/${Name}`, { Name, Rules });
  return (await put("acl/token", { Type: "client", Global: true, Policies: [Name] })).body.SecretID;
}

async function steppe(line: string, NOMAD_TOKEN = MANAGEMENT): Promise<string> {
  const process = await startSteppe(line.split(" "), { NOMAD_ADDR: cluster.region("us").http, NOMAD_TOKEN });
  await process.ended;
  return process.lines.map(({ msg }) => msg).join("\n");
}

/** The stream from its start, up to the first event of that type. */
async function eventsUpTo(type: string, query: string, token: string): Promise<string> {
  const signal = AbortSignal.timeout(DEADLINE_MS);
  const { body } = await fetch(url(`event/stream?index=1&${query}`), { ...as(token), signal });
  let text = "";
  for await (const piece of body?.pipeThrough(new TextDecoderStream()) ?? []) {
    text += piece;
    if (text.includes(type)) break;
  }
  return text;
}

describe("three regions with access control", () => {
  beforeAll(async () => {
    const acl = { enabled: true, replication_token: MANAGEMENT };
    const config = () => ({ acl, server: { authoritative_region: "us" } });
    cluster = await Cluster.start({ regions: Object.keys(NODES), servers: 1, clients: 0, config });
    await call("PUT", url("acl/bootstrap"), { BootstrapSecret: MANAGEMENT });
    operator = await globalToken("operator", 'operator { policy = "write" }');
    developer = await globalToken("developer", 'namespace "default" { capabilities = ["submit-job", "read-job"] }');
    await Promise.all(
      Object.entries(NODES).map(([name, count]) => simulateNodes(cluster, cluster.region(name), count)),
    );
    for (const name of Object.keys(NODES)) {
      await until(`job/web?region=${name}`, { status: 404 }, developer);
      await until(`operator/region/${name}`, { body: { Status: "reachable", Problem: "" } });
    }
  });

  afterAll(() => cluster?.close());

  test.each([undefined, { MaxParallel: 1 }])("a plan simulates each region's loss (strategy %j)", async (strategy) => {
    const { Failover, Warnings } = await plan(web({ us: 4, eu: 3, ap: 2 }, strategy), developer);
    const short = "if ap is lost, eu takes 1, no region has capacity for 1 of its 2 allocations";
    expect(Failover).toEqual(["if us is lost, eu takes 1, ap takes 3", "if eu is lost, ap takes 3", short]);
    expect(Warnings).toContain(short);
  });

  test("a plan names missing variables only to those who may list them", async () => {
    await put("var/nomad/jobs/web", { Items: { key: "value" } });
    expect((await plan(web())).Warnings).toContain('region "eu" lacks the variable "nomad/jobs/web"');
    expect((await plan(web(), developer)).Warnings).toBe("");
  });

  test("a plan with a local token says what it could not check", async () => {
    const { Warnings } = await plan(web(), (await put("acl/token", { Type: "management" })).body.SecretID);
    expect(Warnings).toContain('region "eu" cannot take over: ');
  });

  test("a drain shows its progress, and jobs only to those who may read them", async () => {
    expect((await put("jobs", web(), developer)).body.Warnings).toBe("");
    await put("jobs?region=eu", { Job: mockTaskJob("local") });
    await until("job/web/regions", { body: { Status: "healthy" } });
    expect(await steppe("region drain eu", developer)).toContain("Permission denied");
    const output = await steppe("region drain eu", operator);
    expect(output).toContain('Region "eu" is drained');
    expect(output).not.toMatch(/web|local|left: 0/);
    expect(await steppe("region drain eu")).toContain('These jobs have no failover and stay in the region: "local"');
    expect(await steppe("region status eu")).toMatch(/web +default +0 +ap, us/);
  });

  test("a plan does not count on a drained region", async () => {
    const { Failover, Warnings } = await plan(web());
    expect(Warnings).toContain('region "eu" cannot take over: it is draining');
    expect(Failover).toContain("if us is lost, ap takes 2");
  });

  test("an undrain leads to a failback, and each event topic requires its own permission", async () => {
    await steppe("region undrain eu", operator);
    expect(await eventsUpTo("FailoverEnded", "topic=Failover", developer)).toMatch(/FailoverStarted.*FailoverEnded/s);
    expect(await eventsUpTo("RegionUndrained", "topic=Region&region=eu", operator)).toContain("RegionDraining");
    expect(await eventsUpTo("FailoverStarted", "topic=Failover", operator)).toContain("Permission denied");
    expect(await eventsUpTo("RegionDraining", "topic=Region&region=eu", developer)).toContain("Permission denied");
  });

  test.each(["status", "drain", "fail"])("%s refuses an unknown region", async (verb) => {
    expect(await steppe(`region ${verb} mars`)).toContain('region "mars" not found');
  });

  test("a dead region is declared failed, and retired", async () => {
    expect(await steppe("region fail eu", operator)).toContain("answers; drain it");
    await cluster.apply("crash eu");
    await until("operator/region/eu", { body: { Status: "lost" } });
    expect(await steppe("region status eu", operator)).toMatch(/Unreachable From += ap \(\w+\), us \(\w+\)/);
    expect((await plan(web())).Warnings).toContain('region "eu" cannot take over: ');
    await steppe("region fail eu", operator);
    await until("operator/region/eu", { body: { Status: "failed", Jobs: [{ CoveredBy: ["ap", "us"] }] } });
    expect((await get("metrics?format=prometheus")).text).toMatch(/steppe_failover_jobs\{.*peer="eu".*\} 1/);

    await until("regions", { body: ["ap", "us"] });
    expect(await steppe("region list", "")).toContain("a token with any permission is needed");
    expect(await steppe("region list", developer)).toMatch(/eu +missing/);
    const { Name } = (await get("agent/members")).body.Members.find((it: Json) => it.Tags.region === "eu");
    expect(await steppe(`server force-leave ${Name}`)).toBe("");
    expect(await steppe("region remove eu", operator)).toContain("Removed");
    const { Warnings } = await plan(web());
    expect(Warnings).toContain("no region of this name is known");
    expect(Warnings).toContain("failover is not automatic with two regions");
  });
});
