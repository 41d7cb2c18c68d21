// Job status and service lookups also change without a log entry: nodes go silent, and min_healthy_time passes.
import { type HttpRegion, openHttpRegion } from "@steppe/agent/internal";
import { mockJob, mockNode } from "@steppe/model/internal";
import { AllocationUpdate, MultiregionRegion, RegisterCopy, Service, UpdateStrategy } from "@steppe/proto";
import { eventually } from "@steppe/runtime/internal";
import { planFor } from "@steppe/state/internal";
import { afterEach, expect, test } from "vitest";

type Liveness = "heard" | "neither" | "silent";

const opened: HttpRegion[] = [];
afterEach(() => Promise.all(opened.splice(0).map((region) => region.close())));

/** An instance of the service `shop` on each of the nodes n0 and n1. The node n2 is idle. */
async function openRegion(name: string, MinHealthyTime = 0, other?: HttpRegion) {
  const liveness = new Map<string, Liveness>();
  const nodes = {
    revision: 0,
    heardAgoMs: () => 0,
    isHeard: (id: string) => (liveness.get(id) ?? "heard") === "heard",
    isSilent: (id: string) => liveness.get(id) === "silent",
  };
  const region = await openHttpRegion({ name, nodes, others: new Map(other && [["eu", other.services]]) });
  opened.push(region);
  for (const ID of ["n0", "n1", "n2"]) await region.run({ $case: "RegisterNode", value: { Node: mockNode({ ID }) } });
  const Regions = [MultiregionRegion.create({ Name: name })];
  const Job = mockJob({ ID: "web", Multiregion: { Strategy: undefined, Regions } });
  for (const group of Job.TaskGroups) {
    group.Count = 2;
    group.Update = UpdateStrategy.create({ MinHealthyTime });
    group.Services = [Service.create({ Name: "shop", Provider: "nomad", Tags: [name] })];
  }
  const { EvalID } = await region.run({
    $case: "RegisterCopy",
    value: RegisterCopy.create({ Register: { Job }, Rollout: 1 }),
  });
  let minted = 0;
  const ledger = { state: region.replica.state, id: () => `00000000-0000-4000-8000-00000000000${minted++}` };
  const placements = [0, 1].map((n): [number, string] => [n, `n${n}`]);
  await region.run({ $case: "ApplyPlan", value: planFor(ledger, EvalID, "web", "web", placements) });
  const TaskStates = { web: { State: "running", StartedAt: Date.now() * 1e6 } };
  const ids = [...region.replica.view.allocations.byId.keys()];
  const Updates = ids.map((ID) => AllocationUpdate.create({ ID, ClientStatus: "running", TaskStates }));
  await region.run({ $case: "UpdateAllocations", value: { Updates } });

  const read = async (path: string) => {
    const { json, headers } = await region.call("GET", `/v1/${path}`);
    return { json, index: headers["x-nomad-index"] };
  };
  return {
    region,
    read,
    set(status: Liveness, ...ids: string[]) {
      for (const id of ids) liveness.set(id, status);
      nodes.revision += 1;
      region.replica.watches.publishLiveness();
    },
    /** Starts a blocking query, and returns once it is waiting in the region `where`. */
    async block(path: string, where = region) {
      const before = await read(path);
      const response = read(`${path}${path.includes("?") ? "&" : "?"}index=${before.index}&wait=5m`);
      await eventually(() => expect(where.replica.watches.waiting).toBeGreaterThan(0));
      return { before, response };
    },
  };
}

test.each(["passing", "nearest", "all&passing"])("?%s wakes when a node falls silent and returns", async (query) => {
  const us = await openRegion("us");
  const first = await us.block(`service/shop?${query}`);
  us.set("neither", "n0", "n1");
  us.set("silent", "n2");
  expect(await us.read(`service/shop?${query}`)).toEqual(first.before);
  us.set("silent", "n0");
  expect((await first.response).json).toMatchObject([{ NodeID: "n1" }]);
  expect((await us.read("service/shop")).json).toHaveLength(2);

  const second = await us.block(`service/shop?${query}`);
  expect(second.before.index).not.toBe(first.before.index);
  us.set("heard", "n0");
  expect(await second.response).toEqual(first.before);
});

test("a lookup from another region lists an instance only after its node's heartbeat", async () => {
  const eu = await openRegion("eu");
  const us = await openRegion("us", 0, eu.region);
  us.set("silent", "n0", "n1");
  eu.set("neither", "n0", "n1");
  const { before, response } = await us.block("service/shop?nearest", eu.region);
  expect(before.json).toEqual([]);
  eu.set("heard", "n1");
  expect((await response).json).toMatchObject([{ Region: "eu", NodeID: "n1" }]);
});

test.each(["job/web/regions", "jobs/regions"])("%s wakes for the nodes of its instances only", async (path) => {
  const us = await openRegion("us");
  const { before, response } = await us.block(path);
  expect([before.json].flat()).toMatchObject([{ Status: "healthy" }]);
  us.set("silent", "n2");
  expect(await us.read(path)).toEqual(before);
  us.set("silent", "n0");
  expect([(await response).json].flat()).toMatchObject([{ Status: "degraded", Running: 1, Healthy: 1 }]);
});

test.each(["job/web/regions", "jobs/regions"])("%s wakes when min_healthy_time has passed", async (path) => {
  const us = await openRegion("us", 2e9);
  const { before, response } = await us.block(path);
  expect([before.json].flat()).toMatchObject([{ Status: "degraded", Running: 2, Healthy: 0 }]);
  expect([(await response).json].flat()).toMatchObject([{ Status: "healthy", Healthy: 2 }]);
});
