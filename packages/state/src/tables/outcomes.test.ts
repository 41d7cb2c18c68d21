import { AclObjects, Outcome } from "@steppe/proto";
import { describe, expect, it } from "vitest";
import { Ledger } from "../testing/ledger.ts";
import { OutcomeTable, REMEMBER_BYTES_MAX, REMEMBER_MAX, REMEMBER_NS } from "./outcomes.ts";

const WHOLE: Outcome = {
  Index: 7,
  Refusal: { Code: "not-found", Message: "job not found" },
  EvalID: "evaluation",
  EvalCreateIndex: 6,
  JobModifyIndex: 5,
  Warnings: ["a warning"],
  JobID: "child",
  RejectedNodes: ["node"],
  Placed: 4,
  Term: 3,
  EvalIDs: ["other"],
  DeploymentModifyIndex: 2,
  RevertedJobVersion: 1,
  Updated: true,
  JobCreateIndex: 8,
  VersionTag: { Name: "tag", Description: "", TaggedTime: 1 },
  Fingerprint: "asked",
  Removed: 9,
  Conflict: true,
  Rollout: 10,
  QueuedWriteID: "queued",
  AclWritten: AclObjects.create(),
};

function idsOf(table: OutcomeTable): string[] {
  return [...table.entries()].map(([id]) => id);
}

describe("OutcomeTable", () => {
  it.each(Object.keys(WHOLE) as (keyof Outcome)[])("an outcome's %s is returned unchanged", (field) => {
    const outcome = { ...Outcome.create(), [field]: WHOLE[field] };
    const table = new OutcomeTable();
    table.remember("a", { ...outcome }, 5);
    expect(table.get("a")).toEqual(outcome);
    expect([...table.entries()].map(([id, { time, outcome }]) => ({ id, time, outcome }))).toEqual([
      { id: "a", time: 5, outcome },
    ]);
  });

  it("outcomes expire after ten minutes, and no earlier", () => {
    const table = new OutcomeTable();
    for (let n = 0; n < 5_000; n++) table.remember(`${n}`, Outcome.create({ Index: n }), n);
    table.remember("last", Outcome.create(), REMEMBER_NS + 4_000);
    expect(idsOf(table)).toEqual([...Array.from({ length: 999 }, (_, n) => `${n + 4_001}`), "last"]);
    expect(table.get("4000")).toBeUndefined();
    expect(table.get("4001")?.Index).toBe(4_001);
  });

  it("restored outcomes expire by their original times", () => {
    const table = new OutcomeTable();
    for (let n = 0; n < 10; n++) table.restore(`${n}`, { outcome: Outcome.create(), time: n });
    table.remember("last", Outcome.create(), REMEMBER_NS + 7);
    expect(idsOf(table)).toEqual(["8", "9", "last"]);
  });

  it("the byte limit evicts the oldest outcomes, identically in a restored table", () => {
    const refusal = (n: number) => Outcome.create({ Refusal: { Code: "not-found", Message: "é".repeat(100 * n) } });
    const [table, restored] = [new OutcomeTable(), new OutcomeTable()];
    for (let n = 0; n < 10; n++) table.remember(`${n}`, refusal(n), 1, 5_000);
    for (const [id, { time, outcome }] of table.entries()) {
      restored.restore(id, { time, outcome: Outcome.decode(Outcome.encode(outcome).finish()) });
    }
    for (const it of [table, restored]) it.remember("10", refusal(10), 1, 5_000);
    expect([idsOf(table), idsOf(restored)]).toEqual([
      ["9", "10"],
      ["9", "10"],
    ]);
  });

  it.each([
    [12, true],
    [13, false],
  ])("at log version %i, an outcome beyond the byte limit is kept: %s", (Version, isRemembered) => {
    const ledger = new Ledger(0);
    ledger.run({ $case: "RaiseLogVersion", value: { Version } }, "first");
    ledger.state.outcomes.restore("x".repeat(REMEMBER_BYTES_MAX), { time: ledger.now, outcome: Outcome.create() });
    ledger.run({ $case: "Barrier", value: { Keys: undefined } });
    expect(ledger.state.outcomeOf("first") !== undefined).toBe(isRemembered);
  });

  // Finding a Map's oldest entry skips over all deleted entries, which took minutes for this many outcomes.
  it("the count limit evicts the oldest outcomes, without slowing down", () => {
    const table = new OutcomeTable();
    const outcome = Outcome.create();
    const count = REMEMBER_MAX + 120_000;
    for (let n = 0; n < count; n++) table.remember(`${n}`, outcome, 1);
    expect(table.size).toBe(REMEMBER_MAX);
    expect(table.get(`${count - REMEMBER_MAX - 1}`)).toBeUndefined();
    expect(idsOf(table)[0]).toBe(`${count - REMEMBER_MAX}`);
  });
});
