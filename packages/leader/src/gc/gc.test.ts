import { mockBatchJob, mockJob, mockNode, mockSystemJob } from "@steppe/model/internal";
import {
  AllocationUpdate,
  DeregisterJob,
  FailDeployment,
  type Job,
  RegisterJob,
  TagJobVersion,
  VolumeRequest,
} from "@steppe/proto";
import { FailoverWorld, World } from "@steppe/scheduler/internal";
import { decodeSnapshot, encodeSnapshot, LOG_VERSION } from "@steppe/state";
import { Ledger, planFor } from "@steppe/state/internal";
import { describe, expect, test } from "vitest";
import { TestRegion } from "../testing/region.ts";
import { type Cutoffs, findGarbage, type Garbage, noGarbage } from "./decide.ts";
import { GC_SETTINGS } from "./deps.ts";
import { collectEverything, cutoffsAt, GarbageCollector } from "./loop.ts";

const HOUR = 3600e9;
const FORCED = cutoffsAt(Number.POSITIVE_INFINITY, GC_SETTINGS);

/** A region with one node, and functions that drive jobs to completion. */
function world() {
  const ledger = new Ledger();
  const node = mockNode({ ID: ledger.id() });
  ledger.run({ $case: "RegisterNode", value: { Node: node } });
  const register = (job: Job) =>
    ledger.run({ $case: "RegisterJob", value: { ...RegisterJob.create(), Job: job } }).EvalID;
  const run = (job: Job, names: readonly number[] = [0]) => {
    const evalId = register(job);
    const group = job.TaskGroups[0]?.Name ?? "";
    const rows = names.map((name) => [name, node.ID] as [number, string]);
    ledger.run({ $case: "ApplyPlan", value: planFor(ledger, evalId, job.ID, group, rows) });
    const ids = [...(ledger.state.jobs.get("default", job.ID)?.allocations ?? [])].map(({ ID }) => ID);
    return { evalId, ids };
  };
  const report = (ids: readonly string[], ClientStatus: string) => {
    const Updates = ids.map((ID) => AllocationUpdate.create({ ID, ClientStatus }));
    ledger.run({ $case: "UpdateAllocations", value: { Updates } });
  };
  const closeEvaluations = () => {
    for (const evaluation of [...ledger.state.evaluations.byId.values()]) {
      if (evaluation.Status !== "pending") continue;
      ledger.run({ $case: "ApplyPlan", value: planFor(ledger, evaluation.ID, evaluation.JobID, "", []) });
    }
  };
  const stop = (JobID: string) => {
    const value = { Namespace: "default", JobID, Purge: false, EvalPriority: 0, NoShutdownDelay: false };
    ledger.run({ $case: "DeregisterJob", value });
  };
  const tag = (JobID: string, Remove = false) =>
    ledger.run({
      $case: "TagJobVersion",
      value: TagJobVersion.create({ Namespace: "default", JobID, Name: "good", Remove }),
    });
  const garbage = (ages: Partial<Cutoffs> = {}): Garbage => {
    const all = noGarbage();
    const { now } = ledger;
    const cutoffs = { jobs: now, evaluations: now, batchEvaluations: now, deployments: now, nodes: now, ...ages };
    for (const found of findGarbage(ledger.state, cutoffs)) {
      for (const list of ["Jobs", "EvalIDs", "AllocIDs", "DeploymentIDs", "NodeIDs"] as const) {
        (all[list] as unknown[]).push(...found[list]);
      }
    }
    return all;
  };
  const collect = (found: Garbage) => ledger.run({ $case: "CollectGarbage", value: { ...found, Term: 0 } });
  return { ledger, node, register, run, report, closeEvaluations, stop, tag, garbage, collect };
}

describe("find garbage", () => {
  test("a standby keeps its job, and the deployment of its current version", () => {
    const standby = new FailoverWorld(0).submit().finish();
    const first = standby.deployment(standby.job).ID;
    const { state } = standby.submit().fail();
    expect([...findGarbage(state, FORCED)].flatMap((it) => [...it.Jobs, ...it.DeploymentIDs])).toEqual([first]);
  });

  test("a multiregion job keeps the deployment that has rejected its version, also after a scaling", () => {
    const region = new FailoverWorld(0);
    region.meta = {};
    region.raiseLogVersion();
    const first = region.submit().finish().deployment(region.job).ID;
    const { state } = region.submit().fail().scale(1);
    expect([...findGarbage(state, FORCED)].flatMap((it) => it.DeploymentIDs)).toEqual([first]);
  });

  test("an allocation that was unhealthy and has exited is kept until its deployment ends", () => {
    const region = new World();
    region.addNodes(mockNode());
    const job = mockJob();
    region.process(region.register(job));
    const allocation = region.live(job)[0] ?? expect.unreachable();
    region.report(allocation, "complete", {}, false);
    const garbage = () => [...findGarbage(region.state, FORCED)].flatMap((it) => it.AllocIDs);
    expect(garbage()).toEqual([]);
    region.run({ $case: "FailDeployment", value: FailDeployment.create({ DeploymentID: allocation.DeploymentID }) });
    expect(garbage()).toEqual([allocation.ID]);
  });

  test("a running service job has no garbage", () => {
    const { run, report, garbage } = world();
    report(run(mockJob({ ID: "web" })).ids, "running");
    expect(garbage()).toEqual(noGarbage());
  });

  test("an old stopped job is collected with its ended allocations and evaluations", () => {
    const { ledger, run, report, closeEvaluations, stop, garbage, collect } = world();
    const { ids } = run(mockJob({ ID: "web" }));
    report(ids, "running");
    stop("web");
    closeEvaluations();
    expect(garbage().Jobs).toEqual([]);
    report(ids, "complete");
    closeEvaluations();
    expect(garbage({ jobs: ledger.now - HOUR }).Jobs).toEqual([]);
    const found = garbage();
    expect(found.Jobs).toEqual([{ Namespace: "default", JobID: "web" }]);
    expect(collect(found).Removed).toBe(1);
    const { state } = ledger;
    expect([state.jobs.byKey.size, state.allocations.byId.size, state.evaluations.byId.size]).toEqual([0, 0, 0]);
  });

  test("a stopped job is kept until its tag is unset", () => {
    const { register, closeEvaluations, stop, tag, garbage } = world();
    register(mockJob({ ID: "web" }));
    tag("web");
    stop("web");
    closeEvaluations();
    expect(garbage().Jobs).toEqual([]);
    tag("web", true);
    expect(garbage().Jobs).toHaveLength(1);
  });

  test("a finished batch job keeps its allocations for as long as it is kept itself", () => {
    const { ledger, run, report, closeEvaluations, tag, garbage } = world();
    report(run(mockBatchJob({ ID: "work" })).ids, "complete");
    closeEvaluations();
    expect(garbage({ jobs: ledger.now - HOUR })).toEqual(noGarbage());
    expect(garbage().Jobs).toHaveLength(1);
    tag("work");
    expect(garbage()).toEqual(noGarbage());
  });

  test("a batch job keeps the allocations and evaluations of an earlier version until the batch cutoff", () => {
    const { ledger, register, run, report, garbage } = world();
    const { ids, evalId } = run(mockBatchJob({ ID: "work" }));
    report(ids, "complete");
    register(mockBatchJob({ ID: "work", Priority: 60 }));
    expect(garbage({ batchEvaluations: ledger.now - HOUR })).toEqual(noGarbage());
    expect(garbage()).toMatchObject({ AllocIDs: ids, EvalIDs: [evalId] });
  });

  test("a running batch job keeps its completed allocations, so that they do not run again", () => {
    const { run, report, closeEvaluations, garbage } = world();
    const { ids } = run(mockBatchJob({ ID: "work" }), [0, 1]);
    report(ids.slice(0, 1), "complete");
    report(ids.slice(1), "running");
    closeEvaluations();
    expect(garbage().AllocIDs).toEqual([]);
  });

  test("a running job keeps a failed allocation that may still be replaced", () => {
    const { run, report, closeEvaluations, garbage } = world();
    const { ids } = run(mockJob({ ID: "web" }), [0, 1]);
    report(ids.slice(0, 1), "failed");
    report(ids.slice(1), "running");
    closeEvaluations();
    expect(garbage().AllocIDs).toEqual([]);
  });

  test("a node that is down stays while an instance has its sticky volume there", () => {
    const { ledger, node, run, report, garbage } = world();
    const job = mockJob({ ID: "db" });
    for (const group of job.TaskGroups) group.Volumes = { data: VolumeRequest.create({ Type: "host", Sticky: true }) };
    report(run(job).ids, "lost");
    ledger.run({ $case: "UpdateNodeStatus", value: { NodeIDs: [node.ID], Status: "down", Message: "", Term: 0 } });
    expect(garbage()).toMatchObject({ AllocIDs: [], NodeIDs: [] });
    ledger.run({
      $case: "DeregisterJob",
      value: DeregisterJob.create({ Namespace: "default", JobID: "db", Purge: true }),
    });
    expect(garbage().NodeIDs).toEqual([node.ID]);
  });

  test("an empty node is garbage only after it has been down long enough", () => {
    const { ledger, node, garbage } = world();
    expect(garbage().NodeIDs).toEqual([]);
    const value = { NodeIDs: [node.ID], Status: "down", Message: "", Term: 0 };
    ledger.run({ $case: "UpdateNodeStatus", value });
    expect(garbage({ nodes: ledger.now - HOUR }).NodeIDs).toEqual([]);
    expect(garbage().NodeIDs).toEqual([node.ID]);
  });
});

describe("collect garbage", () => {
  test("a job that was registered again after the scan is not deleted", () => {
    const { ledger, register, closeEvaluations, stop, garbage, collect } = world();
    const job = mockJob({ ID: "web" });
    register(structuredClone(job));
    stop("web");
    closeEvaluations();
    const found = garbage();
    expect(found.Jobs).toHaveLength(1);
    register(structuredClone(job));
    expect(collect(found).Removed).toBe(0);
    expect(ledger.state.jobs.get("default", "web")?.job.Stop).toBe(false);
  });

  test("a job that was tagged after the scan is not deleted", () => {
    const { register, closeEvaluations, stop, tag, garbage, collect } = world();
    register(mockJob({ ID: "web" }));
    stop("web");
    closeEvaluations();
    const found = garbage();
    tag("web");
    expect(collect(found).Removed).toBe(0);
  });

  test("a job's summary counts collected allocations until summaries are reconciled", () => {
    const { ledger, run, report, closeEvaluations, stop, garbage, collect } = world();
    const { ids } = run(mockBatchJob({ ID: "work" }));
    report(ids, "complete");
    stop("work");
    closeEvaluations();
    collect(garbage({ jobs: 0 }));
    const summary = () => ledger.state.jobs.get("default", "work")?.summary.Summary.work?.Complete;
    expect(ledger.state.allocations.byId.size).toBe(0);
    expect(summary()).toBe(1);
    expect(ledger.state.jobs.get("default", "work")?.job.Status).toBe("dead");
    ledger.run({ $case: "ReconcileSummaries", value: {} });
    expect(summary()).toBe(0);
  });

  test("a snapshot and a replay give the same state after a collection", () => {
    const { ledger, run, report, closeEvaluations, garbage, collect } = world();
    report(run(mockBatchJob({ ID: "work" })).ids, "complete");
    closeEvaluations();
    collect(garbage());
    const restored = decodeSnapshot(Buffer.concat([...encodeSnapshot(ledger.state)]));
    expect(restored.digest.value).toBe(ledger.state.digest.value);
    expect(ledger.replay().digest.value).toBe(ledger.state.digest.value);
  });
});

describe("an allocation that was stopped and that its node agent never reports", () => {
  const scaledDown = () => {
    const region = new World();
    region.state.useLogVersion(LOG_VERSION);
    region.addNodes(mockNode());
    const job = mockJob();
    const scale = (Count: number) => ({ ...job, TaskGroups: job.TaskGroups.map((it) => ({ ...it, Count })) });
    region.process(region.register(scale(3)));
    for (const it of region.live(job)) if (it.NameIndex < 2) region.report(it, "running");
    region.process(region.register(scale(1)));
    const collect = () => {
      for (const found of [...findGarbage(region.state, FORCED)])
        region.run({ $case: "CollectGarbage", value: { ...found, Term: 0 } });
      return region.allocations(job).map((it) => `${it.DesiredStatus}/${it.ClientStatus}`);
    };
    return { region, job, collect };
  };

  test("is collected if it never started, and is no longer counted as starting", () => {
    const { region, job, collect } = scaledDown();
    expect(collect().sort()).toEqual(["run/running", "stop/running"]);
    const { summary } = region.state.jobs.get(job.Namespace, job.ID) ?? {};
    expect(summary?.Summary.web).toMatchObject({ Starting: 0, Running: 2 });
  });

  test("does not prevent the collection of its stopped job", () => {
    const { region, job, collect } = scaledDown();
    region.process(region.deregister(job));
    for (const it of region.allocations(job)) if (it.ClientStatus === "running") region.report(it, "complete");
    collect();
    expect(region.state.jobs.byKey.size).toBe(0);
  });
});

describe("a failed allocation of a job that is still running", () => {
  const failed = (job: Job) => {
    const region = new World();
    region.addNodes(mockNode({}, 0), mockNode({}, 1));
    region.process(region.register(job));
    const allocation = region.live(job)[0] ?? expect.unreachable();
    region.report(allocation, "failed");
    region.settle();
    const isGarbage = () => {
      return [...findGarbage(region.state, FORCED)].some(({ AllocIDs }) => AllocIDs.includes(allocation.ID));
    };
    expect(isGarbage()).toBe(false);
    return { region, allocation, isGarbage };
  };

  test("is garbage once a system job has a later failure on that node", () => {
    const job = mockSystemJob();
    const { region, isGarbage } = failed(job);
    region.process(region.evaluate(job));
    for (const it of region.live(job)) region.report(it, "failed");
    expect(isGarbage()).toBe(true);
  });

  test("is kept until a replacement has passed the plan check", () => {
    const job = mockJob();
    for (const group of job.TaskGroups) group.ReschedulePolicy = undefined;
    const { region, allocation, isGarbage } = failed(job);
    const plan = region.plan(region.evaluate(job, true));
    for (const { ID } of region.state.nodes.nodes.filter((it) => it !== undefined))
      region.setEligibility(ID, "ineligible");
    region.apply(plan);
    expect([allocation.DesiredStatus, isGarbage()]).toEqual(["stop", false]);
    region.addNodes(mockNode({}, 2));
    region.settle();
    expect(isGarbage()).toBe(true);
  });

  test("is garbage once the node of a system job is gone", () => {
    const { region, allocation, isGarbage } = failed(mockSystemJob());
    region.run({ $case: "FailDeployment", value: FailDeployment.create({ DeploymentID: allocation.DeploymentID }) });
    region.run({ $case: "DeregisterNodes", value: { NodeIDs: [allocation.NodeID] } });
    region.settle();
    expect(isGarbage()).toBe(true);
  });

  test("is garbage once no version of the job has its group", () => {
    const job = mockJob();
    const { region, isGarbage } = failed(job);
    const TaskGroups = job.TaskGroups.map((it) => ({ ...it, Name: "other" }));
    for (let Priority = 1; Priority <= 6; Priority++) region.register({ ...job, Priority, TaskGroups });
    expect(isGarbage()).toBe(true);
  });
});

describe("garbage collector", () => {
  test("the state stays bounded and commands stay small while jobs come and go for days", async () => {
    const region = new TestRegion();
    const member = region.member("a");
    await lead(member);
    const stopping = new AbortController();
    const duty = new GarbageCollector(member, GC_SETTINGS).run(1, stopping.signal);
    const sizes: number[] = [];
    for (let hour = 0; hour < 48; hour++) {
      for (let n = 0; n < 20; n++) await comeAndGo(member, `job-${hour}-${n}`);
      await region.clock.advance(3_600_000);
      await lead(member);
      sizes.push(member.state.jobs.byKey.size + member.state.evaluations.byId.size);
    }
    stopping.abort();
    await duty;
    expect(Math.max(...sizes.slice(-8))).toBeLessThanOrEqual(Math.max(...sizes.slice(8, 16)));
    expect(Math.max(...region.log.map((bytes) => bytes.length))).toBeLessThan(500_000);
  });

  test("a forced collection deletes all ended jobs and evaluations", async () => {
    const region = new TestRegion();
    const member = region.member("a");
    for (let n = 0; n < 30; n++) await comeAndGo(member, `job-${n}`);
    await collectEverything(member, new AbortController().signal);
    expect([member.state.jobs.byKey.size, member.state.evaluations.byId.size]).toEqual([0, 0]);
  });
});

type Member = ReturnType<TestRegion["member"]>;

async function lead(member: Member): Promise<void> {
  const value = {
    Holder: "a",
    Address: "",
    HTTPAddress: "",
    TTL: 2 * HOUR,
    Term: member.state.lease === undefined ? 0 : 1,
    DigestIndex: 0,
    Digest: 0,
  };
  await member.propose({ $case: "ClaimLease", value });
}

async function comeAndGo(member: Member, ID: string): Promise<void> {
  await member.propose({ $case: "RegisterJob", value: { ...RegisterJob.create(), Job: mockJob({ ID }) } });
  const value = { Namespace: "default", JobID: ID, Purge: false, EvalPriority: 0, NoShutdownDelay: false };
  await member.propose({ $case: "DeregisterJob", value });
  const open = [...member.state.evaluations.byId.values()].filter((it) => it.JobID === ID && it.Status === "pending");
  const Evaluations = open.map((it) => ({ ...it, Status: "complete" }));
  const Term = member.state.lease?.Term ?? 0;
  if (Term === 0) await lead(member);
  await member.propose({ $case: "UpsertEvaluations", value: { Term: Term || 1, Evaluations } });
}
