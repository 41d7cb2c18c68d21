import { NodeAllocations } from "@steppe/proto";
import { expect, test } from "vitest";
import { assignedTo, jobOf } from "../testing/fixtures.ts";
import { decideChanges, type LocalAllocation } from "./assignments.ts";

const job = jobOf([{}]);
const local = (fields: Partial<LocalAllocation> = {}) => {
  const id = assignedTo(job).ID;
  return new Map([[id, { id, index: 10, terminal: false, clientStatus: "running", ...fields }]]);
};
const message = (fields: Partial<NodeAllocations>) => NodeAllocations.create(fields);
const ids = (list: readonly { ID: string }[]) => list.map((assigned) => assigned.ID);
const one = assignedTo(job).ID;

test("a new allocation is started, ignored if it has ended, or reported as ended if it was stopped", () => {
  const allocations = [
    assignedTo(job, 0),
    assignedTo(job, 1, { ClientStatus: "complete" }),
    assignedTo(job, 2, { DesiredStatus: "stop" }),
  ];
  const { start, unseen } = decideChanges(message({ Allocations: allocations }), new Map());
  expect([ids(start), ids(unseen)]).toEqual([[one], [assignedTo(job, 2).ID]]);
});

test("a known allocation is updated or stopped by a newer assignment, but not by an older one", () => {
  const newer = assignedTo(job, 0, { AllocModifyIndex: 11 });
  const stopped = assignedTo(job, 0, { AllocModifyIndex: 11, DesiredStatus: "stop" });
  expect(ids(decideChanges(message({ Allocations: [newer] }), local()).update)).toEqual([one]);
  expect(ids(decideChanges(message({ Allocations: [stopped] }), local()).stop)).toEqual([one]);
  expect(ids(decideChanges(message({ Allocations: [stopped] }), local({ index: 12 })).stop)).toEqual([]);
});

test("an allocation is forgotten if it is removed or missing from a full list, but not from a delta", () => {
  expect(decideChanges(message({ Full: true, ListsEnded: true }), local()).forget).toEqual([one]);
  expect(decideChanges(message({}), local()).forget).toEqual([]);
  expect(decideChanges(message({ RemovedIDs: [one] }), local()).forget).toEqual([one]);
});

test("an allocation missing from a full list that omits terminal ones is stopped, but not forgotten", () => {
  expect(decideChanges(message({ Full: true }), local())).toMatchObject({ unlisted: [one], forget: [] });
});

test("an allocation is reported again if a full list has a different status for it", () => {
  const behind = message({ Full: true, Allocations: [assignedTo(job)] });
  expect(decideChanges(behind, local()).report).toEqual([one]);
});

test("a running allocation is reported again if the servers mark it as unknown", () => {
  const unknown = message({ Allocations: [assignedTo(job, 0, { ClientStatus: "unknown", AllocModifyIndex: 11 })] });
  expect(decideChanges(unknown, local()).report).toEqual([one]);
});

test("an allocation is reported again if the servers have different check results", () => {
  const FailingChecks = { Services: ["/web/http"], Unhealthy: true };
  const knowing = (fields = {}) => message({ Allocations: [assignedTo(job, 0, fields)] });
  expect(decideChanges(knowing(), local({ failingChecks: FailingChecks })).report).toEqual([one]);
  expect(decideChanges(knowing({ FailingChecks }), local()).report).toEqual([one]);
  expect(decideChanges(knowing({ FailingChecks }), local({ failingChecks: { ...FailingChecks } })).report).toEqual([]);
});
