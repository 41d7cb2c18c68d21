// The link between us and eu fails while ap reaches both. Real processes, with access control. The tests run in order.
import { readFileSync } from "node:fs";
import { Cluster } from "@steppe/cluster";
import { eventually } from "@steppe/runtime/internal";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { call, type Json } from "../support/api.ts";
import { mockTaskJob } from "../support/jobs.ts";

const NO_PATH = { status: 500, text: "No path to region" };

let cluster: Cluster;
let allocation: string;
let relaying: readonly string[] = ["us"];

function ask(region: string, method: string, path: string, body?: object, headers = {}) {
  const options = { headers: { "X-Nomad-Token": cluster.token ?? "", ...headers } };
  return call(method, `${cluster.region(region).http}/v1/${path}`, body, options);
}

async function ok(...request: Parameters<typeof ask>): Promise<Json> {
  const { status, text, body } = await ask(...request);
  expect(status, text).toBe(200);
  return body;
}

const job = (id: string) => ({ Job: mockTaskJob(id, { count: 0 }) });
const nearest = async () => (await ok("us", "GET", "service/shop?nearest")).map((it: Json) => it.Region);
const vote = async () => (await ok("us", "GET", "operator/region/eu")).Reachable ?? false;
const logOfUs = () => readFileSync(cluster.process("us/server-1").logFile, "utf8");

async function relayedByAp(): Promise<number> {
  const { text } = await ask("ap", "GET", "metrics?format=prometheus");
  return Number(/^steppe_rpc_relayed\S* (\d+)/m.exec(text)?.[1] ?? 0);
}

async function openEvents(): Promise<Response> {
  const url = `${cluster.region("us").http}/v1/event/stream?region=eu&topic=Job&index=1`;
  return await fetch(url, { headers: { "X-Nomad-Token": cluster.token ?? "" } });
}

/** Runs a service, and resolves with its allocation's ID. */
async function runShop(region: string): Promise<string> {
  const group = { Services: [{ Name: "shop", Provider: "nomad" }] };
  const config = { run_for: "1h", stdout_string: "open" };
  await ok(region, "PUT", "jobs", { Job: mockTaskJob("shop", { group, config }) });
  await eventually(async () => expect(await ok(region, "GET", "service/shop?passing")).toHaveLength(1));
  return (await ok(region, "GET", "service/shop"))[0].AllocID;
}

beforeAll(async () => {
  cluster = await Cluster.start({
    regions: [{ name: "us", clients: 0 }, "eu", "ap"],
    natsNodes: 0,
    acl: true,
    config: ({ id }) => ({ federation: { follow: [], relay: relaying.some((it) => id === `${it}/server-1`) } }),
  });
  allocation = await runShop("eu");
});

afterAll(() => cluster.close());

/** Restarts the servers whose `federation.relay` changes, and waits until every link is good. */
async function relayIn(...regions: string[]): Promise<void> {
  const changed = ["us", "ap"].filter((it) => regions.includes(it) !== relaying.includes(it));
  relaying = regions;
  for (const region of changed) {
    const server = cluster.process(`${region}/server-1`);
    await server.stop();
    await server.start();
  }
  await cluster.ready();
  await eventually(async () => expect([await vote(), await nearest()]).toEqual([true, ["eu"]]));
}

function untilApOffers(): Promise<void> {
  const offers = async () => (await ok("us", "GET", "agent/members")).Members.map((it: Json) => it.Tags.relay);
  return eventually(async () => expect(await offers()).toContain("eu us"));
}

describe.each([
  ["us", "the relay's region"],
  ["ap", "the caller's region"],
])("with federation.relay only in %s", (region, lacking) => {
  beforeAll(() => relayIn(region));

  test(`nothing is relayed without the setting in ${lacking}`, async () => {
    if (region === "ap") await untilApOffers();
    await cluster.cut("us", { from: "eu" });
    await eventually(async () => expect(await vote()).toBe(false));

    expect(await ask("us", "GET", "jobs?region=eu")).toMatchObject(NO_PATH);
    expect(await ask("us", "GET", "jobs?region=eu&index=1&wait=1s")).toMatchObject(NO_PATH);
    expect(await ask("us", "PUT", "jobs?region=eu", job("direct"), { "Idempotency-Key": region })).toMatchObject(
      NO_PATH,
    );
    const events = await openEvents();
    expect({ status: events.status, text: await events.text() }).toEqual(NO_PATH);
    expect((await ask("us", "GET", "jobs?region=*")).headers["steppe-missing-regions"]).toContain("eu");
    expect(await nearest()).toEqual([]);
    expect((await ask("us", "PUT", "jobs?region=eu&queue=10m", job(`queued-${region}`))).status).toBe(202);
    expect((await ask("eu", "GET", `job/queued-${region}`)).status).toBe(404);
    expect(await relayedByAp()).toBe(0);

    await cluster.heal();
    await eventually(() => ok("eu", "GET", `job/queued-${region}`));
  });
});

describe("with federation.relay in us and ap", () => {
  beforeAll(async () => {
    await relayIn("us", "ap");
    await untilApOffers();
  });

  test("a good link is used directly", async () => {
    const before = await relayedByAp();
    await ok("us", "GET", "jobs?region=eu");
    expect(await relayedByAp()).toBe(before);
  });

  test("a write whose response is lost is applied once, and a waiting query gets it", async () => {
    await ok("eu", "PUT", "var/once", { Items: { n: "0" } });
    const { index } = await ask("us", "GET", "var/once?region=eu");
    const waiting = ok("us", "GET", `var/once?region=eu&index=${index}&wait=4m`);
    await cluster.cut("us", { from: "eu", oneWay: true });

    // A second application would fail the check of the index.
    const written = await ok("us", "PUT", `var/once?region=eu&cas=${index}`, { Items: { n: "1" } });
    expect(await waiting).toMatchObject({ Items: { n: "1" }, ModifyIndex: written.ModifyIndex });
    await eventually(() => expect(logOfUs()).toMatch(/relaying requests for a region through a third one/));
  });

  test("us still votes eu unreachable while every request is relayed", async () => {
    await cluster.cut("us", { from: "eu" });
    await eventually(async () => expect(await vote()).toBe(false));
    let relayed = await relayedByAp();
    // Long enough for two attempts to dial the direct link, which take 1.5 s to fail.
    for (const endMs = performance.now() + 4_000; performance.now() < endMs; relayed++) {
      await ok("us", "GET", "job/shop?region=eu");
      expect(await ok("us", "GET", "regions")).toEqual(["ap", "eu", "us"]);
    }
    expect(await relayedByAp()).toBeGreaterThanOrEqual(relayed);
    expect(await vote()).toBe(false);
  });

  test("an idempotency key names one write on both paths", async () => {
    const evaluate = (from: string) =>
      ok(from, "PUT", "job/shop/evaluate?region=eu", { JobID: "shop" }, { "Idempotency-Key": "k" });
    const { EvalID } = await evaluate("us");
    expect([await evaluate("us"), await evaluate("ap")]).toMatchObject([{ EvalID }, { EvalID }]);
  });

  test("only the target region checks the token", async () => {
    const localTo = async (region: string) => ({
      "X-Nomad-Token": (await ok(region, "PUT", "acl/token", { Type: "management" })).SecretID,
    });
    const statusWith = async (token: object) => (await ask("us", "GET", "job/shop?region=eu", undefined, token)).status;
    expect(await statusWith(await localTo("eu"))).toBe(200);
    expect(await statusWith(await localTo("ap"))).toBe(403);
    expect(await statusWith({ "X-Nomad-Token": "" })).toBe(403);
  });

  test("events, logs and a snapshot are streamed", async () => {
    const events = await openEvents();
    await ok("us", "PUT", "jobs?region=eu", job("streamed"));
    let text = "";
    for await (const chunk of events.body?.pipeThrough(new TextDecoderStream()) ?? []) {
      text += chunk;
      if (text.includes('"streamed"')) break;
    }
    expect(text).toContain('"streamed"');
    const logs = await ask("us", "GET", `client/fs/logs/${allocation}?region=eu&task=task&type=stdout&plain=true`);
    expect(logs).toMatchObject({ status: 200, text: "open" });
    expect((await ask("us", "GET", "operator/snapshot?region=eu")).status).toBe(200);
    expect((await ask("ap", "GET", "job/streamed")).status).toBe(404);
  });

  test("region=* and lookups include eu, and nearest prefers a region with a good link", async () => {
    const all = await ask("us", "GET", "jobs?region=*&prefix=shop");
    expect([all.body, all.headers["steppe-missing-regions"]]).toMatchObject([[{ Region: "eu" }], undefined]);
    expect(await ok("us", "GET", "service/shop?all")).toMatchObject([{ Region: "eu" }]);
    expect(await nearest()).toEqual(["eu"]);

    await cluster.apply("slow us ap -latency 50ms");
    await runShop("ap");
    await eventually(async () => expect(await nearest()).toEqual(["ap"]));
  });

  test("with no path a write is queued, and it is delivered once ap has one", async () => {
    await cluster.cut("ap", { from: "eu" });
    expect(await ask("us", "GET", "jobs?region=eu")).toMatchObject(NO_PATH);
    const { status, body } = await ask("us", "PUT", "jobs?region=eu&queue=10m", job("queued"));
    expect(status).toBe(202);
    expect(await ok("ap", "GET", "queued-writes")).toEqual([]);

    await cluster.undo(cluster.faults.at(-1)?.id ?? 0);
    await eventually(async () =>
      expect(await ok("us", "GET", `queued-write/${body.QueuedWriteID}`)).toMatchObject({ Status: "done" }),
    );
    await ok("eu", "GET", "job/queued");
    expect(await vote()).toBe(false);
  });

  test("after the link heals, requests are direct again", async () => {
    await cluster.heal();
    await eventually(async () => expect(await vote()).toBe(true));
    const before = await relayedByAp();
    await ok("us", "GET", "jobs?region=eu");
    expect(await relayedByAp()).toBe(before);
    await eventually(() => expect(logOfUs()).toMatch(/requests for a region take the direct link again/));
  });
});
