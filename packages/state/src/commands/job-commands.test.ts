import { mockBatchJob, mockJob, mockNode } from "@steppe/model/internal";
import {
  AllocationUpdate,
  CollectGarbage,
  DeregisterJob,
  DispatchJob,
  type Job,
  JobSubmission,
  RegisterJob,
  ScaleJob,
  TagJobVersion,
  TaskGroupSummary,
} from "@steppe/proto";
import { describe, expect, test } from "vitest";
import { decodeSnapshot } from "../decode-snapshot.ts";
import { encodeSnapshot } from "../encode-snapshot.ts";
import type { State } from "../state.ts";
import type { JobState } from "../tables/jobs.ts";
import { Ledger, planFor } from "../testing/ledger.ts";
import { rollbackVersion } from "./deployment-lifecycle.ts";

const register = (job: Job, fields: Partial<RegisterJob> = {}) =>
  ({ $case: "RegisterJob", value: { ...RegisterJob.create(), Job: job, ...fields } }) as const;
const dispatch = (fields: Partial<DispatchJob>) =>
  ({
    $case: "DispatchJob",
    value: { ...DispatchJob.create(), Namespace: "default", JobID: "import", Meta: { file: "a" }, ...fields },
  }) as const;
const scale = (fields: Partial<ScaleJob>) =>
  ({
    $case: "ScaleJob",
    value: { ...ScaleJob.create(), Namespace: "default", JobID: "web", Group: "web", ...fields },
  }) as const;
const tag = (fields: Partial<TagJobVersion>) =>
  ({
    $case: "TagJobVersion",
    value: { ...TagJobVersion.create(), Namespace: "default", JobID: "web", ...fields },
  }) as const;

const WEB = { Namespace: "default", JobID: "web" };

function restored(ledger: Ledger) {
  return decodeSnapshot(Buffer.concat([...encodeSnapshot(ledger.state)]));
}

describe("dispatch job", () => {
  function world(fields: Partial<Job> = {}, logVersion?: number) {
    const ledger = new Ledger(logVersion);
    const config = { Payload: "optional", MetaRequired: ["file"], MetaOptional: ["mode"] };
    ledger.run(
      register({ ...mockBatchJob(), ID: "import", ParameterizedJob: config, Meta: { mode: "fast" }, ...fields }),
    );
    return ledger;
  }

  test.each([
    [10, false],
    [11, true],
  ])("at log version %i, stopping a child makes an evaluation: %s", (Version, evaluates) => {
    const ledger = world({}, Version);
    const value = DeregisterJob.create({ Namespace: "default", JobID: ledger.run(dispatch({})).JobID });
    expect(ledger.run({ $case: "DeregisterJob", value }).EvalID !== "").toBe(evaluates);
  });

  test("dispatching creates a child job and its evaluation in one step", () => {
    const ledger = world();
    const outcome = ledger.run(dispatch({ Payload: new Uint8Array([1, 2]), Priority: 70, IdPrefixTemplate: "x" }));
    expect(outcome.JobID).toMatch(/^import\/dispatch-x-1700000000-[0-9a-f]{8}$/);
    expect(ledger.state.jobs.get("default", outcome.JobID)?.job).toMatchObject({
      ParentID: "import",
      Name: outcome.JobID,
      Dispatched: true,
      Status: "pending",
      Version: 0,
      Priority: 70,
      Meta: { file: "a", mode: "fast" },
      Payload: new Uint8Array([1, 2]),
      CreateIndex: outcome.Index,
    });
    expect(ledger.state.evaluations.get(outcome.EvalID)).toMatchObject({ JobID: outcome.JobID, Status: "pending" });
    expect(ledger.state.jobs.get("default", "import")?.summary.Children).toMatchObject({ Pending: 1 });
  });

  test("a repeated idempotency token returns the existing child, and creates none", () => {
    const ledger = world();
    const first = ledger.run(dispatch({ IdempotencyToken: "t" }));
    const again = ledger.run(dispatch({ IdempotencyToken: "t", Meta: { file: "b" } }));
    expect(again).toMatchObject({ JobID: first.JobID, JobCreateIndex: first.Index, EvalID: "" });
    expect(ledger.run(dispatch({ IdempotencyToken: "u" })).JobID).not.toBe(first.JobID);
    expect(ledger.state.jobs.byKey.size).toBe(3);
  });

  test.each<[Partial<DispatchJob>, Partial<Job>, string]>([
    [{ JobID: "nobody" }, {}, "parameterized job not found"],
    [{}, { ParameterizedJob: undefined }, 'Specified job "import" is not a parameterized job'],
    [{ Meta: {} }, {}, "Dispatch did not provide required meta keys: [file]"],
    [{ Meta: { file: "a", y: "", x: "" } }, {}, "Dispatch request included unpermitted metadata keys: [x y]"],
    [{ Payload: new Uint8Array(16_385) }, {}, "Payload exceeds maximum size; 16385 > 16384"],
  ])("rejects %o for a job with %o", (fields, job, message) => {
    const ledger = world(job);
    expect(ledger.run(dispatch(fields)).Refusal).toEqual({ Code: "refused", Message: message });
    expect(ledger.state.jobs.byKey.size).toBe(1);
  });

  test.each([
    ["required", 0, "Payload is not provided but required by parameterized job"],
    ["forbidden", 1, "Payload provided but forbidden by parameterized job"],
  ])("when the payload is %s, %d bytes are rejected", (Payload, bytes, message) => {
    const ledger = world({ ParameterizedJob: { Payload, MetaRequired: [], MetaOptional: ["file"] } });
    expect(ledger.run(dispatch({ Payload: new Uint8Array(bytes) })).Refusal?.Message).toBe(message);
  });

  test("a stopped job cannot be dispatched", () => {
    const ledger = world();
    const value = { Namespace: "default", JobID: "import", Purge: false, EvalPriority: 0, NoShutdownDelay: false };
    ledger.run({ $case: "DeregisterJob", value });
    expect(ledger.run(dispatch({})).Refusal?.Message).toBe('Specified job "import" is stopped');
  });
});

describe("scale job", () => {
  function world() {
    const ledger = new Ledger();
    const job = mockJob({ ID: "web" });
    for (const group of job.TaskGroups) group.Count = 2;
    ledger.run(register(job));
    return ledger;
  }

  const events = (ledger: Ledger) => ledger.state.jobs.get("default", "web")?.scalingEvents.get("web") ?? [];

  test("a new count creates a version, an evaluation and an event", () => {
    const ledger = world();
    const outcome = ledger.run(scale({ Count: 5, Message: "busy", Meta: { load: 0.9 } }));
    const job = ledger.state.jobs.get("default", "web");
    expect(job?.job).toMatchObject({ Version: 1, JobModifyIndex: outcome.Index });
    expect(job?.job.TaskGroups[0]?.Count).toBe(5);
    expect(ledger.state.evaluations.get(outcome.EvalID)?.TriggeredBy).toBe("job-scaling");
    expect(events(ledger)).toEqual([
      {
        Time: ledger.now,
        PreviousCount: 2,
        Count: 5,
        Message: "busy",
        Error: false,
        Meta: { load: 0.9 },
        EvalID: outcome.EvalID,
        CreateIndex: outcome.Index,
      },
    ]);
  });

  test("an event without a count is stored, and changes nothing else", () => {
    const ledger = world();
    const before = ledger.state.jobs.get("default", "web")?.job;
    expect(ledger.run(scale({ Error: true, Message: "no metrics" })).EvalID).toBe("");
    expect(ledger.state.jobs.get("default", "web")?.job).toBe(before);
    expect(events(ledger)[0]).toMatchObject({
      Error: true,
      Message: "no metrics",
      Count: undefined,
      EvalID: undefined,
    });
  });

  test("the newest ten events are kept, newest first, and survive a snapshot", () => {
    const ledger = world();
    for (let n = 0; n < 15; n++) ledger.run(scale({ Message: String(n) }));
    expect(events(ledger).map(({ Message }) => Message)).toEqual([
      "14",
      "13",
      "12",
      "11",
      "10",
      "9",
      "8",
      "7",
      "6",
      "5",
    ]);
    const job = restored(ledger).jobs.get("default", "web");
    expect(job?.scalingEvents.get("web")).toEqual(events(ledger));
    expect(job?.scalingIndex).toBe(ledger.state.index);
    expect(ledger.replay().digest.value).toBe(ledger.state.digest.value);
  });

  test.each<[Partial<ScaleJob>, string, string]>([
    [{ JobID: "nobody" }, "not-found", 'job "nobody" not found'],
    [{ Group: "nobody" }, "invalid", 'task group "nobody" specified for scaling does not exist in job'],
    [{ Count: 0 }, "invalid", "group count was less than scaling policy minimum: 0 < 1"],
    [{ Count: 9 }, "invalid", "group count was greater than scaling policy maximum: 9 > 5"],
  ])("%o is rejected and leaves no event", (fields, code, message) => {
    const ledger = world();
    const job = mockJob({ ID: "web" });
    for (const group of job.TaskGroups) {
      group.Scaling = {
        ID: "",
        Namespace: "",
        Type: "horizontal",
        Target: {},
        Policy: undefined,
        Enabled: true,
        Min: 1,
        Max: 5,
        CreateIndex: 0,
        ModifyIndex: 0,
      };
    }
    ledger.run(register(job));
    expect(ledger.run(scale(fields)).Refusal).toEqual({ Code: code, Message: message });
    expect(events(ledger)).toEqual([]);
  });
});

describe("job versions", () => {
  function world(versions: number, logVersion?: number) {
    const ledger = new Ledger(logVersion);
    for (let n = 0; n < versions; n++) {
      const Submission = { ...JobSubmission.create(), Source: `v${n}`, Format: "hcl2" };
      ledger.run(register(mockJob({ ID: "web", Meta: { n: String(n) } }), { Submission }));
    }
    return ledger;
  }

  const versionsOf = (ledger: Ledger) => ledger.state.jobs.get("default", "web")?.versions.map((it) => it.Version);

  test("a tagged version is kept beside the six newest, even across a snapshot, until it is untagged", () => {
    const ledger = world(3);
    const outcome = ledger.run(tag({ Name: "golden", Version: 1, Description: "good" }));
    expect(outcome.VersionTag).toEqual({ Name: "golden", Description: "good", TaggedTime: ledger.now });
    for (let n = 3; n < 10; n++) ledger.run(register(mockJob({ ID: "web", Meta: { n: String(n) } })));
    expect(versionsOf(ledger)).toEqual([1, 4, 5, 6, 7, 8, 9]);
    const job = restored(ledger).jobs.get("default", "web");
    expect(job?.versions.map((it) => it.Version)).toEqual([1, 4, 5, 6, 7, 8, 9]);
    expect(job?.submissions.map(({ Source }) => Source)).toEqual(["v1"]);
    expect(ledger.run(tag({ Name: "golden", Remove: true })).Refusal).toBeUndefined();
    expect(versionsOf(ledger)).toEqual([4, 5, 6, 7, 8, 9]);
    expect(ledger.replay().digest.value).toBe(ledger.state.digest.value);
  });

  test.each([
    [15, [3, 4, 5, 6, 7, 8]],
    [16, [0, 4, 5, 6, 7, 8]],
  ])("log version %i: a stable version and eight later ones leave %j", (Version, kept) => {
    const ledger = world(1, Version);
    ledger.run({ $case: "SetJobStability", value: { ...WEB, JobVersion: 0, Stable: true } });
    for (let n = 1; n < 8; n++) ledger.run(register(mockJob({ ID: "web", Meta: { n: String(n) } })));
    ledger.run({ $case: "DeregisterJob", value: DeregisterJob.create(WEB) });
    expect(versionsOf(ledger)).toEqual(kept);
    const state = restored(ledger);
    const job = state.jobs.get("default", "web") as JobState;
    const isKept = kept.includes(0);
    expect(rollbackVersion(state, job)?.Version).toBe(isKept ? 0 : undefined);
    expect(job.sourceOf(0)?.Source).toBe(isKept ? "v0" : undefined);
  });

  test("the six kept versions include the newest stable version and a later proved version", () => {
    const ledger = world(2);
    ledger.run({ $case: "SetJobStability", value: { ...WEB, JobVersion: 0, Stable: true } });
    ledger.state.jobs.get("default", "web")?.amend({ Proved: true });
    for (let n = 2; n < 9; n++) ledger.run(register(mockJob({ ID: "web", Meta: { n: String(n) } })));
    expect(versionsOf(ledger)).toEqual([0, 1, 5, 6, 7, 8]);
  });

  test.each<[Partial<TagJobVersion>, string, string]>([
    [{ Name: "x", Version: 9 }, "not-found", 'job "web" version 9 not found'],
    [{ Name: "x", JobID: "nobody" }, "not-found", 'job "nobody" version 0 not found'],
    [{ Name: "first", Version: 1 }, "refused", 'tag "first" already exists on a different version of job "web"'],
    [{ Name: "other", Remove: true }, "not-found", 'tag "other" not found on job "web"'],
  ])("tag %o is rejected", (fields, code, message) => {
    const ledger = world(2);
    ledger.run(tag({ Name: "first", Version: 0 }));
    expect(ledger.run(tag(fields)).Refusal).toEqual({ Code: code, Message: message });
  });

  test("each kept version has one source, which registering the same version replaces", () => {
    const ledger = world(8);
    const again = { ...JobSubmission.create(), Source: "again", Format: "json" };
    ledger.run(register(mockJob({ ID: "web", Meta: { n: "7" } }), { Submission: again }));
    const sources = ledger.state.jobs.get("default", "web")?.submissions;
    expect(sources?.map(({ Version, Source }) => [Version, Source])).toEqual([
      ...[2, 3, 4, 5, 6].map((n) => [n, `v${n}`]),
      [7, "again"],
    ]);
    expect(sources?.[5]).toMatchObject({ Namespace: "default", JobID: "web" });
  });
});

describe("a group that is renamed in every version", () => {
  /** `g0` has one allocation, which has completed. Each group has a scaling event. */
  function world(Version: number) {
    const ledger = new Ledger(0);
    ledger.run({ $case: "RaiseLogVersion", value: { Version } });
    const Node = mockNode();
    ledger.run({ $case: "RegisterNode", value: { Node } });
    for (let n = 0; n < 9; n++) {
      const job = mockJob({ ID: "web" });
      for (const group of job.TaskGroups) group.Name = `g${n}`;
      const { EvalID } = ledger.run(register(job));
      if (n === 0) ledger.run({ $case: "ApplyPlan", value: planFor(ledger, EvalID, "web", "g0", [[0, Node.ID]]) });
      ledger.run(scale({ Group: `g${n}`, Message: "noted" }));
    }
    const AllocIDs = [...ledger.state.allocations.byId.keys()];
    const Updates = AllocIDs.map((ID) => AllocationUpdate.create({ ID, ClientStatus: "complete" }));
    ledger.run({ $case: "UpdateAllocations", value: { Updates } });
    return { ledger, collect: { $case: "CollectGarbage", value: CollectGarbage.create({ AllocIDs }) } as const };
  }

  const jobIn = ({ jobs }: State) => jobs.get("default", "web") as JobState;
  function groupsIn(state: State) {
    const { summary, scalingEvents, names } = jobIn(state);
    return [Object.keys(summary.Summary), [...scalingEvents.keys()], [...names.keys()]].map((it) => it.join(" "));
  }
  const TRACKED = "g3 g4 g5 g6 g7 g8";

  test("is remembered while a version or an allocation has it", () => {
    const { ledger, collect } = world(16);
    expect(groupsIn(ledger.state)).toEqual([`g0 ${TRACKED}`, `g0 ${TRACKED}`, "g0"]);
    expect(jobIn(ledger.state).summary.Summary.g0).toMatchObject({ Complete: 1 });
    const replica = restored(ledger);
    const { Index } = ledger.run(collect);
    expect(groupsIn(ledger.state)).toEqual([TRACKED, TRACKED, ""]);
    expect(jobIn(ledger.state).summary.ModifyIndex).toBe(Index);
    expect(jobIn(ledger.replay(replica)).summary).toEqual(jobIn(ledger.state).summary);
  });

  test("stays in a reconciled summary only if it is current or has allocations", () => {
    const { ledger } = world(16);
    ledger.run({ $case: "ReconcileSummaries", value: {} });
    expect(jobIn(ledger.state).summary.Summary).toEqual({
      g0: TaskGroupSummary.create({ Complete: 1 }),
      g8: TaskGroupSummary.create(),
    });
  });

  test("is never forgotten at log version 15", () => {
    const { ledger, collect } = world(15);
    ledger.run(collect);
    ledger.run({ $case: "ReconcileSummaries", value: {} });
    expect(groupsIn(ledger.state)).toEqual([`g0 g1 g2 ${TRACKED}`, `g0 g1 g2 ${TRACKED}`, "g0"]);
  });
});
