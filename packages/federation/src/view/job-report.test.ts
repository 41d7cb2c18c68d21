import { SECOND } from "@steppe/model";
import { mockJob, mockNode } from "@steppe/model/internal";
import {
  AllocationUpdate,
  Deployment,
  type Job,
  type Plan,
  RegisterJob,
  type TaskState,
  UpdateStrategy,
} from "@steppe/proto";
import type { JobView } from "@steppe/state";
import { Ledger, planFor } from "@steppe/state/internal";
import { expect, test } from "vitest";
import { jobReportOf } from "./job-report.ts";

/** One instance on the node "a", placed at second 0, with a `min_healthy_time` of 10 s. The node "b" is idle. */
function region(fields: Partial<Job> = {}, datacenterOfB = "dc1", plan: Partial<Plan> = {}) {
  const ledger = new Ledger();
  const { state, now: zero } = ledger;
  const at = (seconds: number) => zero + seconds * SECOND;
  ledger.run({ $case: "RegisterNode", value: { Node: mockNode({ ID: "a", Datacenter: "dc1" }) } });
  ledger.run({ $case: "RegisterNode", value: { Node: mockNode({ ID: "b", Datacenter: datacenterOfB }) } });
  const register = (changes: Partial<Job> = {}) => {
    const Job = mockJob({ ID: "web", Datacenters: ["dc1"], ...fields, ...changes });
    for (const group of Job.TaskGroups) {
      group.Count = 1;
      group.Update = UpdateStrategy.create({ MinHealthyTime: 10 * SECOND });
    }
    return ledger.run({ $case: "RegisterJob", value: RegisterJob.create({ Job }) });
  };
  const placement = planFor(ledger, register().EvalID, "web", "web", [[0, "a"]]);
  ledger.run({ $case: "ApplyPlan", value: { ...placement, ...plan } });
  const [ID = ""] = state.allocations.byId.keys();
  const reportTask = (seconds: number, task: Partial<TaskState> = {}, skew = 0, Healthy?: boolean) => {
    ledger.now = at(seconds);
    const TaskStates = { web: { State: "running", StartedAt: at(seconds + skew), ...task } };
    const verdict = Healthy && {
      DeploymentID: plan.DeploymentID,
      DeploymentStatus: { Healthy, Timestamp: at(seconds) },
    };
    const Updates = [AllocationUpdate.create({ ID, ClientStatus: "running", TaskStates, ...verdict })];
    ledger.run({ $case: "UpdateAllocations", value: { Updates } });
  };
  const report = (seconds: number, heard = "ab", silent = "", heardAgoMs = 0) => {
    const nodes = {
      isHeard: (id: string) => heard.includes(id),
      isSilent: (id: string) => silent.includes(id),
      heardAgoMs: () => heardAgoMs,
    };
    const entry = state.jobs.get("default", "web") as JobView;
    const { Groups, NoNodes } = jobReportOf(state, entry, { now: at(seconds), nodes });
    return { ...Groups[0], NoNodes };
  };
  return { register, reportTask, report };
}

test("an instance counts as starting until min_healthy_time, but as unhealthy after a restart", () => {
  const { reportTask, report } = region();
  reportTask(1);
  expect(report(10)).toMatchObject({ Running: 1, Starting: 1, Healthy: 0, Current: 0 });
  expect(report(11)).toMatchObject({ Starting: 0, Healthy: 1, Current: 1 });
  reportTask(20, { State: "pending", StartedAt: 1, Restarts: 1 });
  expect(report(40)).toMatchObject({ Starting: 0, Healthy: 0 });
  reportTask(41, { Restarts: 1 });
  expect(report(50)).toMatchObject({ Running: 1, Starting: 0, Healthy: 0 });
  expect(report(51)).toMatchObject({ Healthy: 1 });
});

test("an instance that keeps restarting is healthy only with a node heartbeat after min_healthy_time", () => {
  const { reportTask, report } = region();
  reportTask(1, { Restarts: 2 });
  expect([report(20, "ab", "", 15_000).Healthy, report(20, "ab", "", 5_000).Healthy]).toEqual([0, 1]);
});

test.each([-3_600, 3_600])("a node's clock that is off by %i s neither skips nor prolongs the wait", (skew) => {
  const { reportTask, report } = region();
  reportTask(1, {}, skew);
  expect([report(9).Healthy, report(11).Healthy]).toEqual([0, 1]);
});

test("a node's clock that is behind does not shorten the wait after a restart", () => {
  const { reportTask, report } = region();
  reportTask(100, { Restarts: 1 }, -30);
  expect([report(109).Healthy, report(110).Healthy]).toEqual([0, 1]);
});

test("a deployment's health result does not cover the run after a node reboot", () => {
  const TaskGroups = { web: { DesiredTotal: 1 } };
  const deployment = Deployment.create({ ID: "d", Namespace: "default", JobID: "web", Status: "running", TaskGroups });
  const { reportTask, report } = region({}, "dc1", { Deployment: deployment, DeploymentID: "d" });
  reportTask(1);
  expect(report(20).Healthy).toBe(0);
  reportTask(11, {}, -10, true);
  expect(report(20).Healthy).toBe(1);
  reportTask(100);
  expect([report(109).Healthy, report(110).Healthy]).toEqual([0, 1]);
});

test.each([
  ["keeps a restarted instance healthy", 15, 1],
  ["does not shorten min_healthy_time", 5, 0],
])("a node's health result outside a deployment %s", (_, seconds, healthy) => {
  const { reportTask, report } = region();
  reportTask(100, { Restarts: 1 });
  reportTask(100 + seconds, { Restarts: 1 }, -seconds, true);
  expect(report(100 + seconds).Healthy).toBe(healthy);
});

test("only a service job waits for min_healthy_time", () => {
  const { reportTask, report } = region({ Type: "batch" });
  reportTask(1);
  expect(report(1)).toMatchObject({ Healthy: 1 });
});

test("an instance counts as current if a later version has the same specification", () => {
  const { register, reportTask, report } = region();
  reportTask(1);
  register({ Priority: 70 });
  expect(report(20)).toMatchObject({ Healthy: 1, Current: 0 });
  register();
  expect(report(20)).toMatchObject({ Healthy: 1, Current: 1 });
});

test.each([
  ["no node is heard yet", "dc1", "", "", { Running: 1, Healthy: 0, NoNodes: false }],
  ["its node is silent", "dc1", "b", "a", { Placed: 1, Running: 0, Healthy: 0, NoNodes: false }],
  ["all nodes are silent", "dc1", "", "ab", { Running: 0, NoNodes: true }],
  ["only a node that cannot run it is heard", "dc2", "b", "a", { NoNodes: true }],
])("an instance is not healthy when %s", (_, datacenterOfB, heard, silent, expected) => {
  const { reportTask, report } = region({}, datacenterOfB);
  reportTask(1);
  expect(report(20, heard, silent)).toMatchObject({ Starting: 0, ...expected });
});
