// The cases of a full heap that `full-heap.gate.test.ts` leaves out: the embedded log, other regions, and restores.
import { totalmem } from "node:os";
import { Cluster, type ClusterProcess } from "@steppe/cluster";
import { eventually, until } from "@steppe/runtime/internal";
import { expect, test } from "vitest";
import { mockTaskJob } from "../support/jobs.ts";
import { NO_READ_REPLICAS } from "../support/no-read-replicas.ts";
import { CONFIG, FullServer, NO_MEMORY, SMALL_HEAP } from "./full-heap.ts";

test("full servers survive each other's lists, and an empty server with the same limit restores a backup", async () => {
  let body: Buffer;
  {
    await using cluster = await Cluster.start({ ...SMALL_HEAP, regions: ["us", "eu"], natsNodes: 0 });
    const [us, eu] = ["us", "eu"].map((name) => new FullServer(cluster.region(name).servers[0] as ClusterProcess));
    if (us === undefined || eu === undefined) throw new Error("a region is missing");
    await us.populate(cluster);
    await Promise.all([us.fill(), eu.fill()]);
    const refusal = { status: 500, text: expect.stringMatching(NO_MEMORY) };
    expect(await eu.send({ method: "GET", path: "/v1/allocations?region=us" })).toEqual(refusal);
    await eventually(async () => expect(await eu.ok("GET", "/v1/allocations?region=us&per_page=50")).toHaveLength(50));
    await us.readEveryRoute();
    body = await us.backup();
    expect([us.part.state, eu.part.state]).toEqual(["running", "running"]);
  }
  await using cluster = await Cluster.start({ ...SMALL_HEAP, regions: ["us"], natsNodes: 0 });
  const empty = new FullServer(cluster.region("us").servers[0] as ClusterProcess);
  const { pid } = empty.part;
  expect(await empty.send({ method: "PUT", path: "/v1/operator/snapshot", body })).toMatchObject({ status: 200 });
  await eventually(() => empty.ok("GET", "/v1/job/many"));
  expect(empty.part).toMatchObject({ pid, state: "running" });
});

test("a region that namespaces fill lives, loses no queued write or copy, and outgrows only its own read replica", async () => {
  const percentage = (100 * 128.5 * 2 ** 20) / Math.min(totalmem(), process.constrainedMemory() || Infinity);
  await using cluster = await Cluster.start({
    regions: ["us", "eu", "ap"],
    servers: 1,
    workers: 0,
    clients: 0,
    natsNodes: 0,
    env: ({ id }) => (id.startsWith("eu") ? { NODE_OPTIONS: `--max-old-space-size-percentage=${percentage}` } : {}),
    config: ({ id }) => ({
      ...CONFIG,
      ...(id.startsWith("us") ? { federation: { memory: "64MiB", follow: ["*"] } } : NO_READ_REPLICAS),
    }),
  });
  const [us, eu] = ["us", "eu"].map((name) => new FullServer(cluster.region(name).servers[0] as ClusterProcess));
  if (us === undefined || eu === undefined) throw new Error("a region is missing");
  const isCopied = async (region: string) =>
    (await us.call("GET", `/v1/jobs?region=${region}&max_stale=1m`)).headers["steppe-copied-regions"] === region;
  await until("read replicas answer", async () => (await isCopied("eu")) && (await isCopied("ap")));
  const names: string[] = [];
  const fill = async () => {
    for (;;) {
      const body = { Name: `fill-${names.length}`, Meta: { a: "x".repeat(200_000) } };
      const { status, text } = await eu.call("PUT", `/v1/namespace/${body.Name}`, body);
      if (status !== 200) return expect(text).toMatch(/nearly out of memory: \d+ MiB of its heap of 128 MiB/);
      names.push(body.Name);
    }
  };
  await fill();
  // The second is a rebuild from the region's snapshot.
  await eu.backup();
  const drops = () => us.part.lines.filter(({ msg, region }) => msg.startsWith("dropped a read") && region === "eu");
  await until("eu's replica is dropped twice", () => drops().length >= 2);
  expect(await isCopied("eu")).toBe(false);
  await until("ap's replica answers", () => isCopied("ap"));

  // The heap may have gone just below the threshold again.
  await fill();
  const Multiregion = { Regions: [{ Name: "us" }, { Name: "eu" }] };
  const { Warnings } = await us.ok("PUT", "/v1/jobs", { Job: mockTaskJob("both", { count: 0, job: { Multiregion } }) });
  expect(Warnings).toMatch(NO_MEMORY);
  await cluster.cut("us", { from: "eu" });
  await until("us has noticed", async () => (await us.call("GET", "/v1/jobs?region=eu")).text === "No path to region");
  const queued = await us.call("PUT", "/v1/jobs?region=eu&queue=10m", { Job: mockTaskJob("queued", { count: 0 }) });
  expect(queued.status).toBe(202);
  await fill();
  await cluster.heal();
  await until("eu has refused the queued write", () =>
    us.part.lines.some((line) => line.owed === "writes of eu" && NO_MEMORY.test(JSON.stringify(line))),
  );

  for (const name of names) await eu.ok("DELETE", `/v1/namespace/${name}`);
  for (const id of ["both", "queued"]) await eventually(() => eu.ok("GET", `/v1/job/${id}`));
  await eu.backup();
  await until("eu's replica answers again", () => isCopied("eu"));
  expect(us.part.lines.filter(({ msg }) => msg.includes("read-replica process exited"))).toEqual([]);
});
