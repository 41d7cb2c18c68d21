// Nothing between two regions is reordered, held up or left out silently. The tests share one cluster, in order.
import { Cluster } from "@steppe/cluster";
import { eventually, until } from "@steppe/runtime/internal";
import { afterAll, beforeAll, expect, onTestFinished, test } from "vitest";
import { call, type Json, watchUntil } from "../support/api.ts";
import { mockTaskJob } from "../support/jobs.ts";
import { startSteppe } from "../support/steppe.ts";

const BOTH = { Multiregion: { Regions: [{ Name: "us" }, { Name: "eu" }] } };

let cluster: Cluster;

beforeAll(async () => {
  cluster = await Cluster.start({ regions: ["us", "eu"], servers: 1, clients: 0 });
});

afterAll(async () => cluster?.close());

const us = (path: string) => `${cluster.region("us").http}/v1/${path}`;
const eu = (path: string) => `${cluster.region("eu").http}/v1/${path}`;
const register = (url: string, id: string, version: string, job: object = {}) =>
  call("PUT", url, { Job: mockTaskJob(id, { job: { Meta: { version }, ...job } }) });
const missing = async () => (await call("GET", us("jobs?region=*"))).headers["steppe-missing-regions"];
const expectVersions = (path: string, versions: readonly string[]) =>
  eventually(`eu has ${path}`, async () => {
    const { body } = await call("GET", eu(path));
    expect(body.Versions.map(({ Meta }: Json) => Meta.version).reverse()).toEqual(versions);
  });

async function steppe(...args: string[]): Promise<string> {
  const process = await startSteppe(args, { NOMAD_ADDR: cluster.region("us").http });
  await process.ended;
  return process.lines.map(({ msg }) => msg).join("\n");
}

/** Subscribes to new events of all regions. The returned function waits for `text`, and returns all text so far. */
async function followEvents(): Promise<(text: string) => Promise<string>> {
  const { body } = await fetch(us("event/stream?region=*&index=now&topic=Job&payload=false"));
  const reader = (body as ReadableStream<Uint8Array>).getReader();
  onTestFinished(() => reader.cancel());
  let seen = "";
  return async (text) => {
    while (!seen.includes(text)) seen += Buffer.from((await reader.read()).value as Uint8Array).toString();
    return seen;
  };
}

test("after a cut, writes arrive in order, a refused job holds up nothing, and no event is lost", async () => {
  await call("PUT", us("namespace/shop"), { Name: "shop" });
  const refused = await register(us("jobs"), "refused", "1", { ...BOTH, Namespace: "shop" });
  expect(refused.body.Warnings).toMatch(/region "eu" refused to accept the job.*shop/);
  await register(eu("jobs"), "earlier", "1");
  const openedBefore = await followEvents();
  await openedBefore('{"Region":"eu"}');

  // The restart breaks the connections at once, which a cut alone does only after a timeout.
  await cluster.stop("eu/server-1");
  cluster.cut("eu");
  await cluster.restart("eu/server-1");
  const openedDuring = await followEvents();
  await register(eu("jobs"), "during", "1");
  const queued = us("jobs?region=eu&queue=10m");
  for (const id of ["queued", "plain", "mixed"]) expect((await register(queued, id, "1")).status).toBe(202);
  await register(us("jobs"), "mixed", "2", BOTH);
  await register(queued, "mixed", "3");
  await register(us("jobs"), "other", "1", BOTH);

  cluster.heal();
  await eventually(async () => expect((await call("GET", us("regions"))).body).toContain("eu"));
  await register(queued, "queued", "2");
  // eu is listed as soon as it calls, while an attempt to call it that began during the cut may still have to fail.
  const plain = await until("us has a path to eu", async () => {
    const answer = await register(us("jobs?region=eu"), "plain", "2");
    return !answer.text.includes("No path to region") && answer;
  });
  expect(plain.status, plain.text).toBe(200);
  await expectVersions("job/queued/versions", ["1", "2"]);
  await expectVersions("job/plain/versions", ["1", "2"]);
  await expectVersions("job/mixed/versions", ["1", "2", "3"]);
  await expectVersions("job/other/versions", ["1"]);
  for (const readUpTo of [openedBefore, openedDuring])
    expect(await readUpTo('"Key":"during"')).not.toContain("earlier");

  const record = (writes: Json) => writes.find(({ Subject }: Json) => Subject === "refused");
  await watchUntil(us("queued-writes"), (it) => /shop/.test(record(it)?.StatusDescription));
  await call("PUT", eu("namespace/shop"), { Name: "shop" });
  await watchUntil(us("queued-writes"), (it) => record(it).Status === "done");
  await expectVersions("job/refused/versions?namespace=shop", ["1"]);
});

test("a stopped region is reported as missing, also after a restart, until it is removed", async () => {
  expect((await call("DELETE", us("operator/region/eu"))).status).toBe(400);
  expect((await call("DELETE", us("operator/region/mars"))).status).toBe(404);
  expect(await steppe("status", "-region", "*", "earlier")).toMatch(/ID +=? *earlier/);
  const copied = async (query: string) => (await call("GET", us(`jobs?${query}`))).headers["steppe-copied-regions"];
  await eventually(async () => expect(await copied("region=eu&max_stale=1m")).toBe("eu"));
  await cluster.stop("eu/server-1");
  expect([await missing(), await copied("region=*&stale")]).toEqual(["eu", "eu"]);

  await cluster.kill("us/server-1");
  await cluster.restart("us/server-1");
  expect(await missing()).toBe("eu");
  const { Gauges } = (await call("GET", us("metrics?region=*"))).body;
  expect(Gauges).toContainEqual({ Name: "steppe.region.answered", Labels: { region: "eu" }, Value: 0 });
  expect((await register(us("jobs?region=eu&queue=10m"), "late", "1")).status).toBe(202);
  expect(await steppe("status", "-region", "*", "earlier")).toContain("it may be in eu");
  expect(await steppe("region", "list")).toMatch(/eu +missing\nus +reachable/);

  expect(await steppe("region", "remove", "eu")).toBe('Removed region "eu"');
  expect(await missing()).toBeUndefined();
  await cluster.stop("us/server-1");
  await cluster.restart("us/server-1");
  expect((await call("GET", us("operator/regions"))).body).toEqual([{ Name: "us", Reachable: true }]);
});
