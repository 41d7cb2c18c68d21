import {
  AllocListStub,
  AllocMetric,
  DesiredUpdates,
  Evaluation,
  Job,
  PlanAnnotations,
  TaskEvent,
  TaskGroup,
  TaskState,
} from "@steppe/proto";
import { expect, test } from "vitest";
import { type JobState, whyNotRunning } from "./why-not-running.ts";

type Allocation = JobState["allocations"][number];

const NOW_MS = 3_600_000;
const TaskGroups = [TaskGroup.create({ Name: "g", Count: 1 })];
const JOB = {
  ...Job.create({ Type: "service", Version: 1, CreateIndex: 5, JobModifyIndex: 10, TaskGroups }),
  Payload: "",
} as unknown as JobState["job"];

const evaluation = (fields: Partial<Evaluation>) =>
  Evaluation.create(fields) as unknown as JobState["evaluations"][number];
const event = (Type: string, DisplayMessage = "", more: Partial<TaskEvent> = {}) =>
  TaskEvent.create({ Type, DisplayMessage, ...more });
const STARTED = event("Started");
const EXITED = event("Terminated", "Exit Code: 2");
const RESTARTING = event("Restarting", "Task restarting in 15s");
const GAVE_UP = event("Not Restarting", "Exceeded allowed attempts");

function allocation(State: string, Events: TaskEvent[], more: Partial<AllocListStub> = {}): Allocation {
  const TaskStates = { t: TaskState.create({ State, Failed: State === "dead", Events }) };
  const ClientStatus = State === "dead" ? "failed" : State;
  const fields = { ID: "a", Name: "j.g[0]", TaskGroup: "g", JobType: "service", JobVersion: 1, CreateIndex: 11 };
  return AllocListStub.create({
    ...fields,
    DesiredStatus: "run",
    ClientStatus,
    TaskStates,
    ...more,
  }) as unknown as Allocation;
}

const failed = (more: Partial<AllocListStub> = {}) => allocation("dead", [STARTED, EXITED, GAVE_UP], more);
const running = (more: Partial<AllocListStub> = {}) => allocation("running", [STARTED], more);

/** An allocation that has been running since that time. */
const since = (timeMs: number, events: TaskEvent[], more: Partial<AllocListStub> = {}) =>
  allocation(
    "running",
    events.map((it) => ({ ...it, Time: timeMs * 1e6 })),
    more,
  );
const [JUST_NOW, LONG_AGO] = [NOW_MS - 4 * 60_000, NOW_MS - 6 * 60_000];
const REPLACED = failed({ NextAllocation: "b" });
const REPLACEMENT = { ID: "b", CreateIndex: 12 };

const texts = (state: Partial<JobState>): string[] =>
  whyNotRunning({ job: JOB, allocations: [], evaluations: [], ...state }, NOW_MS).map(({ text }) =>
    text.replace(/ \(allocation \w+\)$/, ""),
  );

test.each([
  ["failed: Terminated: Exit Code: 2", failed()],
  ["failed: Driver Failure: no such file", allocation("dead", [event("Driver Failure", "no such\n\x1bfile"), GAVE_UP])],
  ["failed and will restart: Terminated: Exit Code: 2", allocation("pending", [STARTED, EXITED, RESTARTING])],
  [
    "failed and will restart: Restart Signaled: check is unhealthy",
    allocation("pending", [STARTED, event("Restart Signaled", "check is unhealthy"), EXITED, RESTARTING]),
  ],
  [
    "failed: Terminated: Exit Code: 137, out of memory",
    allocation("dead", [STARTED, event("Terminated", "Exit Code: 137", { Details: { oom_killed: "true" } }), GAVE_UP]),
  ],
  ["failed on its previous attempt: Terminated: Exit Code: 2", since(JUST_NOW, [STARTED, EXITED, RESTARTING, STARTED])],
  ["cannot start yet: Template: Missing: a", allocation("pending", [event("Template", "Missing: a")])],
  [
    "was marked unhealthy: Alloc Unhealthy: too slow",
    allocation("running", [STARTED, event("Alloc Unhealthy", "too slow")], {
      DeploymentStatus: { Healthy: false, Canary: false, Timestamp: 0, ModifyIndex: 0 },
    }),
  ],
])("a task %s", (text, it) => {
  expect(texts({ allocations: [it] })).toEqual([`task "t" of group "g" ${text}`]);
});

const ASKED = event("Restarting", "", { RestartReason: "Restart was requested" });

test.each<[string, Partial<JobState>]>([
  ["starts", { allocations: [allocation("pending", [event("Received")])] }],
  ["has run for long since it failed", { allocations: [since(LONG_AGO, [EXITED, RESTARTING, STARTED])] }],
  ["has run for long since it was rescheduled", { allocations: [REPLACED, since(LONG_AGO, [STARTED], REPLACEMENT)] }],
  ["has been restarted on request", { allocations: [since(JUST_NOW, [STARTED, EXITED, ASKED, STARTED])] }],
  ["had completed, and runs again", { allocations: [since(JUST_NOW, [STARTED, event("Terminated"), STARTED])] }],
  [
    "replaces a failed one of an earlier version",
    { allocations: [{ ...REPLACED, JobVersion: 0 }, since(JUST_NOW, [STARTED], REPLACEMENT)] },
  ],
  ["is restarted on request", { allocations: [allocation("pending", [event("Restart Signaled"), EXITED, ASKED])] }],
  ["was stopped", { job: { ...JOB, Stop: true }, allocations: [failed()] }],
  ["failed in an earlier version", { allocations: [failed({ JobVersion: 0 })] }],
  ["failed before it was purged", { allocations: [failed({ CreateIndex: 4 })] }],
  ["was rescheduled", { allocations: [failed({ NextAllocation: "b" })] }],
  ["was replaced", { allocations: [running({ CreateIndex: 12 }), failed()] }],
  ["is no longer wanted", { allocations: [failed({ DesiredStatus: "stop" })] }],
])("no reason is given for a task that %s", (_, state) => {
  expect(texts(state)).toEqual([]);
});

test("a recent replacement reports its predecessor's failure, unless another instance is down", () => {
  const allocations = [REPLACED, since(JUST_NOW, [STARTED], { ...REPLACEMENT, ModifyIndex: 20 })];
  expect(texts({ allocations })).toEqual([
    'task "t" of group "g" failed on its previous attempt: Terminated: Exit Code: 2',
  ]);
  expect(texts({ allocations: [...allocations, failed({ Name: "j.g[1]" })] })).toEqual([
    'task "t" of group "g" failed: Terminated: Exit Code: 2',
  ]);
});

test("after a scaling, a failed allocation counts while its instance is wanted and waits to be rescheduled", () => {
  const evaluations = [evaluation({ ID: "later", Status: "pending" })];
  const named = (Name: string) =>
    texts({ evaluations, allocations: [failed({ Name, JobVersion: 0, FollowupEvalID: "later" })] });
  expect([named("j.g[0]").length, named("j.g[1]").length]).toEqual([1, 0]);
});

test("a system job is unplaceable once its evaluation completes without a candidate node", () => {
  const after = (Status: string, Place: number) => {
    const annotations = PlanAnnotations.create({ DesiredTGUpdates: { g: DesiredUpdates.create({ Place }) } });
    const evaluations = [evaluation({ Status, ModifyIndex: 11, PlanAnnotations: annotations })];
    return texts({ job: { ...JOB, Type: "system" }, evaluations });
  };
  expect(after("complete", 0)).toEqual([expect.stringMatching(/^cannot place the job: no ready node/)]);
  // The allocations may have been read before the evaluation placed one.
  expect([...after("pending", 0), ...after("complete", 1)]).toEqual([]);
});

test("a system job's failure on one node is not hidden by another node", () => {
  const on = (NodeID: string, CreateIndex: number) => ({ JobType: "system", NodeID, CreateIndex });
  expect(texts({ allocations: [failed(on("a", 11)), running(on("b", 12))] })).toHaveLength(1);
});

test("the latest failure among a task's allocations is reported", () => {
  const last = failed({ Name: "j.g[1]", ModifyIndex: 20 });
  const reasons = whyNotRunning({ job: JOB, allocations: [last, failed({ ModifyIndex: 12 })], evaluations: [] });
  expect(reasons).toMatchObject([{ kind: "failed", allocation: last }]);
});

test("a placement failure counts while this version's evaluation is blocked", () => {
  const FailedTGAllocs = { g: AllocMetric.create({ CoalescedFailures: 1, DimensionExhausted: { memory: 1 } }) };
  const withEvaluation = (Status: string, ModifyIndex: number) =>
    texts({ evaluations: [evaluation({ Status, ModifyIndex, FailedTGAllocs })] });
  expect(withEvaluation("blocked", 11)).toEqual([
    'cannot place 2 allocations of task group "g": resources exhausted (memory)',
  ]);
  expect([...withEvaluation("blocked", 9), ...withEvaluation("complete", 11)]).toEqual([]);
});
