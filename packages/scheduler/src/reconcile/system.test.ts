// biome-ignore-all lint/suspicious/noTemplateCurlyInString: targets of constraints
import { mockJob, mockNode, mockSystemJob } from "@steppe/model/internal";
import { type Job, UpdateNodeDrain } from "@steppe/proto";
import type { AllocationView } from "@steppe/state";
import { describe, expect, it } from "vitest";
import { World } from "../testing/world.ts";

function running(make: () => Job = mockSystemJob, nodes = 3): { world: World; job: Job } {
  const world = new World();
  world.addNodes(...Array.from({ length: nodes }, (_, i) => mockNode({ Meta: { rack: `r${i}` } }, i)));
  const job = make();
  world.process(world.register(job));
  for (const allocation of world.live(job)) world.report(allocation, "running");
  return { world, job };
}

const nodesOf = (world: World, job: Job) =>
  world
    .live(job)
    .map(({ NodeID }) => world.state.nodes.get(NodeID)?.Name)
    .sort();
const sysbatch = () => mockSystemJob({ Type: "sysbatch" });
const changed = (job: Job): Job => ({ ...job, Meta: { changed: "yes" } });

describe("system jobs", () => {
  it("every feasible node gets one allocation, including nodes that join later", () => {
    const { world, job } = running();
    expect(nodesOf(world, job)).toEqual(["node-0", "node-1", "node-2"]);
    world.addNodes(mockNode({}, 3), mockNode({ Datacenter: "dc2" }, 4));
    world.settle();
    expect(nodesOf(world, job)).toEqual(["node-0", "node-1", "node-2", "node-3"]);
    expect(world.names(job)).toEqual(Array(4).fill("web[0]"));
  });

  it("a node that keeps a disabled driver for its allocations gets no new ones", () => {
    const { world, job } = running();
    const Attributes = { ...mockNode().Attributes, "driver.exec.disabled": "true" };
    world.addNodes(mockNode({ Attributes }, 0), mockNode({ Attributes }, 3));
    world.process(world.evaluate(job));
    expect(nodesOf(world, job)).toEqual(["node-0", "node-1", "node-2"]);
  });

  it("an allocation is lost with its node, and placed again when the node returns", () => {
    const { world, job } = running();
    const node = mockNode({}, 1).ID;
    world.setStatus(node, "down");
    world.settle();
    expect(nodesOf(world, job)).toEqual(["node-0", "node-2"]);
    world.setStatus(node, "ready");
    world.settle();
    expect(nodesOf(world, job)).toEqual(["node-0", "node-1", "node-2"]);
  });

  it("a replacement names the last allocation of its node", () => {
    const { world, job } = running(mockSystemJob, 1);
    for (let round = 0; round < 2; round++) {
      const [before] = world.live(job);
      for (const status of ["down", "ready"]) {
        world.setStatus(mockNode({}, 0).ID, status);
        world.settle();
      }
      expect(world.live(job).map((it) => it.PreviousAllocation)).toEqual([before?.ID]);
    }
  });

  it("an ineligible node keeps its allocation", () => {
    const { world, job } = running();
    world.setEligibility(mockNode({}, 1).ID, "ineligible");
    world.process(world.evaluate(job));
    expect(nodesOf(world, job)).toHaveLength(3);
  });

  it("a new constraint stops the allocation on a node that it excludes", () => {
    const { world, job } = running();
    const constraint = { LTarget: "${meta.rack}", Operand: "!=", RTarget: "r1" };
    world.process(world.register({ ...job, Constraints: [...job.Constraints, constraint] }));
    expect(nodesOf(world, job)).toEqual(["node-0", "node-2"]);
  });

  it("stopping the job stops all allocations", () => {
    const { world, job } = running();
    world.process(world.deregister(job));
    expect(world.live(job)).toEqual([]);
  });

  it("a failed allocation is not rescheduled until the job's next evaluation", () => {
    const { world, job } = running();
    for (const allocation of world.live(job).slice(0, 1)) world.report(allocation, "failed");
    world.settle();
    expect(world.live(job)).toHaveLength(2);
    world.process(world.evaluate(job));
    expect(world.live(job)).toHaveLength(3);
  });

  it("a full node gets a blocked evaluation, while the other nodes get their allocations", () => {
    const world = new World();
    world.addNodes(mockNode({}, 0));
    // The filler's priority is too close to the system job's for preemption.
    const filler = mockJob({ Priority: 95 });
    world.process(world.register(filler));
    world.addNodes(mockNode({}, 1));
    const job = mockSystemJob();
    const plan = world.process(world.register(job));
    expect(nodesOf(world, job)).toEqual(["node-1"]);
    expect(plan.Result?.FailedTGAllocs.web).toMatchObject({
      NodesEvaluated: 1,
      NodesExhausted: 1,
      DimensionExhausted: { cpu: 1 },
    });
    world.process(world.deregister(filler));
    for (const it of world.allocations(filler)) world.report(it, "complete");
    world.unblock();
    expect(nodesOf(world, job)).toEqual(["node-0", "node-1"]);
  });

  it.each([
    ["system", mockSystemJob, ["node-0"]],
    ["sysbatch", sysbatch, []],
  ])("an allocation stopped by its node runs again only in a system job (%s)", (_, make, nodes) => {
    const { world, job } = running(make, 1);
    for (const allocation of world.live(job)) world.reportStoppedByNode(allocation);
    world.settle();
    expect(nodesOf(world, job)).toEqual(nodes);
  });

  it("sysbatch: node changes do not evaluate a finished job", () => {
    const { world, job } = running(sysbatch);
    const NodeID = mockNode({}, 0).ID;
    for (const allocation of world.live(job)) world.report(allocation, "complete");
    world.addNodes(mockNode({}, 3), mockNode({ Meta: { rack: "moved" } }, 0));
    for (const status of ["down", "ready"]) world.setStatus(NodeID, status);
    for (const eligibility of ["ineligible", "eligible"]) world.setEligibility(NodeID, eligibility);
    world.drain(NodeID);
    world.run({ $case: "UpdateNodeDrain", value: UpdateNodeDrain.create({ NodeID, MarkEligible: true }) });
    world.run({ $case: "EvaluateNode", value: { NodeID } });
    expect(world.due()).toEqual([]);
  });

  it.each<[string, (world: World, allocation: AllocationView) => void]>([
    ["fails", (world, allocation) => world.report(allocation, "failed")],
    ["is lost", (world, { NodeID }) => world.setStatus(NodeID, "down")],
    ["is drained", (world, allocation) => world.migrate(allocation)],
  ])("sysbatch: when an allocation %s, a new node gets none until a user evaluates the job", (_, happen) => {
    const { world, job } = running(sysbatch);
    world.addNodes(mockNode({}, 3));
    happen(world, world.live(job)[0] as AllocationView);
    world.settle();
    expect(nodesOf(world, job)).not.toContain("node-3");
    world.process(world.evaluate(job));
    expect(nodesOf(world, job)).toContain("node-3");
  });

  it("sysbatch: a lost allocation does not run again when its node returns", () => {
    const { world, job } = running(sysbatch);
    for (const status of ["down", "ready"]) {
      world.setStatus(mockNode({}, 0).ID, status);
      world.settle();
    }
    world.process(world.evaluate(job));
    expect(nodesOf(world, job)).toEqual(["node-1", "node-2"]);
  });

  it("sysbatch: each version runs once per node", () => {
    const { world, job } = running(sysbatch);
    for (const allocation of world.live(job)) world.report(allocation, "complete");
    world.process(world.evaluate(job));
    expect(world.live(job)).toEqual([]);
    world.process(world.register(changed(job)));
    expect(world.live(job)).toHaveLength(3);
  });
});
