// Each allowance excuses the difference that it lists, and no other result of Steppe.
import { describe, expect, test } from "vitest";
import { remainder, resultOf } from "./compare.ts";
import { type Action, type Call, drawSequence } from "./draw.ts";
import type { Facts, GroupView, JobView, VersionView, View } from "./view.ts";

const START = { name: "start" } as const;
const EDIT = { name: "edit", field: "Meta", n: 0 } as const;

function version(Version: number, web: Partial<GroupView> = {}, more: Partial<VersionView> = {}): VersionView {
  const group = { count: 1, task: "runs", rolls: true, canaries: 0, isManual: false, reschedules: true, ...web };
  return { Version, Stop: false, Stable: false, tag: undefined, fitsNodes: true, groups: { web: group }, ...more };
}

function deployment(JobVersion: number, Status: string, web: object = {}): object {
  return { JobVersion, Status, groups: { web: { DesiredTotal: 1, DesiredCanaries: 0, PlacedAllocs: 1, ...web } } };
}

function summary(counts: object = {}, name = "web"): JobView["summary"] {
  return { [name]: { Queued: 0, Starting: 0, Running: 0, Lost: 0, Unknown: 0, Complete: 0, Failed: 0, ...counts } };
}

/** The fields of a job that runs `web[0]` of these versions. */
function running(...versions: number[]): Partial<JobView> {
  const allocations = versions.map((it) => `web[0] of version ${it}`);
  return { Status: "running", allocations, summary: summary({ Running: versions.length }) };
}

function job(
  Type: string,
  versions: JobView["versions"],
  more: Partial<JobView> = {},
  facts: Partial<Facts> = {},
): JobView {
  const flags = { hasFailure: false, waitsForOldEvaluation: false, hasInherited: false, hasLostRecords: false };
  return {
    Type,
    Status: "dead",
    versions,
    summary: summary(),
    children: { Pending: 0, Running: 0, Dead: 0 },
    deployments: [],
    allocations: [],
    facts: { ID: "app", childrenEver: 0, allocatedGroups: [], ...flags, ...facts },
    ...more,
  };
}

/** The two systems agree on `before`. */
function judge(action: Action, before: View, steppe: View, nomad: View, answers = ["200", "200"]) {
  const calls = [START, action].map((it): Call => ({ ...it, forwarded: false }));
  const steps = (view: View, answer = "") => [
    { answer: "200", view: before },
    { answer, view },
  ];
  return resultOf(calls, steps(steppe, answers[0]), steps(nomad, answers[1]));
}

interface Case {
  readonly action: Action;
  readonly before: JobView;
  /** These two are changes of `before`. */
  readonly nomad: Partial<JobView>;
  /** These two are changes of `before`. */
  readonly steppe: Partial<JobView>;
  /** Changes of Steppe's right result, by the claim that each breaks. */
  readonly wrong: Readonly<Record<string, Partial<JobView>>>;
}

const FAILING = version(0, { task: "fails" });
const FAILED = deployment(0, "failed");
const STOPPED = version(1, {}, { Stop: true });
const stable = (Version: number, web?: Partial<GroupView>) => version(Version, web, { Stable: true });
const MANUAL = version(1, { canaries: 2, isManual: true });

const PARTINGS: Readonly<Record<string, Case>> = {
  "a new version of a sysbatch job that has ended": {
    action: EDIT,
    before: job("sysbatch", [FAILING]),
    nomad: { versions: [{ ...FAILING, Version: 1 }, FAILING] },
    steppe: { versions: [{ ...FAILING, Version: 1 }, FAILING], summary: summary({ Failed: 2 }) },
    wrong: {
      "it runs again on every node": { summary: summary({ Failed: 1 }) },
      "it is the job that Nomad has": { versions: [version(1, { task: "fails", canaries: 1 }), FAILING] },
      "its summary counts what runs": { summary: summary({ Failed: 2, Running: 1 }) },
      "nothing is queued that fits a node": { summary: summary({ Failed: 2, Queued: 1 }) },
      "its status follows from what runs": { Status: "running" },
    },
  },
  "the deployments of a system job": {
    action: EDIT,
    before: job("system", [FAILING], { Status: "running", deployments: [FAILED] }),
    nomad: { versions: [version(1), FAILING], ...running(1, 1) },
    steppe: { versions: [stable(1), FAILING], ...running(1, 1), deployments: [FAILED, deployment(1, "successful")] },
    wrong: {
      "each new version has its own deployment": { deployments: [FAILED] },
      "an ended deployment stays as it was": { deployments: [deployment(0, "cancelled"), deployment(1, "successful")] },
      "a deployment gets as far as its tasks allow": { deployments: [FAILED, deployment(1, "running")] },
      "a new version that nothing holds back runs in full": running(1),
      "only a rollback adds a second version": { versions: [stable(2), stable(1), FAILING] },
      "only the newest version is being deployed": { deployments: [FAILED, deployment(0, "running")] },
    },
  },
  "garbage collection": {
    action: { name: "evaluate", force: false },
    before: job("batch", [version(0, { task: "completes" })], {}, { hasLostRecords: true }),
    nomad: { summary: summary({ Complete: 1 }) },
    steppe: {},
    wrong: { "only a new version begins new work": { summary: summary({ Complete: 2 }) } },
  },
  "a stop and a start of a service whose allocations have failed": {
    action: START,
    before: job("service", [STOPPED], {}, { hasFailure: true }),
    nomad: { versions: [version(2), STOPPED] },
    steppe: { versions: [stable(2), STOPPED], ...running(2), deployments: [deployment(2, "successful")] },
    wrong: { "a start places every instance": running() },
  },
  "failed allocations in an update of a service": {
    action: EDIT,
    before: job("service", [FAILING], {}, { hasFailure: true }),
    nomad: {
      versions: [MANUAL, FAILING],
      ...running(1),
      deployments: [deployment(1, "running", { DesiredCanaries: 2 })],
    },
    steppe: { versions: [MANUAL, FAILING], ...running(1), deployments: [deployment(1, "running")] },
    wrong: {
      "failed instances are replaced at once, up to the count": {
        deployments: [deployment(1, "running", { DesiredTotal: 3 })],
      },
    },
  },
  "more canaries than the group's count": {
    action: EDIT,
    before: job("service", [version(0)], running(0)),
    nomad: {
      versions: [MANUAL, version(0)],
      ...running(0, 1),
      deployments: [deployment(1, "running", { DesiredCanaries: 2 })],
    },
    steppe: {
      versions: [MANUAL, version(0)],
      ...running(0, 1, 1),
      deployments: [deployment(1, "running", { DesiredCanaries: 2, PlacedAllocs: 2 })],
    },
    wrong: {
      "all canaries are placed or queued at once": {
        ...running(0),
        deployments: [deployment(1, "running", { DesiredCanaries: 2, PlacedAllocs: 0 })],
      },
    },
  },
  "nodes that a new version of a system job excludes": {
    action: EDIT,
    before: job("system", [version(0)], running(0, 0)),
    nomad: { versions: [version(1, {}, { fitsNodes: false }), version(0)], ...running(0) },
    steppe: { versions: [version(1, {}, { fitsNodes: false }), version(0)], ...running() },
    wrong: { "their allocations stop at once": running(0, 0) },
  },
};

describe.each(Object.entries(PARTINGS))("%s", (subject, { action, before, nomad, steppe, wrong }) => {
  const judged = (change: Partial<JobView>, answers?: string[]) =>
    judge(
      action,
      { app: before },
      { app: { ...before, ...steppe, ...change } },
      { app: { ...before, ...nomad } },
      answers,
    );

  test("excuses the listed result, but no other answer", () => {
    expect(judged({})).toEqual({ kind: "listed", agreed: 1, subject });
    expect(judged({}, ["500 broken", "200"]).kind).toBe("different");
  });

  test.each(Object.entries(wrong))("requires that %s", (claim, change) => {
    expect(judged(change)).toMatchObject({ kind: "different", broken: expect.arrayContaining([claim]) });
  });
});

test.each([
  ["is stopped", STOPPED, "listed"],
  ["is not stopped", version(1), "different"],
  ["has a tag", { ...STOPPED, tag: "golden" }, "different"],
])("only Steppe collects a service with an old evaluation that %s", (_, newest, kind) => {
  const before = { app: job("service", [newest], {}, { waitsForOldEvaluation: true }) };
  expect(judge({ name: "collect" }, before, {}, before).kind).toBe(kind);
});

const BOTH_GROUPS = { summary: { ...summary(), ...summary({}, "api") } };
const DEPLOYING = { deployments: [deployment(0, "running")] };
const children = (Dead: number) => ({ children: { Pending: 0, Running: 0, Dead } });

test.each<[string, Type: string, Partial<Facts>, nomad: Partial<JobView>, steppe: Partial<JobView>]>([
  ["the evaluations of a stopped job", "service", { waitsForOldEvaluation: true }, { Status: "pending" }, {}],
  ["a deployment without allocations", "service", {}, DEPLOYING, { ...DEPLOYING, Status: "running" }],
  ["`Queued` of a system job", "system", {}, { summary: summary({ Queued: 1 }) }, {}],
  ["a removed group", "service", {}, BOTH_GROUPS, {}],
  ["inherited children", "batch", { hasInherited: true, childrenEver: 2 }, children(-1), children(2)],
])("the mask for %s accepts Steppe's listed value, and not Nomad's", (_, Type, facts, nomad, steppe) => {
  const view = (fields: Partial<JobView>) => ({ app: job(Type, [version(0)], fields, facts) });
  const kinds = [steppe, nomad].map((it) => judge(EDIT, {}, view(it), view(nomad)).kind);
  expect(kinds).toEqual(["same", "different"]);
});

test("a removed group stays in the summary while it has an allocation", () => {
  const view = (fields: Partial<JobView>) => ({
    app: job("service", [version(0)], fields, { allocatedGroups: ["api"] }),
  });
  expect([BOTH_GROUPS, {}].map((it) => judge(EDIT, {}, view(it), view(BOTH_GROUPS)).kind)).toEqual([
    "same",
    "different",
  ]);
});

test("an unknown tag must be a 404", () => {
  const kindOf = (status: number) =>
    judge(EDIT, {}, {}, {}, [`${status} tag "a" not found`, '500 tag "a" not found']).kind;
  expect([404, 500].map(kindOf)).toEqual(["same", "different"]);
});

test("the calls after a listed difference are played again, from a registration that did not differ", () => {
  const [first, second] = [0, 1].map((seed) => drawSequence(seed)[0]) as [Call, Call];
  const [start, edit] = [START, EDIT].map((it): Call => ({ ...it, forwarded: false })) as [Call, Call];
  const after = (agreed: number) => remainder([first, second, start, edit], { kind: "listed", agreed, subject: "" });
  expect([0, 1, 2, 3].map(after)).toEqual([[second, start, edit], [first, start, edit], [second, edit], []]);
});
