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
  ["all nodes are healthy", view(WELL, [WELL, WELL]), "none"],
  ["JetStream has stopped", view(WELL, [], { needsRestart: true }), "restart"],
  ["JetStream keeps stopping", view(WELL, [], { needsRestart: true, restarts: 3 }), "reset-node"],
  ["JetStream has stopped on a full disk", view({ ...WELL, hasRoom: false }, [], { needsRestart: true }), "none"],
  ["the node was removed", view(WELL, [WELL, WELL], { isRemoved: true, needsRestart: true }), "rejoin"],
  ["a peer has a higher generation", view(WELL, [{ ...WELL, generation: 2 }]), "follow-reset"],
  ["damaged, with two healthy peers", view(DAMAGED, [WELL, WELL]), "reset-node"],
  ["damaged, with peers of an earlier release", view(DAMAGED, [undefined, undefined]), "reset-node"],
  ["damaged, before the peers know", view(DAMAGED, [WELL, WELL], { isResetAnnounced: false }), "step-down"],
  ["damaged, and a peer is down", view(DAMAGED, [WELL]), "step-down"],
  ["damaged, and a peer is catching up", view(DAMAGED, [WELL, { ...WELL, isHealthy: false }]), "step-down"],
  ["two are damaged, and one is down", view(DAMAGED, [DAMAGED]), "none"],
  ["two are damaged", view(DAMAGED, [DAMAGED, WELL]), "reset-cluster"],
  ["all are stalled", view(DAMAGED, [DAMAGED, DAMAGED], SILENT), "reset-cluster"],
  ["all stalled, one without journal", view(DAMAGED, [DAMAGED, { ...DAMAGED, hasJournal: false }], SILENT), "none"],
  ["all stalled, a fourth member absent", view(DAMAGED, [DAMAGED, DAMAGED], { ...SILENT, clusterSize: 4 }), "none"],
  ["all stalled, with a peer of an earlier release", view(DAMAGED, [DAMAGED, DAMAGED, undefined], SILENT), "none"],
  ["all stalled, one with a full disk", view(DAMAGED, [DAMAGED, { ...DAMAGED, hasRoom: false }], SILENT), "none"],
  [
    "a machine was replaced, and the two that are left are stalled",
    view(WITNESS, [WITNESS, NEW], SILENT),
    "reset-cluster",
  ],
  ["two witnesses, but their log still works", view(WITNESS, [WITNESS, NEW]), "none"],
  ["two witnesses, before the replacement has started", view(WITNESS, [WITNESS], SILENT), "none"],
  ["only one survivor knows where its replica ended", view(WITNESS, [DAMAGED, NEW], SILENT), "none"],
  ["a new cluster elects nobody", view(NEW, [NEW, NEW], SILENT), "reset-cluster"],
  ["a new log elects nobody", view(UNWRITTEN, [UNWRITTEN, NEW], SILENT), "reset-cluster"],
  ["a stalled new log has a record", view(UNWRITTEN, [{ ...NEW, streams: { log: 1 } }, NEW], SILENT), "none"],
  [
    "the only survivor is asked to rebuild",
    view(WELL, [NEW, NEW], { ...SILENT, isRebuildAsked: true }),
    "reset-cluster",
  ],
  ["a rebuild is requested with too few nodes", view(WELL, [NEW], { ...SILENT, isRebuildAsked: true }), "none"],
])("chooses the repair: %s", (_, given, kind) => {
  expect(decideRepair(given).kind).toBe(kind);
});
