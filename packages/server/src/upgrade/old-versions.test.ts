// What keeps older versions running, and what stops them. test/upgrade tries the same with the releases themselves.
import { SUBJECTS } from "@steppe/control";
import { createApplier, createLocalBus, createProposer } from "@steppe/log";
import { silentLogger as logger } from "@steppe/model";
import { BrokerDequeueRequest, ChangeKeys, LockVariable, Member, WriteVariable } from "@steppe/proto";
import { createClock, createRandom } from "@steppe/runtime";
import { apply, encodeSnapshot, LOG_VERSION, SnapshotRecords, State } from "@steppe/state";
import { expect, test } from "vitest";
import { holdsBack } from "../finish-upgrade.ts";
import { MemoryLog } from "../testing/memory-log.ts";
import { OldWorkers } from "./old-workers.ts";

test("entries and snapshots that log version 1 would misread hold a kind that it does not know", async () => {
  const state = new State();
  const parts = { log: new MemoryLog(), clock: createClock(), logger };
  const machine = {
    get index() {
      return state.index;
    },
    apply: apply.bind(undefined, state),
  };
  const applier = createApplier({ ...parts, machine });
  const proposer = createProposer({ ...parts, applier, random: createRandom() });
  const marked: boolean[] = [];
  applier.onApplied(({ entry }) => marked.push(entry.Commands.at(-1)?.Kind?.$case === "RefuseQueuedWrite"));
  applier.start();
  const isSnapshotMarked = () =>
    [...new SnapshotRecords().read(Buffer.concat([...encodeSnapshot(state)]))].some(
      ({ Kind }) => Kind?.$case === "Acl",
    );

  const clear = { Namespace: "default", Path: "db" };
  const Variable = { ...clear, Sealed: { KeyID: "k" } };
  await proposer.barrier();
  await proposer.propose({ $case: "WriteVariable", value: WriteVariable.create({ Variable: clear }) });
  expect(isSnapshotMarked()).toBe(false);
  await proposer.propose({ $case: "Barrier", value: { Keys: ChangeKeys.create({ Put: [{ KeyID: "k" }] }) } });
  expect(isSnapshotMarked()).toBe(true);
  await proposer.propose({ $case: "WriteVariable", value: WriteVariable.create({ Variable }) });
  await proposer.propose({ $case: "LockVariable", value: LockVariable.create({ Variable }) });
  await proposer.propose({ $case: "ReconcileSummaries", value: {} }, { requestId: "queued", rememberLong: true });
  expect(marked).toEqual([false, false, true, true, true, true]);
  await proposer.close();
  await applier.close();
});

test.each([
  ["us", "alive", LOG_VERSION, false],
  ["us", "failed", 4, true],
  ["us", "left", 4, false],
  ["eu", "alive", 4, true],
  ["eu", "failed", 4, false],
  ["eu", "alive", 1, false],
])(
  "a server of region %s (%s, log version %i) holds back the log version of region us: %s",
  (Region, Status, version, expected) => {
    expect(holdsBack(Member.create({ Region, Status, Tags: { log_version: String(version) } }), "us")).toBe(expected);
  },
);

test("every server knows of an old worker until it has gone silent", async () => {
  let nowMs = 0;
  const clock = { ...createClock(), monotonicMs: () => nowMs };
  const bus = createLocalBus(createClock(), logger);
  const [leader, follower] = [new OldWorkers(bus, clock), new OldWorkers(bus, clock)];
  leader.brokerBus.serve(SUBJECTS.dequeue, async (payload) => payload, new AbortController().signal);
  for (const worker of [{ WorkerID: "old" }, { WorkerID: "new", LogVersion: LOG_VERSION }]) {
    await bus.request(
      SUBJECTS.dequeue,
      BrokerDequeueRequest.encode(BrokerDequeueRequest.create(worker)).finish(),
      9000,
    );
  }
  expect([leader.running, follower.running, leader.allHeard]).toEqual(["old", "old", false]);
  nowMs += 5000;
  expect([leader.running, follower.running, leader.allHeard]).toEqual([undefined, undefined, true]);
  await bus.close();
});
