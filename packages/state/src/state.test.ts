import { mockBatchJob, mockJob, mockNode, mockSystemJob } from "@steppe/model/internal";
import {
  AllocationUpdate,
  ClaimLease,
  type Job,
  NetworkResource,
  type Node,
  type Plan,
  RegisterJob,
  RequestedDevice,
  UpdateNodeStatus,
} from "@steppe/proto";
import { describe, expect, test } from "vitest";
import { DigestMismatchError } from "./commands/lease.ts";
import { decodeSnapshot } from "./decode-snapshot.ts";
import { encodeSnapshot } from "./encode-snapshot.ts";
import { Ledger, planFor } from "./testing/ledger.ts";

const register = (job: Job, fields: Partial<RegisterJob> = {}) =>
  ({ $case: "RegisterJob", value: { ...RegisterJob.create(), Job: job, ...fields } }) as const;
const addNode = (node: Node) => ({ $case: "RegisterNode", value: { Node: node } }) as const;
const submit = (plan: Plan) => ({ $case: "ApplyPlan", value: plan }) as const;
const report = (id: string, status: string) => ({
  $case: "UpdateAllocations" as const,
  value: { Updates: [{ ...AllocationUpdate.create(), ID: id, ClientStatus: status }] },
});
const stopJob = (id: string, purge = false) =>
  ({
    $case: "DeregisterJob",
    value: { Namespace: "default", JobID: id, Purge: purge, EvalPriority: 0, NoShutdownDelay: false },
  }) as const;

/** A region with two nodes and one service job whose evaluation is open. */
function world(count = 4) {
  const ledger = new Ledger();
  const nodes = [mockNode({ ID: ledger.id() }), mockNode({ ID: ledger.id() })];
  for (const node of nodes) ledger.run(addNode(node));
  const job = mockJob({ ID: "web" });
  for (const group of job.TaskGroups) group.Count = count;
  const outcome = ledger.run(register(job));
  const group = job.TaskGroups[0]?.Name ?? "";
  return { ledger, nodes: nodes.map((node) => node.ID) as [string, string], evalId: outcome.EvalID, group };
}

/** A job that requests a static port, a dynamic port and a device, and a plan that assigns them to one allocation. */
function claiming(id: string) {
  const ledger = new Ledger();
  const gpus = { Type: "gpu", Name: "g", Instances: [{ ID: "g0", Healthy: true }] };
  const node = mockNode({ ID: ledger.id(), NodeResources: { ...mockNode().NodeResources, Devices: [gpus] } });
  ledger.run(addNode(node));
  const job = mockJob({ ID: id });
  for (const group of job.TaskGroups) {
    group.Networks = [
      NetworkResource.create({ ReservedPorts: [{ Label: "http", Value: 80 }], DynamicPorts: [{ Label: "rpc" }] }),
    ];
    group.Tasks[0]?.Resources?.Devices.push(RequestedDevice.create({ Name: "gpu", Count: 1 }));
  }
  const { EvalID } = ledger.run(register(job));
  const plan = (nodeId: string): Plan => {
    const made = planFor(ledger, EvalID, id, "web", [[0, nodeId]]);
    for (const placements of made.Placements) {
      placements.DynamicPorts = [20_500];
      placements.Devices = [{ Devices: [{ Vendor: "", Type: "gpu", Name: "g", DeviceIDs: ["g0"] }] }];
    }
    return made;
  };
  return { ledger, nodes: [node.ID] as [string], plan };
}

const jobOf = (ledger: Ledger, id = "web") => ledger.state.jobs.get("default", id);
const liveOf = (ledger: Ledger, id = "web") => [...(jobOf(ledger, id)?.allocations ?? [])].filter((it) => !it.terminal);

describe("register job", () => {
  test("a new job gets version 0 and a pending evaluation at the same index", () => {
    const { ledger, evalId } = world();
    expect(jobOf(ledger)?.job).toMatchObject({
      Version: 0,
      CreateIndex: 3,
      ModifyIndex: 3,
      JobModifyIndex: 3,
      Status: "pending",
    });
    expect(ledger.state.evaluations.get(evalId)).toMatchObject({
      Status: "pending",
      CreateIndex: 3,
      TriggeredBy: "job-register",
    });
  });

  test("an unchanged specification keeps its version, but is evaluated", () => {
    const { ledger } = world();
    const again = ledger.run(register({ ...(jobOf(ledger)?.job as Job) }));
    expect(again).toMatchObject({ JobModifyIndex: 3, EvalCreateIndex: 4 });
    expect(jobOf(ledger)?.versions).toHaveLength(1);
  });

  test("a changed specification creates the next version, and six versions are kept", () => {
    const { ledger } = world();
    for (let priority = 60; priority < 68; priority++) ledger.run(register(mockJob({ ID: "web", Priority: priority })));
    expect(jobOf(ledger)?.job).toMatchObject({ Version: 8, CreateIndex: 3, Priority: 67 });
    expect(jobOf(ledger)?.versions.map(({ Version }) => Version)).toEqual([3, 4, 5, 6, 7, 8]);
  });

  test.each([
    [0, "web", "Enforcing job modify index 0: job already exists"],
    [7, "web", "Enforcing job modify index 7: job exists with conflicting job modify index: 3"],
    [7, "other", "Enforcing job modify index 7: job does not exist"],
  ])("EnforceIndex %i on %s is rejected with Nomad's message, and changes nothing", (index, id, text) => {
    const { ledger } = world();
    const before = ledger.state.jobs.byKey.size;
    const outcome = ledger.run(
      register(mockJob({ ID: id, Priority: 99 }), { EnforceIndex: true, JobModifyIndex: index }),
    );
    expect(outcome.Refusal).toEqual({ Code: "refused", Message: text });
    expect([ledger.state.jobs.byKey.size, jobOf(ledger)?.job.Version]).toEqual([before, 0]);
  });

  test("EnforceIndex with the right index takes effect once, however often it is sent", () => {
    const { ledger } = world();
    const command = register(mockJob({ ID: "web", Priority: 99 }), { EnforceIndex: true, JobModifyIndex: 3 });
    const first = ledger.run(command, "request-1");
    const second = ledger.run(command, "request-1");
    expect(first.Refusal).toBeUndefined();
    expect(second).toEqual(first);
    expect(jobOf(ledger)?.job.Version).toBe(1);
  });

  test("a change of the job's type is rejected", () => {
    const { ledger } = world();
    const outcome = ledger.run(register(mockBatchJob({ ID: "web" })));
    expect(outcome.Refusal?.Message).toBe('cannot update job from type "service" to "batch"');
  });
});

describe("apply plan", () => {
  test("placements that fit become allocations, and complete the evaluation", () => {
    const { ledger, nodes, evalId, group } = world();
    const outcome = ledger.run(
      submit(
        planFor(ledger, evalId, "web", group, [
          [0, nodes[0]],
          [1, nodes[1]],
        ]),
      ),
    );
    expect(outcome).toMatchObject({ Placed: 2, RejectedNodes: [] });
    expect(
      liveOf(ledger)
        .map((it) => it.Name)
        .sort(),
    ).toEqual([`web.${group}[0]`, `web.${group}[1]`]);
    expect(ledger.state.evaluations.get(evalId)?.Status).toBe("complete");
    expect(jobOf(ledger)?.job.Status).toBe("running");
    expect(jobOf(ledger)?.summary.Summary[group]?.Starting).toBe(2);
  });

  test("later changes do not modify a summary that a reader holds", () => {
    const { ledger, nodes, evalId, group } = world();
    const held = jobOf(ledger)?.summary;
    const before = structuredClone(held);
    ledger.run(submit(planFor(ledger, evalId, "web", group, [[0, nodes[0]]])));
    const placed = jobOf(ledger)?.summary;
    ledger.run(report(liveOf(ledger)[0]?.ID ?? "", "running"));
    expect(held).toEqual(before);
    expect(placed?.Summary[group]).toMatchObject({ Starting: 1, Running: 0 });
    expect(jobOf(ledger)?.summary.Summary[group]).toMatchObject({ Starting: 0, Running: 1 });
  });

  test("only the placement whose name another plan took is rejected, and the evaluation stays pending", () => {
    const { ledger, nodes, evalId, group } = world();
    const late = planFor(ledger, evalId, "web", group, [
      [0, nodes[1]],
      [1, nodes[1]],
    ]);
    const first = planFor(ledger, evalId, "web", group, [[0, nodes[0]]]);
    ledger.run(submit({ ...first, Result: undefined }));
    const outcome = ledger.run(submit(late));
    expect(outcome).toMatchObject({ Placed: 1, RejectedNodes: [nodes[1]] });
    expect(
      liveOf(ledger)
        .map((it) => it.NameIndex)
        .sort(),
    ).toEqual([0, 1]);
    expect(ledger.state.evaluations.get(evalId)?.Status).toBe("pending");
  });

  test("a node accepts no placements beyond its capacity", () => {
    const { ledger, nodes, evalId, group } = world(100);
    const rows = Array.from({ length: 100 }, (_, n): [number, string] => [n, nodes[0]]);
    const outcome = ledger.run(submit(planFor(ledger, evalId, "web", group, rows)));
    const slot = ledger.state.nodes.slot(nodes[0]);
    const { usedCpu, cpu, usedMemory, memory } = ledger.state.nodes;
    expect(outcome.Placed).toBeGreaterThan(0);
    expect(outcome.Placed).toBeLessThan(100);
    expect(usedCpu[slot]).toBeLessThanOrEqual(cpu[slot] as number);
    expect(usedMemory[slot]).toBeLessThanOrEqual(memory[slot] as number);
  });

  test("an AllAtOnce plan places nothing if one placement is rejected", () => {
    const { ledger, nodes, evalId, group } = world();
    const plan = planFor(ledger, evalId, "web", group, [
      [0, nodes[0]],
      [0, nodes[1]],
    ]);
    expect(ledger.run(submit({ ...plan, AllAtOnce: true })).Placed).toBe(0);
    expect(liveOf(ledger)).toHaveLength(0);
  });

  test("the whole plan is rejected if its job has changed", () => {
    const { ledger, nodes, evalId, group } = world();
    const plan = planFor(ledger, evalId, "web", group, [[0, nodes[0]]]);
    ledger.run(register(mockJob({ ID: "web", Priority: 77 })));
    expect(ledger.run(submit(plan)).Refusal?.Code).toBe("stale-plan");
  });

  test("the whole plan is rejected if its evaluation is already complete", () => {
    const { ledger, nodes, evalId, group } = world();
    const plan = planFor(ledger, evalId, "web", group, [[0, nodes[0]]]);
    ledger.run(submit(planFor(ledger, evalId, "web", group, [])));
    expect(ledger.run(submit(plan)).Refusal?.Code).toBe("stale-plan");
  });

  test("a down node accepts no placement", () => {
    const { ledger, nodes, evalId, group } = world();
    ledger.run({
      $case: "UpdateNodeStatus",
      value: { ...UpdateNodeStatus.create(), NodeIDs: [nodes[0]], Status: "down" },
    });
    const outcome = ledger.run(submit(planFor(ledger, evalId, "web", group, [[0, nodes[0]]])));
    expect(outcome).toMatchObject({ Placed: 0, RejectedNodes: [nodes[0]] });
  });
});

/** A world with two allocations placed. */
function placed() {
  const it = world();
  it.ledger.run(
    submit(
      planFor(it.ledger, it.evalId, "web", it.group, [
        [0, it.nodes[0]],
        [1, it.nodes[1]],
      ]),
    ),
  );
  return it;
}

describe("allocations", () => {
  test("a reported failure frees the allocation's name and resources, and evaluates the job", () => {
    const { ledger, nodes, group } = placed();
    const [first] = liveOf(ledger);
    ledger.run(report(first?.ID ?? "", "failed"));
    expect(ledger.state.nodes.usedCpu[ledger.state.nodes.slot(nodes[0])]).toBe(0);
    expect([0, 1, 2].map((it) => jobOf(ledger)?.names.get(group)?.get(it))).toEqual([0, 1, 0]);
    const triggers = [...ledger.state.evaluations.byId.values()].map((it) => it.TriggeredBy);
    expect(triggers).toContain("alloc-failure");
  });

  test("a report for a lost allocation is ignored", () => {
    const { ledger, nodes } = placed();
    ledger.run({ $case: "DeregisterNodes", value: { NodeIDs: [nodes[0]] } });
    const lost = [...(jobOf(ledger)?.allocations ?? [])].find((it) => it.NodeID === nodes[0]);
    ledger.run(report(lost?.ID ?? "", "running"));
    expect(lost?.ClientStatus).toBe("lost");
  });

  test("when nodes go down, each affected job is evaluated once", () => {
    const { ledger, nodes } = placed();
    const before = ledger.state.evaluations.byId.size;
    ledger.run({ $case: "UpdateNodeStatus", value: { ...UpdateNodeStatus.create(), NodeIDs: nodes, Status: "down" } });
    expect(ledger.state.evaluations.byId.size).toBe(before + 1);
  });

  test("a new node triggers evaluations of system jobs only", () => {
    const { ledger } = placed();
    ledger.run(register(mockSystemJob({ ID: "agent" })));
    const before = ledger.state.evaluations.byId.size;
    ledger.run(addNode(mockNode({ ID: ledger.id() })));
    expect(ledger.state.evaluations.byId.size).toBe(before + 1);
    expect(ledger.state.evaluations.ofJob("default", "agent")?.open).toBe(2);
  });
});

describe("deregister job", () => {
  test("without purge, keeps the job stopped as a new version", () => {
    const { ledger } = placed();
    const outcome = ledger.run(stopJob("web"));
    expect(jobOf(ledger)?.job).toMatchObject({ Stop: true, Version: 1, Status: "running" });
    expect(outcome.EvalID).not.toBe("");
  });

  test("with purge, removes the job, its allocations and closes its evaluations", () => {
    const { ledger, nodes } = placed();
    ledger.run(stopJob("web", true));
    expect(jobOf(ledger)).toBeUndefined();
    expect(ledger.state.allocations.byId.size).toBe(0);
    expect(ledger.state.nodes.usedMemory[ledger.state.nodes.slot(nodes[0])]).toBe(0);
  });

  test("deregistering an unknown job succeeds without an evaluation", () => {
    const { ledger } = placed();
    expect(ledger.run(stopJob("nothing"))).toMatchObject({ EvalID: "", Refusal: undefined });
  });
});

describe("lease", () => {
  const claim = (holder: string, term = 0, digest: Partial<ClaimLease> = {}) =>
    ({
      $case: "ClaimLease",
      value: { ...ClaimLease.create(), Holder: holder, TTL: 3e9, Term: term, ...digest },
    }) as const;

  test("a claim is rejected until the previous lease has expired in log time", () => {
    const ledger = new Ledger();
    expect(ledger.run(claim("a")).Term).toBe(1);
    expect(ledger.run(claim("b")).Refusal?.Code).toBe("stale-term");
    ledger.now += 3e9;
    expect(ledger.run(claim("b")).Term).toBe(2);
  });

  test("a claim that has not seen the last renewal is rejected, even if log time has jumped past the expiry", () => {
    const ledger = new Ledger();
    ledger.run(claim("a"));
    const seen = { SeenIndex: ledger.state.lease?.Index };
    ledger.run(claim("a", 1));
    // A server with a fast clock is back.
    ledger.now += 60e9;
    expect(ledger.run(claim("b", 0, seen)).Refusal?.Code).toBe("stale-term");
    expect(ledger.run(claim("b", 0, { SeenIndex: ledger.state.lease?.Index })).Term).toBe(2);
  });

  test("once another server has the lease, renewals and commands of the old term are rejected", () => {
    const ledger = new Ledger();
    ledger.run(claim("a"));
    ledger.now += 4e9;
    ledger.run(claim("b"));
    expect(ledger.run(claim("a", 1)).Refusal?.Code).toBe("stale-term");
    const late = ledger.run({ $case: "UpsertEvaluations", value: { Term: 1, Evaluations: [] } });
    expect(late.Refusal?.Code).toBe("stale-term");
  });

  test("log time does not go backwards when a clock does", () => {
    const ledger = new Ledger();
    ledger.run(claim("a"));
    const time = ledger.state.time;
    ledger.now -= 60e9;
    ledger.run(claim("b"));
    expect(ledger.state.time).toBe(time);
    expect(ledger.state.lease?.Holder).toBe("a");
  });

  test("a different digest at the same index stops the replica", () => {
    const ledger = new Ledger();
    ledger.run(claim("a"));
    const Digest = ledger.state.digests.at(1) ?? 0;
    expect(ledger.run(claim("a", 1, { DigestIndex: 1, Digest })).Refusal).toBeUndefined();
    expect(() => ledger.run(claim("a", 1, { DigestIndex: 1, Digest: Digest + 1 }))).toThrow(DigestMismatchError);
  });

  test("the claim of an older release that stopped in the middle of a raise stops no replica", () => {
    const ledger = new Ledger(17);
    ledger.run(claim("a"));
    const Digest = ledger.state.digest.value;
    ledger.run({ $case: "RaiseLogVersion", value: { Version: 18 } });
    expect(ledger.run(claim("a", 1, { DigestIndex: 2, Digest })).Refusal).toBeUndefined();
    expect(() => ledger.run(claim("a", 1, { DigestIndex: 3, Digest }))).toThrow(DigestMismatchError);
  });
});

describe("periodic launch", () => {
  const launch = (time: number, forced = false) =>
    ({
      $case: "LaunchPeriodic",
      value: { Namespace: "default", JobID: "cron", LaunchTime: time, Forced: forced, Term: 1 },
    }) as const;

  function periodicWorld(overlap = false) {
    const ledger = new Ledger();
    ledger.run({ $case: "ClaimLease", value: { ...ClaimLease.create(), Holder: "a", TTL: 1e15 } });
    const job = mockBatchJob({ ID: "cron" });
    job.Periodic = {
      Enabled: true,
      Spec: "* * * * *",
      Specs: [],
      SpecType: "cron",
      ProhibitOverlap: overlap,
      TimeZone: "UTC",
    };
    const outcome = ledger.run(register(job));
    return { ledger, outcome };
  }

  test("registration creates no evaluation, and a launch creates a child with an evaluation", () => {
    const { ledger, outcome } = periodicWorld();
    expect(outcome.EvalID).toBe("");
    const child = ledger.run(launch(ledger.now + 60e9));
    expect(child.JobID).toBe(`cron/periodic-${1_700_000_060}`);
    expect(ledger.state.evaluations.get(child.EvalID)?.TriggeredBy).toBe("periodic-job");
    expect(jobOf(ledger, "cron")?.summary.Children).toMatchObject({ Pending: 1 });
  });

  test("the same tick from two leaders launches once", () => {
    const { ledger } = periodicWorld();
    ledger.run(launch(ledger.now + 60e9));
    expect(ledger.run(launch(ledger.now + 60e9)).JobID).toBe("");
    expect(jobOf(ledger, "cron")?.children.size).toBe(1);
  });

  test("with ProhibitOverlap, a live child blocks a scheduled launch but not a forced launch", () => {
    const { ledger } = periodicWorld(true);
    ledger.run(launch(ledger.now + 60e9));
    expect(ledger.run(launch(ledger.now + 120e9)).JobID).toBe("");
    expect(ledger.run(launch(ledger.now + 120e9, true)).JobID).not.toBe("");
  });

  test("two forced launches in one second create two children", () => {
    const { ledger } = periodicWorld();
    const ids = [ledger.run(launch(ledger.now, true)).JobID, ledger.run(launch(ledger.now, true)).JobID];
    expect(ids).toEqual(["cron/periodic-1700000000", "cron/periodic-1700000001"]);
  });
});

describe("replicas", () => {
  test("the same entries give the same digest and the same snapshot", () => {
    const { ledger } = placed();
    ledger.run(stopJob("web"));
    const other = ledger.replay();
    expect(other.digest.value).toBe(ledger.state.digest.value);
    expect([...encodeSnapshot(other)]).toEqual([...encodeSnapshot(ledger.state)]);
  });

  test("a snapshot plus the later entries gives the same state as all entries", () => {
    const { ledger } = placed();
    const early = decodeSnapshot(Buffer.concat([...encodeSnapshot(ledger.state)]));
    ledger.run(register(mockJob({ ID: "web", Priority: 70 })));
    const [first] = liveOf(ledger);
    ledger.run(report(first?.ID ?? "", "running"));
    ledger.run(stopJob("web"));
    const late = ledger.replay(early);
    expect(late.digest.value).toBe(ledger.state.digest.value);
    expect([...encodeSnapshot(late)]).toEqual([...encodeSnapshot(ledger.state)]);
  });

  test("ports and devices stay claimed across a snapshot", () => {
    const { ledger, nodes, plan } = claiming("a");
    expect(ledger.run(submit(plan(nodes[0]))).Placed).toBe(1);
    const restored = decodeSnapshot(Buffer.concat([...encodeSnapshot(ledger.state)]));
    const [claims] = [...restored.allocations.byId.values()].map((it) => it.Claims);
    expect(claims).toMatchObject({ Ports: [80, 20_500], HostIPs: ["192.168.0.100", "192.168.0.100"] });
    expect(claims?.Devices).toEqual([{ Vendor: "", Type: "gpu", Name: "g", DeviceIDs: ["g0"] }]);
    const slot = restored.nodes.slot(nodes[0]);
    expect(restored.nodes.holdings[slot]).toEqual(ledger.state.nodes.holdings[ledger.state.nodes.slot(nodes[0])]);
    expect(restored.nodes.portsHeld[slot]).toBe(2);
  });

  test("an ended allocation releases its ports and devices, and leaves no record of them", () => {
    const { ledger, nodes, plan } = claiming("a");
    ledger.run(submit(plan(nodes[0])));
    ledger.run(report(liveOf(ledger, "a")[0]?.ID ?? "", "failed"));
    const slot = ledger.state.nodes.slot(nodes[0]);
    expect(ledger.state.nodes.holdings[slot]).toBeUndefined();
    expect(ledger.state.nodes.portsHeld[slot]).toBe(0);
  });

  test("a truncated snapshot is rejected with the reason", () => {
    const { ledger } = placed();
    const bytes = Buffer.concat([...encodeSnapshot(ledger.state)]);
    expect(() => decodeSnapshot(bytes.subarray(0, bytes.length - 3))).toThrow("snapshot is truncated");
    expect(() => decodeSnapshot(bytes.subarray(0, 4 + bytes.readUInt32BE(0)))).toThrow("snapshot is truncated");
  });
});
