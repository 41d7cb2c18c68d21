// A read replica through a long partition.
import { Cluster } from "@steppe/cluster";
import { DEADLINE_MS, eventually } from "@steppe/runtime/internal";
import { expect, test } from "vitest";
import { call } from "../support/api.ts";
import { variableWriter } from "../support/writers.ts";

test("in a one-minute partition, a read replica never goes back or ahead, reports its age, and catches up", async () => {
  await using cluster = await Cluster.start({ regions: ["us", "eu"], servers: 1, clients: 0 });
  const [us = "", eu = ""] = cluster.regions.map(({ servers }) => servers[0]?.http);
  const copied = () => call("GET", `${us}/v1/vars?region=eu&max_stale=1h`);
  const original = () => call("GET", `${eu}/v1/vars`);
  await using writer = variableWriter([eu], 20);
  const indexes: number[] = [];
  const look = async () => {
    const { index, headers } = await copied();
    indexes.push(index);
    return { index, ageMs: Number(headers["x-nomad-lastcontact"]) };
  };
  await eventually("the copy has writes", async () => expect((await copied()).body[5]).toHaveProperty("Path"));
  cluster.cut("eu");
  const [cutAt, atCut] = [performance.now(), (await original()).index];
  await eventually(async () => expect((await look()).ageMs).toBeGreaterThan(60_000));
  expect(performance.now() - cutAt).toBeGreaterThan(55_000);
  expect(Math.max(...indexes)).toBeLessThanOrEqual(atCut);

  const atHeal = (await original()).index;
  cluster.heal();
  await eventually(async () => expect((await look()).index).toBeGreaterThanOrEqual(atHeal));
  await writer.stop(DEADLINE_MS);
  await eventually(async () => expect((await copied()).body).toEqual((await original()).body));
  expect(indexes).toEqual(indexes.toSorted((a, b) => a - b));
  expect(writer.failedAttempts).toEqual([]);
});
