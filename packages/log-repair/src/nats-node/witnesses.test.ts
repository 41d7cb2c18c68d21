import { expect, test } from "vitest";
import type { NodeReport } from "./decide.ts";
import { UNKNOWN_END } from "./replica-end.ts";
import type { KnownReplica } from "./replica-record.ts";
import { hasWitnesses, journalsNeeded } from "./witnesses.ts";

const NEW: NodeReport = {
  generation: 1,
  isHealthy: false,
  needsReset: false,
  hasRoom: true,
  hasJournal: false,
  streams: {},
};

/** The report of a node that held a log replica and has been reset. */
function holder(
  end: number | undefined,
  replica: Partial<KnownReplica> = {},
  more: Partial<NodeReport> = {},
): NodeReport {
  const log = { stream: "log@2", epoch: 2, group: "S", members: ["a", "b", "c"], generation: 0, clusterSize: 4 };
  return { ...NEW, hasJournal: true, replica: { ...log, end, ...replica }, ...more };
}

/** Server c is absent. */
const nodes = (a: NodeReport, b: NodeReport | undefined, d = NEW) => new Map(Object.entries({ a, b, d }));
const journalTo = (sequence: number, epoch = 2) => ({
  identity: { epoch, id: "", base: 100 },
  last: 100 + sequence,
  mark: undefined,
});

test("a rebuild needs only the present journals if one reaches the ends of a majority of replicas", () => {
  const present = nodes(holder(7), holder(9));
  expect(hasWitnesses(present, 3)).toBe(true);
  expect(journalsNeeded(present, 3, journalTo(9))).toBe(2);
  expect(journalsNeeded(nodes(holder(7), holder(9), { ...NEW, hasJournal: true }), 3, journalTo(9))).toBe(3);
});

test("a rebuild needs all members' journals if the best one is too short or from another log", () => {
  for (const best of [journalTo(8), journalTo(9, 1), journalTo(9, 3)]) {
    expect(journalsNeeded(nodes(holder(7), holder(9)), 3, best)).toBe(4);
  }
});

test("a node that has not been reset is not a witness, because it may still confirm writes", () => {
  const running = holder(9, {}, { generation: 0 });
  expect(journalsNeeded(nodes(holder(9), running), 3, journalTo(9))).toBe(4);
  expect(journalsNeeded(nodes(running, running), 3, journalTo(9))).toBeUndefined();
});

test.for<[string, NodeReport | undefined]>([
  ["its disk was replaced", NEW],
  ["it has sent no report", undefined],
  ["it has been healthy since its start", holder(undefined)],
  ["its last record is damaged", holder(UNKNOWN_END)],
  ["it had an earlier log", holder(9, { epoch: 1 })],
  ["it knows that the first was removed", holder(9, { members: ["b", "c", "e"] })],
  ["it knows of five replicas", holder(9, { members: ["a", "b", "c", "e", "f"] })],
])("a second node makes no majority of witnesses if %s", ([, second]) => {
  expect(hasWitnesses(nodes(holder(9), second), 3)).toBe(false);
  expect(journalsNeeded(nodes(holder(9), second), 3, journalTo(9))).toBe(4);
});

test("a cluster without journals is not reset", () => {
  const node = holder(9, {}, { hasJournal: false });
  expect(hasWitnesses(nodes(node, node), 3)).toBe(false);
});
