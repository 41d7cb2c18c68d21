// What keeps older versions running, and what stops them. test/upgrade tries the same with the releases themselves.

import { holdsBack } from "@steppe/leader/internal";
import { createLocalBus } from "@steppe/log";
import { silentLogger as logger } from "@steppe/model";
import { BrokerDequeueRequest, Member } from "@steppe/proto";
import { createClock } from "@steppe/runtime";
import { LOG_VERSION } from "@steppe/state";
import { expect, test } from "vitest";
import { SUBJECTS } from "../bus.ts";
import { OldWorkers } from "./old-workers.ts";

test.each([
  ["us", "alive", LOG_VERSION, false],
  ["us", "failed", 18, true],
  ["us", "left", 18, false],
  ["us", "failed", 17, false],
  ["eu", "alive", 18, true],
  ["eu", "failed", 18, false],
  ["eu", "alive", 17, false],
])(
  "a server of region %s (%s, log version %i) holds back the log version of region us: %s",
  (Region, Status, version, expected) => {
    expect(holdsBack(Member.create({ Region, Status, Tags: { log_version: String(version) } }), "us")).toBe(expected);
  },
);

test("every server knows of a worker of the previous release until it is silent, and an older one is refused", async () => {
  let nowMs = 0;
  const clock = { ...createClock(), monotonicMs: () => nowMs };
  const warned = Promise.withResolvers<unknown>();
  const bus = createLocalBus(createClock(), { ...logger, warn: warned.resolve });
  const [leader, follower] = [new OldWorkers(bus, clock), new OldWorkers(bus, clock)];
  leader.brokerBus.serve(SUBJECTS.dequeue, async (payload) => payload, new AbortController().signal);
  const dequeue = (WorkerID: string, LogVersion: number) => {
    const request = BrokerDequeueRequest.create({ WorkerID, LogVersion });
    return bus.request(SUBJECTS.dequeue, BrokerDequeueRequest.encode(request).finish(), 9000);
  };
  await dequeue("old", 18);
  await dequeue("new", LOG_VERSION);
  dequeue("older", 17).catch(() => undefined);
  expect(await warned.promise).toMatchObject({
    err: { message: expect.stringContaining("worker older runs a release before 0.5.0") },
  });
  expect([leader.running, follower.running, leader.allHeard]).toEqual(["old", "old", false]);
  nowMs += 5000;
  expect([leader.running, follower.running, leader.allHeard]).toEqual([undefined, undefined, true]);
  await bus.close();
});
