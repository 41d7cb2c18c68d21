import { Evaluation } from "@steppe/proto";
import { describe, expect, test } from "vitest";
import { BlockedEvaluations } from "./blocked.ts";

function blocked(id: string, fields: Partial<Evaluation> = {}): Evaluation {
  const base = { ID: id, Namespace: "default", JobID: `job-${id}`, Type: "service", Status: "blocked" };
  return Evaluation.create({ ...base, CreateIndex: 10, SnapshotIndex: 10, ...fields });
}

const ids = (evaluations: readonly Evaluation[]) => evaluations.map(({ ID }) => ID);

describe("blocked evaluations", () => {
  test.each([
    ["an eligible class unblocks the evaluation", { ClassEligibility: { small: true } }, true],
    ["an ineligible class leaves the evaluation blocked", { ClassEligibility: { small: false } }, false],
    ["an unknown class unblocks the evaluation", { ClassEligibility: { large: false } }, true],
    [
      "any class unblocks an evaluation whose constraints escape classes",
      { ClassEligibility: { small: false }, EscapedComputedClass: true },
      true,
    ],
    ["any class unblocks a system job", { ClassEligibility: { small: false }, Type: "system" }, true],
  ])("capacity freed in %s", (_, fields, woken) => {
    const tracker = new BlockedEvaluations();
    tracker.block(blocked("a", fields));
    expect(ids(tracker.freed(["small"], 20))).toEqual(woken ? ["a"] : []);
    expect(tracker.size).toBe(woken ? 0 : 1);
  });

  test("capacity freed between an evaluation's snapshot and its blocking is detected", () => {
    const tracker = new BlockedEvaluations();
    tracker.freed(["small"], 15);
    expect(tracker.block(blocked("a", { SnapshotIndex: 14 }))).toBe("missed");
    expect(tracker.block(blocked("b", { SnapshotIndex: 15 }))).toBe("blocked");
    expect(tracker.block(blocked("c", { SnapshotIndex: 14, ClassEligibility: { small: false } }))).toBe("blocked");
  });

  test("forgotten node classes count as having gained capacity, up to their last index", () => {
    const tracker = new BlockedEvaluations();
    const classes = Array.from({ length: 20_000 }, (_, n) => `class-${n}`);
    const ClassEligibility = Object.fromEntries([...classes, "last"].map((name) => [name, false]));
    tracker.freed(classes, 15);
    tracker.freed(["last"], 20);
    expect(tracker.block(blocked("a", { SnapshotIndex: 14, ClassEligibility }))).toBe("missed");
    expect(tracker.block(blocked("b", { SnapshotIndex: 15, ClassEligibility }))).toBe("blocked");
  });

  test("an evaluation scheduled before tracking began is assumed to have missed capacity", () => {
    const tracker = new BlockedEvaluations(30);
    expect(tracker.block(blocked("a", { SnapshotIndex: 29, ClassEligibility: { small: false } }))).toBe("missed");
    expect(tracker.block(blocked("b", { SnapshotIndex: 30 }))).toBe("blocked");
  });

  test("a job's newer blocked evaluation replaces the older one", () => {
    const tracker = new BlockedEvaluations();
    const older = blocked("older", { JobID: "web" });
    tracker.block(older);
    tracker.block(blocked("newer", { JobID: "web", CreateIndex: 12 }));
    tracker.remove(older);
    expect(ids(tracker.freed(["any"], 20))).toEqual(["newer"]);
  });

  test("an evaluation that is blocked twice is tracked once", () => {
    const tracker = new BlockedEvaluations();
    tracker.block(blocked("a"));
    expect(tracker.block(blocked("a", { SnapshotIndex: 19 }))).toBe("blocked");
    expect(tracker.size).toBe(1);
  });

  test("only evaluations blocked by plan conflicts are retried on a timer", () => {
    const tracker = new BlockedEvaluations();
    tracker.block(blocked("a"));
    tracker.block(blocked("b", { TriggeredBy: "max-plan-attempts" }));
    expect(ids(tracker.conflicted())).toEqual(["b"]);
  });
});
