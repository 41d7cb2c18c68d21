// The public client on real clusters: through the deaths of servers, and across regions.
import { Client, requestOptions } from "@steppe/api-client";
import { Cluster } from "@steppe/cluster";
import { DEADLINE_MS, until } from "@steppe/runtime/internal";
import { beforeAll, describe, expect, onTestFinished, test } from "vitest";
import { NO_READ_REPLICAS } from "../support/no-read-replicas.ts";
import { lossyProxy } from "./lossy-proxy.ts";
import { FOR_EVER, parameterizedJob, shellJob } from "./shell-job.ts";

const WRITES = 500;
const WRITERS = 16;
/** The number of acknowledged writes after which a server dies. */
const KILLS_AT = [20, 140, 260, 380];

/** Collects what an iterator yields. `until` rejects if the iterator has failed. */
function collect<T>(open: (signal: AbortSignal) => AsyncIterable<T>) {
  const controller = new AbortController();
  const items: T[] = [];
  onTestFinished(() => controller.abort());
  const reading = (async () => {
    for await (const item of open(controller.signal)) items.push(item);
    throw new Error("the iterator ended");
  })();
  reading.catch(() => undefined);
  return {
    items,
    until: (what: string, isDone: () => boolean) => Promise.race([reading, until(what, isDone)]),
  };
}

describe("three servers", () => {
  let three: Cluster;
  beforeAll(async () => {
    three = await Cluster.start({ regions: ["us"], servers: 3, clients: 0 });
    return () => three[Symbol.asyncDispose]();
  });

  // Catches a repeat with a new key, a client that stays with a dead server, and a stream that resumes at a wrong index.
  test("through kill -9 of servers, 500 dispatches each take effect once, and iterators miss nothing (3 servers)", async () => {
    const region = three.region("us");
    // A server dies between applying a write and responding, so that a repeat that is not recognized is counted.
    let dying: ((inUse: unknown) => Promise<void>) | undefined;
    const fronts = await Promise.all(
      region.servers.map(async (server) => {
        const proxy = await lossyProxy(requestOptions(new URL(server.http), {}, {}), async (status) => {
          if (status !== 200 || dying === undefined) return false;
          const die = dying;
          dying = undefined;
          await die(server);
          return true;
        });
        onTestFinished(proxy[Symbol.dispose]);
        return proxy;
      }),
    );
    const client = new Client({ address: fronts.map(({ address }) => address), env: {}, retryForMs: DEADLINE_MS });
    const { JobModifyIndex } = await client.jobs.register({ Job: parameterizedJob("work") });
    const events = collect((signal) => client.events({ topics: ["Job"], index: JobModifyIndex + 1, signal }));
    const watch = collect((signal) => client.jobs.summary.watch("work", { signal }));

    const dispatched: string[] = [];
    const killed: string[] = [];
    let started = 0;
    async function writeUpTo(count: number): Promise<void> {
      const writer = async () => {
        while (started < count) {
          const { DispatchedJobID } = await client.jobs.dispatch("work", { Meta: { n: `${started++}` } });
          dispatched.push(DispatchedJobID);
        }
      };
      await Promise.all(Array.from({ length: WRITERS }, writer));
    }
    for (const [round, count] of KILLS_AT.entries()) {
      await writeUpTo(count);
      const leader = await until("a leader", () => region.leader());
      dying = async (inUse) => {
        // The server in use dies each time. In every other round the leader does too, unless it is the same.
        const victims = region.servers.filter((it) => it === inUse || (round % 2 === 0 && it.id === leader));
        killed.push(...victims.map(({ id }) => (id === leader ? "leader" : "follower")));
        await Promise.all(victims.map((it) => it.kill()));
        // One server is no majority.
        if (victims.length > 1) await victims.find(({ id }) => id !== leader)?.start();
      };
      await writeUpTo(count + 100);
      await Promise.all(region.servers.filter(({ state }) => state !== "running").map((it) => it.start()));
    }
    await writeUpTo(WRITES);

    const keys = fronts.flatMap((it) => it.keys);
    const repeats = keys.length - new Set(keys).size;
    console.info(`killed: ${killed.join(", ")}; repeated requests: ${repeats}`);
    expect(killed).toContain("leader");
    expect(repeats).toBeGreaterThanOrEqual(KILLS_AT.length);
    dispatched.sort();
    expect(new Set(dispatched).size).toBe(WRITES);
    expect((await client.jobs.list({ query: { prefix: "work/" } })).map(({ ID }) => ID).sort()).toEqual(dispatched);

    await client.jobs.register({ Job: parameterizedJob("end") });
    await events.until("the last event", () => events.items.some(({ Key }) => Key === "end"));
    const ofChildren = events.items.filter(({ Key }) => Key.startsWith("work/"));
    expect(ofChildren.map(({ Key }) => Key).sort()).toEqual(dispatched);
    const counts = () => watch.items.map(({ Children }) => Children?.Pending ?? 0);
    await watch.until("the watch has all children", () => counts().at(-1) === WRITES);
    expect(counts()).toEqual(counts().sort((a, b) => a - b));
  });

  // Catches a server that holds streams and queries in silence, although it learns of no change any more.
  test("when the server in use is cut off from its log, iterators go on at another and miss nothing (3 servers)", async () => {
    const [lost, other] = three.region("us").servers.map(({ http }) => http) as [string, string];
    const writer = new Client({ address: other, env: {}, retryForMs: DEADLINE_MS });
    const register = (n: number) => writer.jobs.register({ Job: parameterizedJob(`cut-${n}`) });
    const { JobModifyIndex: index } = await register(0);
    // Each has a client of its own, because a client that has moved on takes all its iterators along.
    const reader = () => new Client({ address: [lost, other], env: {}, retryForMs: DEADLINE_MS });
    const streams = [{ index }, { region: "*", index: { us: index } }].map((from) =>
      collect((signal) => reader().events({ topics: ["Job"], ...from, signal })),
    );
    const watches = [false, true].map((stale) =>
      collect((signal) => reader().jobs.list.watch({ query: { prefix: "cut-", stale, wait: "10m" }, signal })),
    );
    const allHave = async (count: number) => {
      for (const { items, until } of streams) await until("the events", () => items.length >= count);
      for (const { items, until } of watches) await until("the list", () => items.at(-1)?.length === count);
    };
    await allHave(1);
    await register(1);
    await allHave(2);

    await three.cut("us/server-1", { from: "us/nats-1" });
    for (const n of [2, 3, 4]) await register(n);
    await allHave(5);
    for (const { items } of streams)
      expect(items.map(({ Key }) => Key)).toEqual([0, 1, 2, 3, 4].map((n) => `cut-${n}`));
  });
});

test("a deploy has the result of all regions, and one stream has their events (2 regions)", async () => {
  await using cluster = await Cluster.start({
    regions: ["us", "eu"],
    servers: 1,
    clients: 1,
    natsNodes: 0,
    config: () => NO_READ_REPLICAS,
  });
  using proxy = await lossyProxy(requestOptions(new URL(cluster.region("us").http), {}, {}));
  const client = new Client({ address: proxy.address, env: {} });
  const register = (region: string, id: string) => client.jobs.register({ Job: parameterizedJob(id) }, { region });
  await Promise.all([register("us", "past"), register("eu", "past")]);
  const events = collect((signal) => client.events({ region: "*", index: "now", topics: ["Job"], signal }));
  const regionsOf = (id: string) => events.items.filter(({ Key }) => Key === id).map(({ Region }) => Region);
  // Only an event tells that the stream has begun in a region.
  let probes = 0;
  await until("the stream has begun", async () => {
    const id = `probe-${probes++}`;
    await Promise.all([register("us", id), register("eu", id)]);
    return new Set(events.items.map(({ Region }) => Region)).size === 2;
  });
  proxy.cut();
  await Promise.all([register("us", "meanwhile"), register("eu", "meanwhile")]);

  const fields = { Multiregion: { Strategy: { MaxParallel: 1 }, Regions: [{ Name: "us" }, { Name: "eu" }] } };
  const [good, bad] = await Promise.all([
    client.deploy(shellJob("good", FOR_EVER, fields)),
    client.deploy(
      shellJob("bad", `[ $NOMAD_REGION = us ] && ${FOR_EVER}`, { ...fields, Update: { ProgressDeadline: 0 } }),
    ),
  ]);

  expect(good).toMatchObject({ outcome: "successful", regions: [{ region: "us" }, { region: "eu" }], causes: [] });
  for (const region of ["us", "eu"]) {
    expect(await client.jobs.latestDeployment("good", { region })).toMatchObject({ Status: "successful" });
  }
  expect(bad).toMatchObject({ outcome: "failed", causes: [{ region: "eu", state: "failed" }] });
  await events.until("events of both regions", () => new Set(regionsOf("good")).size === 2);
  expect(regionsOf("meanwhile").sort()).toEqual(["eu", "us"]);
  expect(regionsOf("past")).toEqual([]);

  // The job's `SubmitTime` is a bigint.
  const eu = cluster.region("eu");
  const Job = await eu.api.jobs.get("past");
  await cluster.run({ ...Job, Priority: 60 });
  await eu.request("POST", "/v1/jobs", { Job });
  expect(await cluster.api.jobs.get("past", { region: "eu" })).toMatchObject({ Version: 2, Priority: 50 });
});
