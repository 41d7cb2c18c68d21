// `cluster.reset()`. reset.release.test.ts has the faults that restart processes, the vitest fixture, and attaching.
import { isDeepStrictEqual } from "node:util";
import { Cluster } from "@steppe/cluster";
import { until } from "@steppe/runtime/internal";
import { afterAll, expect, test } from "vitest";
import { NO_READ_REPLICAS } from "../support/no-read-replicas.ts";
import { changeEverything, job, readEverything, untilSettled } from "./reset.ts";

const cluster = await Cluster.start({
  regions: ["us", "eu", { name: "ap", clients: 0 }],
  natsNodes: 0,
  acl: true,
  config: () => NO_READ_REPLICAS,
});
afterAll(() => cluster.close());
const us = cluster.region("us");

/** The routes about the servers themselves, and those that are always empty. `changeEverything` must change any other. */
const MAY_STAY =
  /^\/v1\/(acl\/(policy\/self|token\/self|replication)|agent\/(health|keyring\/list|members|schedulers|servers)|join-tokens|machines|operator\/(autopilot\/health|keyring\/status|raft\/.*|upgrade-check\/.*)|plugins|regions|status\/(leader|peers|scheduling)|volumes\/claims)$/;

test("after a reset, every list of the API is that of a new cluster", async () => {
  await untilSettled(cluster);
  const fresh = await readEverything(cluster);
  await changeEverything(cluster);
  await cluster.apply("api-refuse us");
  const used = await readEverything(cluster);
  const waiting = cluster.run(job("never", { cpu: 1e7 })).catch((error: Error) => error.message);
  await until("run waits", () => cluster.jobWaits.size > 0);

  await cluster.reset();

  expect(await readEverything(cluster)).toEqual(fresh);
  expect(await Promise.all(cluster.processes.map((it) => it.tasks()))).toEqual(cluster.processes.map(() => []));
  expect([cluster.faults, cluster.jobWaits.size]).toEqual([[], 0]);
  expect(await cluster.ledger.assertIntact()).toMatchObject({ acknowledged: 0 });
  expect(await waiting).toContain("the cluster was reset");
  expect(await cluster.cut("eu")).toMatchObject({ id: 1 });
  await cluster.heal();

  const pathOf = (key: string): string => key.split(" ")[1] ?? "";
  const changed = Object.keys(fresh)
    .filter((key) => !isDeepStrictEqual(used[key], fresh[key]))
    .map(pathOf);
  const served = Object.entries(fresh).filter(([, it]) => (it as { status: number }).status === 200);
  const unchanged = new Set(served.map(([key]) => pathOf(key)).filter((path) => !changed.includes(path)));
  expect([...unchanged].filter((path) => !MAY_STAY.test(path))).toEqual([]);
});

test("a reset forgets idempotency keys and past events", async () => {
  const register = (id: string) =>
    us.request("PUT", "/v1/jobs", { Job: job(id, { count: 0 }) }, { headers: { "Idempotency-Key": "order-1" } });
  expect(await register("before")).toMatchObject({ status: 200 });

  await cluster.reset();

  const first = await register("after");
  expect(first).toMatchObject({ status: 200 });
  expect((await register("after")).body).toMatchObject({ EvalID: first.body.EvalID });
  for (const region of ["us", "*"]) {
    const events = us.api.with({ region }).events({ topics: ["Job"] });
    expect((await events.next()).value).toMatchObject({ Key: "after" });
    await events.return();
  }
});

test("a cluster that has lost data refuses a reset", async () => {
  await cluster.kill("eu/client-1");
  await cluster.process("eu/client-1").wipe();

  await expect(cluster.reset()).rejects.toThrow("cannot reset the cluster: the data of eu/client-1 was wiped");
});
