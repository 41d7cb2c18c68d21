// A stopped allocation holds what it has until its node reports its end.
import { mockJob, mockNode, mockSystemJob } from "@steppe/model/internal";
import {
  CollectGarbage,
  type Job,
  NetworkResource,
  type Node,
  RequestedDevice,
  type Resources,
  type TaskGroup,
  VolumeRequest,
} from "@steppe/proto";
import type { AllocationView } from "@steppe/state";
import { describe, expect, it } from "vitest";
import { splitPlan } from "./plan/split-plan.ts";
import { FailoverWorld } from "./testing/failover-world.ts";
import { prematurePlacements, violations } from "./testing/invariants.ts";
import { World } from "./testing/world.ts";

const ALONE = "single-node-single-writer";

/** Has 3,900 MHz, 4 cores, one GPU, one dynamic port and one dynamic volume. */
function nodeOf(n: number): Node {
  const Devices = [{ Type: "gpu", Name: "g", Instances: [{ ID: "g0", Healthy: true }] }];
  const volume = { ID: `v${n}`, Name: "data" };
  const RequestedCapabilities = [{ AccessMode: ALONE, AttachmentMode: "file-system" }];
  return mockNode(
    {
      NodeResources: { ...mockNode().NodeResources, MinDynamicPort: 20_000, MaxDynamicPort: 20_000, Devices },
      HostVolumes: { data: volume },
      DynamicVolumes: [{ ...volume, Namespace: "default", RequestedCapabilities }],
    },
    n,
  );
}

const NODE = nodeOf(0);

type Need = (group: TaskGroup) => unknown;

const resources =
  (fields: Partial<Resources>): Need =>
  (group) =>
    Object.assign(group.Tasks[0]?.Resources ?? {}, fields);
const staticPort: Need = (group) =>
  group.Networks.push(NetworkResource.create({ ReservedPorts: [{ Label: "http", Value: 8080 }] }));

/** A node has enough of each for one allocation, and not for two. */
const NEEDS: Record<string, Need> = {
  CPU: resources({ CPU: 2_000 }),
  memory: resources({ MemoryMB: 5_000 }),
  disk: (group) => Object.assign(group.EphemeralDisk ?? {}, { SizeMB: 60_000 }),
  cores: resources({ CPU: 0, Cores: 3 }),
  "a device": resources({ Devices: [RequestedDevice.create({ Name: "gpu", Count: 1 })] }),
  "a static port": staticPort,
  "a dynamic port": (group) => group.Networks.push(NetworkResource.create({ DynamicPorts: [{ Label: "http" }] })),
  "a single-writer volume": (group) => {
    group.Volumes = { data: VolumeRequest.create({ Type: "host", Source: "data", AccessMode: ALONE }) };
  },
};

function needing(need: Need, job: Job = mockJob(), Count = 1): Job {
  for (const group of job.TaskGroups) {
    Object.assign(group, { Count, Networks: [], Update: undefined });
    need(group);
  }
  return job;
}

/** A region with one node, on which the job runs. */
function running(job: Job, logVersion?: number): { world: World; old: AllocationView } {
  const world = new World(1, logVersion);
  world.addNodes(NODE);
  world.process(world.register(job));
  const [old] = world.live(job) as [AllocationView];
  world.report(old, "running");
  return { world, old };
}

/** Runs `next`, and expects it to be placed only once `end` has happened. */
function expectWait(world: World, next: Job, end: () => void): void {
  expect(world.process(world.register(next)).Result?.BlockedEval).not.toBe("");
  world.unblock();
  expect(world.live(next)).toEqual([]);
  end();
  world.unblock();
  expect(world.live(next)).toHaveLength(1);
  expect(violations(world.state)).toEqual([]);
}

describe.each(Object.entries(NEEDS))("a stopping allocation holds %s", (_, need) => {
  const job = needing(need);
  const other = needing(need, mockJob({ ID: "other" }));

  it.each([
    ["its own job, run again", job],
    ["another job", other],
  ])("against %s", (_, next) => {
    const { world, old } = running(job);
    world.process(world.deregister(job));
    expectWait(world, next, () => world.report(old, "complete"));
  });

  it("against its own system job, run again", () => {
    const system = needing(need, mockSystemJob());
    const { world, old } = running(system);
    world.process(world.deregister(system));
    expectWait(world, system, () => world.report(old, "complete"));
  });

  it("after a scale to 0", () => {
    const { world, old } = running(job);
    world.process(world.register(needing(need, mockJob(), 0)));
    expectWait(world, job, () => world.report(old, "failed"));
  });

  it("against a plan that was made before it was placed", () => {
    const world = new World();
    world.addNodes(NODE);
    const stale = world.plan(world.register(other));
    world.process(world.register(job));
    world.process(world.deregister(job));
    expect(world.apply(stale)).toMatchObject({ Placed: 0, RejectedNodes: [NODE.ID] });
  });

  it("except against the update that stops it, whose allocation then holds the room alone", () => {
    const { world, old } = running(job);
    world.process(world.register({ ...job, Meta: { version: "2" } }));
    expect(world.live(job)).toMatchObject([{ PreviousAllocation: old.ID }]);
    world.report(old, "complete");
    expectWait(world, other, () => {
      const [replacement] = world.live(job) as [AllocationView];
      world.process(world.deregister(job));
      world.report(replacement, "complete");
    });
  });

  it.each([job, needing(need, mockSystemJob())])("except against further updates of a $Type job", (first) => {
    const { world } = running(first);
    for (const version of ["1", "2", "3"]) world.process(world.register({ ...first, Meta: { version } }));
    expect(world.live(first).map(({ Job }) => Job.Version)).toEqual([3]);
    world.process(world.deregister(first));
    expectWait(world, other, () => {
      for (const it of world.allocations(first)) world.report(it, "complete");
    });
  });
});

describe("a static port", () => {
  const job = needing(staticPort);

  it("is held after a drain that was canceled", () => {
    const { world, old } = running(job);
    world.drain(NODE.ID);
    world.migrate(old);
    world.settle();
    const value = { NodeID: NODE.ID, DrainSpec: undefined, AccessorID: "", MarkEligible: true, Meta: {} };
    world.run({ $case: "UpdateNodeDrain", value });
    expectWait(world, job, () => world.report(old, "complete"));
  });

  it("stays held while the node is disconnected, and is free once the node was down", () => {
    const { world } = running(job);
    world.process(world.deregister(job));
    for (const status of ["disconnected", "ready"]) world.setStatus(NODE.ID, status);
    expectWait(world, job, () => {
      for (const status of ["down", "ready"]) world.setStatus(NODE.ID, status);
    });
  });

  it("is free when a purged node registers again", () => {
    const { world } = running(job);
    world.process(world.deregister(job));
    expectWait(world, job, () => {
      world.run({ $case: "DeregisterNodes", value: { NodeIDs: [NODE.ID] } });
      world.addNodes(NODE);
      world.setEligibility(NODE.ID, "eligible");
    });
  });

  it("is free once an allocation that its node never reported is garbage-collected", () => {
    const world = new World();
    world.addNodes(NODE);
    world.process(world.register(job));
    world.process(world.deregister(job));
    const value = CollectGarbage.create({ AllocIDs: world.allocations(job).map(({ ID }) => ID) });
    expectWait(world, job, () => world.run({ $case: "CollectGarbage", value }));
  });

  it("is free at the stop under earlier log versions, and has two holders after the raise", () => {
    const { world, old } = running(job, 17);
    world.process(world.deregister(job));
    world.process(world.register(job));
    expect(prematurePlacements(world.state)).toEqual([expect.stringContaining("8080 is given twice")]);
    const [second] = world.live(job) as [AllocationView];
    world.raiseLogVersion();
    world.raiseLogVersion();
    expect(violations(world.state)).toEqual([]);
    world.process(world.deregister(job));
    world.report(second, "complete");
    expectWait(world, job, () => world.report(old, "complete"));
  });

  it("passes to the replacements of an update whose plan is split", () => {
    const world = new World();
    world.addNodes(...Array.from({ length: 40 }, (_, n) => nodeOf(n)));
    const many = needing(staticPort, mockJob(), 40);
    world.process(world.register(many));
    const parts = splitPlan(world.plan(world.register({ ...many, Meta: { version: "2" } })), 1_500);
    expect(parts[0]?.Placements).toEqual([]);
    expect(parts.flatMap((part) => world.apply(part).RejectedNodes)).toEqual([]);
    expect(world.live(many).filter(({ Job }) => Job.Version === 1)).toHaveLength(40);
  });

  it("does not make a stopped multiregion job start its earlier version when a new one is run", () => {
    const world = new FailoverWorld(4);
    for (const group of world.job.TaskGroups) staticPort(group);
    world.submit().finish();
    const old = world.live(world.job);
    world.process(world.deregister(world.job));
    world.submit().takeTurn();
    expect(world.versions).toEqual([]);
    for (const it of old) world.report(it, "complete");
    world.unblock();
    expect(world.versions).toEqual([2, 2, 2, 2]);
  });
});

describe("preemption", () => {
  const third = resources({ CPU: 1_200 });
  const low = (ID: string, count = 1) => needing(third, mockJob({ ID, Priority: 20 }), count);
  const system = (ID: string) => needing(third, mockSystemJob({ ID, Priority: 80 }));

  it("takes the room of a stopping allocation first, and keeps the reason for its stop", () => {
    const { world, old } = running(low("stopped"));
    world.process(world.register({ ...low("lowest", 2), Priority: 10 }));
    world.process(world.deregister(low("stopped")));
    world.process(world.register(system("urgent")));
    expect(world.live(system("urgent"))).toMatchObject([{ PreemptedAllocations: [old.ID] }]);
    expect(old).toMatchObject({ DesiredStatus: "stop", PreemptedByAllocation: "" });
    expect(world.live(low("lowest"))).toHaveLength(2);
  });

  it("evicts nothing for room that an allocation of the same priority is about to free", () => {
    const { world, old } = running(system("agent"));
    world.process(world.register(low("small", 2)));
    world.process(world.deregister(system("agent")));
    expectWait(world, system("agent"), () => world.report(old, "complete"));
    expect(world.live(low("small"))).toHaveLength(2);
  });

  it("does not give one victim's room to two jobs", () => {
    const { world } = running(low("small", 3));
    const plans = ["one", "two"].map((id) => world.plan(world.register(system(id))));
    expect(plans.map((plan) => world.apply(plan).Placed)).toEqual([1, 0]);
    world.settle();
    expect(world.live(low("small"))).toHaveLength(1);
    expect(violations(world.state)).toEqual([]);
  });
});
