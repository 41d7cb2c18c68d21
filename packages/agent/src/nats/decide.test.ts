import { expect, test } from "vitest";
import { decideRepair, type NodeReport, type RepairView } from "./decide.ts";

const WELL = {
  generation: 0,
  isHealthy: true,
  needsReset: false,
  hasRoom: true,
  hasJournal: true,
  streams: { log: 9 },
};
const DAMAGED = { ...WELL, isHealthy: false, needsReset: true };
const NEW = { ...DAMAGED, hasJournal: false, streams: {} };
const UNWRITTEN = { ...NEW, streams: { log: 0 } };
const LOG = { stream: "log", epoch: 0, group: "S", members: ["a", "b", "x"], generation: 0, clusterSize: 3 };
const WITNESS = { ...DAMAGED, replica: { ...LOG, end: 9 } };

const group = (name: string, names: string) => ({
  name,
  size: names.length,
  members: [...names].map((it) => ({ name: it, leader: false, current: true, offline: false, lag: 0, silentMs: 1 })),
});

/** Builds the view of node a. `others` are the reports of nodes b, c and d. */
function view(own: NodeReport, others: (NodeReport | undefined)[], more: Partial<RepairView> = {}): RepairView {
  return {
    name: "a",
    own,
    others: new Map(others.map((report, n) => ["bcd".charAt(n), report])),
    groups: [group("metadata", "abc"), group("log", "abc")],
    expected: 3,
    clusterSize: 3,
    needsRestart: false,
    restarts: 0,
    isResetAnnounced: true,
    isRemoved: false,
    isRebuildAsked: false,
    ...more,
  };
}

const SILENT = { groups: undefined };

test.each([
  ["all is well", view(WELL, [WELL, WELL]), "none"],
  ["JetStream has stopped", view(WELL, [], { needsRestart: true }), "restart"],
  ["the same, again and again", view(WELL, [], { needsRestart: true, restarts: 3 }), "reset-node"],
  ["the same, on a full disk", view({ ...WELL, hasRoom: false }, [], { needsRestart: true }), "none"],
  ["it was removed", view(WELL, [WELL, WELL], { isRemoved: true, needsRestart: true }), "rejoin"],
  ["another has a higher generation", view(WELL, [{ ...WELL, generation: 2 }]), "follow-reset"],
  ["damaged beside two healthy ones", view(DAMAGED, [WELL, WELL]), "reset-node"],
  ["the same, of an earlier release", view(DAMAGED, [undefined, undefined]), "reset-node"],
  ["the same, before they have heard", view(DAMAGED, [WELL, WELL], { isResetAnnounced: false }), "step-down"],
  ["damaged, and one is down", view(DAMAGED, [WELL]), "step-down"],
  ["damaged, and one is catching up", view(DAMAGED, [WELL, { ...WELL, isHealthy: false }]), "step-down"],
  ["two are damaged, and one is down", view(DAMAGED, [DAMAGED]), "none"],
  ["two are damaged", view(DAMAGED, [DAMAGED, WELL]), "reset-cluster"],
  ["all are stalled", view(DAMAGED, [DAMAGED, DAMAGED], SILENT), "reset-cluster"],
  ["the same, and one has no journal", view(DAMAGED, [DAMAGED, { ...DAMAGED, hasJournal: false }], SILENT), "none"],
  ["the same, and a fourth member is away", view(DAMAGED, [DAMAGED, DAMAGED], { ...SILENT, clusterSize: 4 }), "none"],
  ["the same, and one could not follow", view(DAMAGED, [DAMAGED, DAMAGED, undefined], SILENT), "none"],
  ["the same, and a disk is full", view(DAMAGED, [DAMAGED, { ...DAMAGED, hasRoom: false }], SILENT), "none"],
  [
    "a machine was replaced, and the two that are left are stalled",
    view(WITNESS, [WITNESS, NEW], SILENT),
    "reset-cluster",
  ],
  ["the same, but their log still works", view(WITNESS, [WITNESS, NEW]), "none"],
  ["the same, before the replacement has started", view(WITNESS, [WITNESS], SILENT), "none"],
  ["the same, and one does not know where its replica ended", view(WITNESS, [DAMAGED, NEW], SILENT), "none"],
  ["a new cluster elects nobody", view(NEW, [NEW, NEW], SILENT), "reset-cluster"],
  ["nor does its first log", view(UNWRITTEN, [UNWRITTEN, NEW], SILENT), "reset-cluster"],
  ["the same, but one node has a record", view(UNWRITTEN, [{ ...NEW, streams: { log: 1 } }, NEW], SILENT), "none"],
  ["an operator asks the only survivor", view(WELL, [NEW, NEW], { ...SILENT, isRebuildAsked: true }), "reset-cluster"],
  ["the same, with too few nodes for a log", view(WELL, [NEW], { ...SILENT, isRebuildAsked: true }), "none"],
])("%s", (_, given, kind) => {
  expect(decideRepair(given).kind).toBe(kind);
});
