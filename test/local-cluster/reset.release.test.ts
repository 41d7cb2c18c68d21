// Resets after faults of every family, on regions with NATS, and the vitest fixture that shares a cluster.
import { Cluster } from "@steppe/cluster";
import { clusterTest } from "@steppe/library/vitest";
import { until } from "@steppe/runtime/internal";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { changeEverything, IN_BOTH, job, readEverything, SINGLETON, STUBBORN, untilSettled } from "./reset.ts";

describe("a cluster with NATS, a network and lossy disks", () => {
  let cluster: Cluster;
  let fresh: Record<string, unknown>;
  const quick = { group: { Update: { MinHealthyTime: 1e6 } } };
  // Which server leads is history too.
  const read = async () =>
    Object.entries(await readEverything(cluster)).filter(
      ([key]) => !/status\/|raft|autopilot\/health|members|agent\/servers/.test(key),
    );

  beforeAll(async () => {
    cluster = await Cluster.start({
      regions: ["us", "eu", { name: "ap", clients: 0, servers: 1 }],
      acl: true,
      lossyDisks: true,
    });
    await untilSettled(cluster);
    fresh = Object.fromEntries(await read());
  });
  afterAll(() => cluster.close());

  async function expectReset(): Promise<void> {
    await cluster.reset();
    expect([cluster.faults, cluster.rules]).toEqual([[], []]);
    expect(cluster.processes.filter(({ state }) => state !== "running")).toEqual([]);
    expect((await Promise.all(cluster.processes.map((it) => it.tasks()))).flat()).toEqual([]);
    expect(Object.fromEntries(await read())).toEqual(fresh);
  }

  test("everything is gone, also from the copies that other regions keep", async () => {
    await changeEverything(cluster);
    await expectReset();

    await cluster.partition("eu");
    const { body } = await cluster.region("us").request("GET", "/v1/jobs?region=eu&stale&namespace=*");
    expect(body).toEqual([]);
    await cluster.heal();
  });

  test.each([
    [["crash eu", "drain us"]],
    [["freeze eu", "degrade us ap -latency 50ms", "api-delay us -latency 1m"]],
    [["kill us/nats-1", "kill us/leader", "pause eu/client-1", "partition ap"]],
    [["fill-disk eu/nats-1", "slow-disk us -latency 20ms", "fail-disk eu/server-1", "power-loss eu/client-1"]],
  ])("%j are undone", async (faults) => {
    await cluster.run(job("web", { ...STUBBORN, ...quick, job: IN_BOTH }));
    for (const fault of faults.toSorted((a, b) => Number(b.includes("leader")) - Number(a.includes("leader"))))
      await cluster.apply(fault);
    await expectReset();
  });

  test("processes that were stopped without a fault run again", async () => {
    await cluster.run(job("web", { ...STUBBORN, ...quick }));
    await cluster.process("us/nats-1").kill();
    await cluster.process("us/client-1").kill();
    await cluster.process("eu/server-1").pause();
    await cluster.kill("us/server-1");
    await expectReset();
  });

  test("a singleton's ID is free for any job, even if its holder had crashed", async () => {
    const singleton = job("only", { ...quick, job: { ...IN_BOTH, Meta: SINGLETON } });
    await cluster.run(singleton);
    await cluster.crash("us");
    await cluster.reset();
    await cluster.run(singleton);
    await cluster.reset();
    await cluster.run(job("only", { ...quick, job: IN_BOTH }));
    await expectReset();
  });

  test("a cluster that has grown refuses a reset", async () => {
    await cluster.add("ap", "client");
    await expect(cluster.reset()).rejects.toThrow("cannot reset the cluster: processes were added to it");
  });
});

const shared = clusterTest(Cluster, { regions: ["us"], natsNodes: 0, clients: 0, logFolder: false }, { scope: "file" });

describe("the fixture with the scope of a file", () => {
  const seen: Cluster[] = [];

  shared("the first test gets a cluster", async ({ cluster }) => {
    seen.push(cluster);
    await cluster.api.call("PUT /v1/var/{id}", { id: "left", body: { Items: { a: "1" } } });
    await cluster.kill("us");
  });

  shared("the next gets the same one, reset", async ({ cluster }) => {
    expect(cluster).toBe(seen[0]);
    expect([cluster.faults, await cluster.api.call("GET /v1/vars")]).toEqual([[], []]);
    await cluster.kill("us");
    await cluster.wipe("us");
  });

  shared("after a wipe, the next gets a new one", ({ cluster }) => {
    expect([seen[0]?.hasEnded, cluster.hasEnded]).toEqual([true, false]);
    seen.push(cluster);
  });

  describe("concurrent tests have a cluster each", () => {
    const used: Cluster[] = [];
    shared.concurrent.for([1, 2])("test %i", async (_, { cluster }) => {
      used.push(cluster);
      await until("both run", () => used.length === 2);
      expect(new Set([seen[1], ...used]).size).toBe(2);
    });
  });
});

describe("the fixture with the scope of a test", () => {
  const own = clusterTest(Cluster, { regions: ["us"], natsNodes: 0, clients: 0, logFolder: false });
  own("can be made inside a suite", ({ cluster }) => expect(cluster.regions).toHaveLength(1));
});

test("a misspelled scope is rejected", () => {
  expect(() => clusterTest(Cluster, {}, { scope: "files" as never })).toThrow('must be { scope: "test" } or');
});
