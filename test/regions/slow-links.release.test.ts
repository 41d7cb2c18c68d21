// Large transfers between two regions over a slow but healthy link. Catches: a keepalive or a timeout that waits behind
// the data, and a cut that goes unnoticed because a transfer was under way.
import { randomBytes } from "node:crypto";
import { Cluster } from "@steppe/cluster";
import { eventually } from "@steppe/runtime/internal";
import { afterAll, beforeAll, beforeEach, expect, onTestFinished, test } from "vitest";
import { call, type Json, watchUntil } from "../support/api.ts";
import { mockTaskJob } from "../support/jobs.ts";

const RATE = 125_000;
/** 900 kB that do not compress to much less. */
const filling = () => randomBytes(675_000).toString("base64");

let cluster: Cluster;
let [us, eu, file] = ["", "", ""];

beforeAll(async () => {
  cluster = await Cluster.start({ regions: ["us", "eu"], servers: 1, clients: 1, natsNodes: 0 });
  [us = "", eu = ""] = cluster.regions.map(({ http }) => http);
  const script = "head -c 30000000 /dev/urandom > local/part && mv local/part local/large && exec sleep 3600";
  const config = { command: "/bin/sh", args: ["-c", script] };
  await call("PUT", `${eu}/v1/jobs`, { Job: mockTaskJob("files", { driver: "raw_exec", config }) });
  const { body } = await watchUntil<Json[]>(`${eu}/v1/job/files/allocations`, (it) => it.length > 0);
  file = `${body[0].ID}?path=task/local/large&region=eu`;
  await eventually("the file is written", async () => {
    expect((await call("GET", `${us}/v1/client/fs/stat/${file}`)).status).toBe(200);
  });
});
afterAll(() => cluster[Symbol.asyncDispose]());

beforeEach(async () => {
  await cluster.heal();
  await eventually(async () => expect(await problems()).toEqual([]));
  await cluster.slow("us", "eu", { rate: RATE });
});

/** The members and regions that either region currently reports as not alive or not reachable. */
async function problems(): Promise<string[]> {
  const found: string[] = [];
  for (const http of [us, eu]) {
    const { Members } = (await call("GET", `${http}/v1/agent/members`)).body;
    found.push(...Members.filter((it: Json) => it.Status !== "alive").map((it: Json) => `${it.Name} ${it.Status}`));
    const { body } = await call("GET", `${http}/v1/operator/regions/status`);
    found.push(...body.filter((it: Json) => it.Status !== "reachable").map((it: Json) => `${it.Name} ${it.Status}`));
  }
  return found;
}

/** Fails if either region reports a problem before the work is done. */
async function whileWatched<T>(work: Promise<T>): Promise<T> {
  const seen = new Set<string>();
  let isDone = false;
  const watching = eventually("the transfer ends", async () => {
    for (const problem of await problems()) seen.add(problem);
    expect(isDone).toBe(true);
  });
  const result = await work.finally(() => {
    isDone = true;
  });
  await watching;
  expect([...seen]).toEqual([]);
  return result;
}

/** Starts downloading the file through us. The returned function reads the given number of further bytes. */
async function download(): Promise<(bytes: number) => Promise<void>> {
  const stop = new AbortController();
  onTestFinished(() => stop.abort());
  const response = await fetch(`${us}/v1/client/fs/cat/${file}`, { signal: stop.signal });
  if (!response.ok) throw new Error(await response.text());
  const reader = (response.body as ReadableStream<Uint8Array>).getReader();
  return async (bytes) => {
    for (let left = bytes; left > 0; ) {
      const { value } = await reader.read();
      if (value === undefined) throw new Error("the download ended");
      left -= value.length;
    }
  };
}

test("a download outlasts the keepalives of both ends, and other requests do not wait for it", async () => {
  const read = await download();
  await whileWatched(read(25 * RATE));

  // More than half a minute of the file is on its way. A request that waited behind it would exceed the forwarding timeout.
  for (const path of ["jobs?region=eu", `client/fs/stat/${file}`]) {
    expect((await call("GET", `${us}/v1/${path}`)).status).toBe(200);
  }
});

test("forwarded writes and reads of 900 kB complete, in both directions at once", async () => {
  const text = filling();
  const writeAndRead = async (http: string, region: string) => {
    const url = `${http}/v1/job/large?region=${region}`;
    const Job = mockTaskJob("large", { count: 0, job: { Meta: { text } } });
    const written = await call("PUT", url, { Job });
    expect(written.status, written.text).toBe(200);
    const read = await call("GET", url);
    expect(read.body.Meta?.text === text, read.text.slice(0, 200)).toBe(true);
  };

  await whileWatched(Promise.all([writeAndRead(us, "eu"), writeAndRead(eu, "us")]));
});

test("a multiregion job of 900 kB is delivered, and the read replica follows", async () => {
  const Multiregion = { Regions: ["us", "eu"].map((Name) => ({ Name, Count: 1 })) };
  // The job and the read replica's copy share the link for over 15 s. With a shorter time, eu is covered for `no-job`.
  const Meta = { text: filling(), steppe_failover_after: "1m" };
  const deliver = async () => {
    const Job = mockTaskJob("everywhere", { count: 0, job: { Meta, Multiregion } });
    const written = await call("PUT", `${us}/v1/jobs`, { Job });
    expect(written.status, written.text).toBe(200);
    await watchUntil<Json[]>(`${eu}/v1/jobs?prefix=everywhere`, (jobs) => jobs.length === 1);
    await eventually("us's read replica of eu has the job", async () => {
      const { body, headers } = await call("GET", `${us}/v1/jobs?prefix=everywhere&region=eu&max_stale=5s`);
      expect([body.length, headers["steppe-copied-regions"]]).toEqual([1, "eu"]);
    });
  };

  await whileWatched(deliver());
});

// This test is last, because the votes that it causes flap for a moment after the link heals.
test("a cut during a download ends the download, and fails requests", async () => {
  const read = await download();
  await read(4 * RATE);
  await cluster.cut("eu");

  const [listed] = await Promise.all([call("GET", `${us}/v1/jobs?region=eu`), expect(read(30e6)).rejects.toThrow()]);

  expect(listed).toMatchObject({ status: 500, text: "No path to region" });
});
