import { SECOND } from "@steppe/model";
import { mockBatchJob, mockJob, mockNode, mockSystemJob } from "@steppe/model/internal";
import { DisconnectStrategy, type Job, TaskState } from "@steppe/proto";
import { type AllocationView, decodeSnapshot, encodeSnapshot } from "@steppe/state";
import { describe, expect, test } from "vitest";
import { violations } from "../testing/invariants.ts";
import { World } from "../testing/world.ts";

const withCount = (job: Job, Count: number): Job => ({
  ...job,
  TaskGroups: job.TaskGroups.map((group) => ({ ...group, Count })),
});
const statuses = ({ DesiredStatus, ClientStatus }: AllocationView): string => `${DesiredStatus}/${ClientStatus}`;

/** A region of one node, which runs the job's only allocation. */
function running(job: Job, logVersion?: number) {
  const world = new World(1, logVersion);
  const node = mockNode({}, 0);
  world.addNodes(node);
  world.process(world.register(withCount(job, 1)));
  const allocation = world.live(job)[0] as AllocationView;
  world.report(allocation, "running");
  const purge = () => world.run({ $case: "DeregisterNodes", value: { NodeIDs: [node.ID] } });
  return { world, node, allocation, purge };
}

describe.each([
  ["service", mockJob()],
  ["batch", mockBatchJob()],
  ["system", mockSystemJob()],
  ["sysbatch", mockSystemJob({ Type: "sysbatch" })],
])("a stopped allocation of a %s job", (_, job) => {
  test.each(["goes down", "is purged"])("is lost when its node %s", (fate) => {
    const { world, node, allocation, purge } = running(job);
    world.process(world.deregister(job));
    expect(statuses(allocation)).toBe("stop/running");
    if (fate === "is purged") purge();
    else world.setStatus(node.ID, "down");
    expect(statuses(allocation)).toBe("stop/lost");
    expect(violations(world.state)).toEqual([]);
  });

  test("is lost when its node goes down between the making of the plan and its commit", () => {
    const { world, node, allocation } = running(job);
    const plan = world.plan(world.deregister(job));
    world.setStatus(node.ID, "down");
    world.apply(plan);
    expect(statuses(allocation)).toBe("stop/lost");
  });
});

test("an evicted allocation is lost when its node goes down", () => {
  const job = mockJob({ Priority: 10 });
  const { world, node, allocation } = running(job);
  const urgent = withCount(mockSystemJob({ ID: "urgent", Priority: 90 }), 1);
  const free = (world.state.nodes.cpu[0] ?? 0) - allocation.Ask.cpu;
  for (const { Resources } of urgent.TaskGroups.flatMap(({ Tasks }) => Tasks)) if (Resources) Resources.CPU = free + 1;
  world.process(world.register(urgent));
  world.setStatus(node.ID, "down");
  expect(statuses(allocation)).toBe("evict/lost");
});

test.each(["is down", "was purged"])("an allocation that an earlier release left on a node that %s", (fate) => {
  const job = mockJob();
  const { world, node, allocation, purge } = running(job, 12);
  world.process(world.deregister(job));
  if (fate === "was purged") purge();
  else world.setStatus(node.ID, "down");
  expect(statuses(allocation)).toBe("stop/running");
  world.raiseLogVersion();
  expect(statuses(allocation)).toBe("stop/lost");
  const restored = decodeSnapshot(Buffer.concat([...encodeSnapshot(world.state)]));
  expect(restored.allocations.get(allocation.ID)?.ClientStatus).toBe("lost");
});

test("an unknown allocation that was scaled away is lost with its node, and does not delay its successor", () => {
  const job = mockJob();
  for (const group of job.TaskGroups)
    group.Disconnect = DisconnectStrategy.create({ LostAfter: 3600 * SECOND, Replace: false });
  const { world, node, allocation } = running(job);
  world.setStatus(node.ID, "disconnected");
  world.settle();
  expect(statuses(allocation)).toBe("run/unknown");
  world.process(world.register(withCount(job, 0)));
  world.setStatus(node.ID, "down");
  expect(statuses(allocation)).toBe("stop/lost");
  world.addNodes(mockNode({}, 1));
  world.process(world.register(withCount(job, 1)));
  expect(world.live(job)).toHaveLength(1);
});

test("a report without tasks does not replace the end that the node reported before", () => {
  const { world, allocation } = running(mockJob());
  world.report(allocation, "failed", { web: TaskState.create({ State: "dead", Failed: true }) });
  world.report(allocation, "complete");
  expect(allocation).toMatchObject({ ClientStatus: "failed", TaskStates: { web: { Failed: true } } });
});
