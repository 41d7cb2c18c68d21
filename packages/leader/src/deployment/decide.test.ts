import { mockJob } from "@steppe/model/internal";
import { Deployment, DeploymentState, Evaluation, type TaskGroup } from "@steppe/proto";
import { AllocationState, askOf, type DeploymentView } from "@steppe/state";
import { describe, expect, test } from "vitest";
import { decideDeployment, dueAtNs, seenIndexOf } from "./decide.ts";

const NOW = 1_000e9;
const job = mockJob();
const group = job.TaskGroups[0] as TaskGroup;

interface Given {
  readonly healthy?: boolean | undefined;
  readonly canary?: boolean;
  readonly failed?: boolean;
  readonly stopping?: boolean;
  readonly allowed?: boolean;
  readonly attempts?: number;
}

const ORIGIN = { TaskGroup: group.Name, EvalID: "e", Metrics: undefined, moment: { index: 5, time: NOW } };

function allocation(given: Given, i: number): AllocationState {
  const it = new AllocationState(`a${i}`, job, askOf(group), i, "n", ORIGIN);
  it.DeploymentID = "d";
  it.ClientStatus = given.failed ? "failed" : "running";
  it.DesiredStatus = given.stopping ? "stop" : "run";
  it.amend({ Reschedule: given.allowed ?? false });
  const status = { Healthy: given.healthy, Canary: given.canary ?? false, ModifyIndex: 10 };
  it.setHealth(status, 0);
  const event = { RescheduleTime: NOW, PrevAllocID: "p", PrevNodeID: "n", Delay: 5e9 };
  if (given.attempts) {
    it.amend({ RescheduleTracker: { Events: Array(given.attempts).fill(event), LastReschedule: "ok" } });
  }
  return it;
}

function deployment(state: Partial<DeploymentState>, allocations: Given[], status = "running"): DeploymentView {
  const base = { ProgressDeadline: 600e9, RequireProgressBy: NOW + 60e9, DesiredTotal: 3 };
  const TaskGroups = { web: DeploymentState.create({ ...base, ...state }) };
  return {
    deployment: Deployment.create({ ID: "d", Status: status, TaskGroups }),
    allocations: new Set(allocations.map(allocation)),
    active: status === "running" || status === "paused",
    decidedIndex: 0,
  };
}

const decide = (entry: DeploymentView, seen = 10, before: readonly AllocationState[] = []) =>
  decideDeployment(entry, job, [...entry.allocations, ...before].filter((it) => !it.terminal).length, seen, NOW);
const failed = (description: string, rollback = false) => ({ kind: "fail", description, rollback });
const UNHEALTHY = "Failed due to unhealthy allocations";
const DEADLINE = "Failed due to progress deadline";
const canaries = { DesiredCanaries: 1, AutoPromote: true };

describe("the deployment watcher's decision after one of three allocations becomes healthy", () => {
  const three = [{ healthy: true }, {}, {}];
  const advance = { kind: "advance", replace: [] };
  const rows: [string, DeploymentView, AllocationState[], object][] = [
    ["waits if all are placed but not all are healthy", deployment({}, three), [], { kind: "wait" }],
    ["advances if all are healthy", deployment({}, Array(3).fill({ healthy: true })), [], advance],
    ["advances if one is not placed yet", deployment({ DesiredTotal: 4 }, three), [], advance],
    ["advances if an old allocation still runs", deployment({}, three), [allocation({ healthy: true }, 9)], advance],
    ["waits if the old one is stopping", deployment({}, three), [allocation({ stopping: true }, 9)], { kind: "wait" }],
    ["advances if canaries are not promoted", deployment({ DesiredCanaries: 3 }, three), [], advance],
    [
      "waits if the healthy allocation is stopping",
      deployment({}, [...three.slice(1), { stopping: true, healthy: true }]),
      [],
      { kind: "wait" },
    ],
  ];
  test.each(rows)("%s", (_, entry, before, decision) => {
    expect(decide(entry, 9, before)).toEqual(decision);
  });
});

describe("deployment watcher decides", () => {
  const rows: [string, DeploymentView, object, number?][] = [
    ["to wait if paused past the deadline", deployment({ RequireProgressBy: NOW }, [{}], "paused"), { kind: "wait" }],
    ["to wait if no health has changed", deployment({}, [{ healthy: true }, {}]), { kind: "wait" }],
    [
      "to advance on a newly healthy allocation",
      deployment({}, [{ healthy: true }]),
      { kind: "advance", replace: [] },
      9,
    ],
    [
      "to wait if the newly healthy allocation is stopping",
      deployment({}, [{ healthy: true, stopping: true }]),
      { kind: "wait" },
      9,
    ],
    ["to replace an unhealthy allocation", deployment({}, [{ healthy: false }]), { kind: "advance", replace: ["a0"] }],
    ["to wait if a replacement is requested", deployment({}, [{ healthy: false, allowed: true }]), { kind: "wait" }],
    [
      "to replace an allocation that failed before any health report",
      deployment({}, [{ failed: true }]),
      { kind: "advance", replace: ["a0"] },
    ],
    ["to wait if a healthy allocation fails", deployment({}, [{ failed: true, healthy: true }]), { kind: "wait" }],
    ["to fail with no reschedule attempts left", deployment({}, [{ healthy: false, attempts: 2 }]), failed(UNHEALTHY)],
    [
      "to fail on an unhealthy allocation without a progress deadline",
      deployment({ ProgressDeadline: 0 }, [{ healthy: false }]),
      failed(UNHEALTHY),
    ],
    [
      "to roll back a failure with AutoRevert",
      deployment({ ProgressDeadline: 0, AutoRevert: true }, [{ healthy: false }]),
      failed(UNHEALTHY, true),
    ],
    ["to fail at the deadline", deployment({ RequireProgressBy: NOW }, [{ healthy: true }]), failed(DEADLINE)],
    [
      "to wait past the deadline if all allocations are healthy",
      deployment({ RequireProgressBy: NOW, DesiredTotal: 1 }, [{ healthy: true }]),
      { kind: "wait" },
    ],
    [
      "to wait past the deadline for a manual promotion",
      deployment({ RequireProgressBy: NOW, DesiredCanaries: 1 }, [{ healthy: true, canary: true }]),
      { kind: "wait" },
    ],
    [
      "to fail at the deadline if a canary is not healthy",
      deployment({ RequireProgressBy: NOW, DesiredCanaries: 1, AutoRevert: true }, [{ canary: true }]),
      failed(DEADLINE, true),
    ],
    ["to promote healthy canaries", deployment(canaries, [{ healthy: true, canary: true }]), { kind: "promote" }],
    [
      "to wait until all canaries are healthy",
      deployment({ ...canaries, DesiredCanaries: 2 }, [{ healthy: true, canary: true }, { canary: true }]),
      { kind: "wait" },
    ],
    [
      "not to promote while paused",
      deployment(canaries, [{ healthy: true, canary: true }], "paused"),
      { kind: "wait" },
    ],
    [
      "to ignore an ended deployment",
      deployment({ RequireProgressBy: NOW }, [{ healthy: false }], "failed"),
      { kind: "wait" },
    ],
  ];
  test.each(rows)("%s", (_, entry, decision, seen = 10) => {
    expect(decide(entry, seen)).toEqual(decision);
  });

  test("a deployment has a deadline only while it is active and a group lacks healthy allocations", () => {
    expect(dueAtNs(deployment({}, [{}]))).toBe(NOW + 60e9);
    expect(dueAtNs(deployment({ DesiredTotal: 1 }, [{ healthy: true }]))).toBe(Number.POSITIVE_INFINITY);
    expect(dueAtNs(deployment({}, [{}], "failed"))).toBe(Number.POSITIVE_INFINITY);
  });

  test("the index that an evaluation has seen depends on its status", () => {
    const of = (fields: Partial<Evaluation>) => seenIndexOf([Evaluation.create(fields)]);
    expect(of({ Status: "complete", CreateIndex: 7, SnapshotIndex: 8 })).toBe(8);
    expect(of({ Status: "pending", CreateIndex: 7 })).toBe(7);
    expect(of({ Status: "pending", CreateIndex: 7, WaitUntil: NOW })).toBe(0);
    expect(of({ Status: "canceled", CreateIndex: 7, SnapshotIndex: 8 })).toBe(0);
  });
});

test.each<[string, Partial<DeploymentState>, Given[], string]>([
  ["blocked", { HealthyAllocs: 3 }, [{ healthy: true }], "wait"],
  ["blocked", { HealthyAllocs: 3 }, [{ healthy: true }, {}], "fail"],
  ["running", { HealthyAllocs: 1, DesiredCanaries: 1 }, [], "wait"],
  ["running", { HealthyAllocs: 0, DesiredCanaries: 1 }, [], "fail"],
])(
  "past its deadline, a %s multiregion deployment fails only for what was never healthy (%#)",
  (status, state, left, kind) => {
    const entry = deployment({ ...state, RequireProgressBy: NOW - 1 }, left, status);
    expect(decide({ ...entry, active: true, deployment: { ...entry.deployment, IsMultiregion: true } }).kind).toBe(
      kind,
    );
  },
);
