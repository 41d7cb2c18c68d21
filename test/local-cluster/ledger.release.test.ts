// The ledger's verdicts on real regions. The tests share one cluster, and each counts only its own writes.
import { cpSync, readFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import { Cluster, type LedgerSummary, observe, type Region, request } from "@steppe/cluster";
import { eventually, until } from "@steppe/runtime/internal";
import { afterAll, beforeAll, beforeEach, expect, test } from "vitest";
import { Ledger } from "../../packages/cluster/src/ledger/ledger.ts";
import type { Json } from "../support/api.ts";
import { mockTaskJob } from "../support/jobs.ts";
import { NO_READ_REPLICAS } from "../support/no-read-replicas.ts";

let cluster: Cluster;
let us: Region;
let eu: Region;
let since: string;

beforeAll(async () => {
  // With `bootstrap_expect`, a lost log is rebuilt without an operator.
  const config = () => ({ ...NO_READ_REPLICAS, server: { bootstrap_expect: 1 } });
  cluster = await Cluster.start({ regions: [{ name: "us", natsNodes: 0 }, "eu"], servers: 1, clients: 0, config });
  [us, eu] = [cluster.region("us"), cluster.region("eu")];
});
afterAll(() => cluster.close());
beforeEach(() => {
  since = new Date().toISOString();
});

const check = (): Promise<LedgerSummary> =>
  until("running regions answer", async () => {
    const summary = await cluster.ledger.check({ since });
    return (
      summary.regions.every((it) => it.wasAsked || cluster.region(it.region).runningServers.length === 0) && summary
    );
  });

async function write(region: Region, method: string, path: string, body?: object): Promise<Json> {
  const answer = await region.request(method, path, body);
  expect(answer.status, answer.text).toBeLessThan(300);
  return answer.body;
}

const register = (region: Region, id: string, query = "") =>
  write(region, "PUT", `/v1/jobs${query}`, { Job: mockTaskJob(id, { count: 0 }) });

async function restart(name: string): Promise<void> {
  await cluster.restart(name);
  await cluster.ready();
}

test("observe leaves no variable and no writer behind, even when its action fails", async () => {
  await expect(observe([us, eu], () => cluster.kill("us/server1"))).rejects.toThrow("us/server1");
  const { acknowledged } = await cluster.ledger.assertIntact();
  expect(acknowledged).toBeGreaterThan(1);
  for (const region of [us, eu]) expect((await region.request("GET", "/v1/vars")).body).toEqual([]);
  expect(await check()).toMatchObject({ acknowledged });
});

test("overwrites, purges, GC and repeated dispatches are no violation; no secret is stored", async () => {
  for (const id of ["again", "again", "purged", "collected"]) await register(us, id);
  await write(us, "DELETE", "/v1/job/purged?purge=true");
  await write(us, "DELETE", "/v1/job/collected");
  await until("it is collected", async () => {
    await write(us, "PUT", "/v1/system/gc");
    return (await us.request("GET", "/v1/job/collected")).status === 404;
  });
  await write(us, "PUT", "/v1/var/db", { Items: { password: "sesame" } });
  await write(us, "DELETE", "/v1/var/db");
  const Job = mockTaskJob("mail", { type: "batch", job: { ParameterizedJob: { MetaOptional: ["to"] } } });
  await write(us, "PUT", "/v1/jobs", { Job });
  for (const to of ["sesame", "sesame"]) await write(us, "PUT", "/v1/job/mail/dispatch", { Meta: { to } });
  expect(await check()).toMatchObject({ acknowledged: 11, confirmed: 11, findings: [] });
  const stored = readFileSync(join(cluster.folder, "ledger.jsonl"), "utf8");
  expect(stored).toContain('"log":"embedded/0/');
  expect(stored).not.toContain("sesame");
});

test("a dispatch that its client gave up on, and retried, is doubled if both ran", async () => {
  const children = async () => (await us.request<Json[]>("GET", "/v1/jobs?prefix=mail/")).body.length;
  const before = await children();
  const url = `${us.http}/v1/job/mail/dispatch`;
  await cluster.pause("us");
  await expect(request("PUT", url, {}, { timeoutMs: 200 })).rejects.toThrow();
  await cluster.apiProxy.flush();
  const retry = request("PUT", url, {});
  await cluster.resume("us");
  await retry;
  await eventually(async () => expect((await children()) - (await check()).doubled).toBe(before + 1));
});

test("a write is confirmed, unchecked after a crash, and lost after a wipe; a queued one arrives", async () => {
  await register(us, "shop", "?region=eu");
  expect(await check()).toMatchObject({ confirmed: 1 });
  await cluster.crash("eu");
  await until(
    "us has noticed",
    async () => (await us.request("GET", "/v1/jobs?region=eu")).text === "No path to region",
  );
  await register(us, "late", "?region=eu&queue=10m");
  expect(await check()).toMatchObject({ acknowledged: 2, unchecked: 2 });
  await expect(cluster.ledger.assertIntact()).rejects.toThrow("eu is unavailable, so");
  await cluster.wipe("eu");
  await restart("eu");
  await register(eu, "shop");
  await eventually(async () =>
    expect(await check()).toMatchObject({
      confirmed: 2,
      lost: 1,
      findings: [{ text: 'eu lost 1 write (job "shop").' }],
    }),
  );
  // A new daemon, which loads the ledger from disk, gets the same result.
  expect(await new Ledger(cluster).check({ since })).toEqual(await check());
});

test("deleting a data directory between two observations is reported as lost writes", async () => {
  await observe([us], () => cluster.kill("us"));
  const { acknowledged } = await check();
  rmSync(join(cluster.folder, "us/server-1/data"), { recursive: true });
  const [effect] = await observe([us], () => restart("us"));
  expect(effect?.lost).toBeGreaterThanOrEqual(acknowledged);
  expect(await check()).toMatchObject({ lost: acknowledged, unchecked: 0 });
});

test("a restart, and a log that is rebuilt from a journal, lose nothing", async () => {
  await observe([eu], () => register(eu, "kept"));
  await restart("eu");
  await cluster.ledger.assertIntact({ since });
  await observe([eu], () => cluster.crash("eu/nats-1"));
  await cluster.wipe("eu/nats-1");
  await restart("eu/nats-1");
  await cluster.ledger.assertIntact({ since });
});

test.each(["us", "eu"])("restoring a snapshot of %s loses what came after it", async (name) => {
  const region = cluster.region(name);
  await register(region, "before");
  const body = await (await fetch(`${region.http}/v1/operator/snapshot`)).arrayBuffer();
  await register(region, "after");
  await check();
  expect((await fetch(`${region.http}/v1/operator/snapshot`, { method: "PUT", body })).status).toBe(200);
  await eventually(async () =>
    expect(await check()).toMatchObject({ confirmed: 1, findings: [{ text: `${name} lost 1 write (job "after").` }] }),
  );
});

test("a disk that is rolled back under a running writer loses only the later writes", async () => {
  const data = join(cluster.folder, "us/server-1/data");
  const [probe] = cluster.ledger.writeTo(us);
  await probe?.writer.more(5);
  await cluster.stop("us");
  cpSync(data, `${data}.old`, { recursive: true });
  await restart("us");
  await probe?.writer.more(6);
  await cluster.stop("us");
  rmSync(data, { recursive: true });
  cpSync(`${data}.old`, data, { recursive: true });
  await restart("us");
  await probe?.writer.more(5);
  await probe?.stop();
  const summary = await check();
  expect(summary.lost).toBeGreaterThanOrEqual(5);
  expect(summary.confirmed).toBeGreaterThanOrEqual(10);
  expect(await check()).toEqual(summary);
});
