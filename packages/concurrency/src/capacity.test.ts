import { silentLogger } from "@steppe/model";
import { createStepClock, recordingLogger } from "@steppe/runtime/internal";
import { expect, test } from "vitest";
import { Capacity, type RequestKind } from "./capacity.ts";

const MIB = 2 ** 20;

const capacityOf = (limitMib: number, liveMib: number) =>
  new Capacity(createStepClock(), silentLogger, { limitBytes: limitMib * MIB, liveBytes: liveMib * MIB });

function fill(capacity: Capacity, kind: RequestKind): number {
  let count = 0;
  for (; capacity.hasRoom(kind); count++) capacity.enter(kind);
  return count;
}

test("a heap of 192 MiB holds 5,000 blocking queries, and then still short requests and vital calls", () => {
  const capacity = capacityOf(192, 100);
  expect(fill(capacity, "held")).toBeGreaterThan(5_000);
  expect(fill(capacity, "short")).toBeGreaterThan(1_000);
  expect(fill(capacity, "vital")).toBeGreaterThan(5_000);
});

test("the room shrinks as the state fills the heap, but never to nothing", () => {
  const [empty, large, full] = [0, 600, 1000].map((liveMib) => fill(capacityOf(1000, liveMib), "held"));
  expect([empty, large, full]).toEqual([31_776, 23_832, 5_958]);
});

test("short requests keep their reserve when the room shrinks under the blocking queries", () => {
  const heap = { limitBytes: 192 * MIB, liveBytes: 0 };
  const capacity = new Capacity(createStepClock(), silentLogger, heap);
  while (capacity.hasRoom("held")) capacity.hold(capacity.enter("short"));
  heap.liveBytes = 150 * MIB;
  expect(fill(capacity, "short")).toBeGreaterThan(300);
});

test("a message takes room until its request ends, however often it is ended", () => {
  const capacity = capacityOf(192, 0);
  const ticket = capacity.enter("short");
  ticket.addMessage(30 * MIB);
  expect(capacity.hasRoom("short")).toBe(false);
  ticket.close();
  ticket.close();
  ticket.addMessage(30 * MIB);
  expect([capacity.open, fill(capacity, "short")]).toEqual([0, fill(capacityOf(192, 0), "short")]);
});

test("each refusal is counted, and one line is logged for many", () => {
  const logger = recordingLogger();
  const capacity = new Capacity(createStepClock(), logger);
  for (let n = 0; n < 3; n++) expect(capacity.refusal("writes").code).toBe("overloaded");
  expect([capacity.refusals.writes, logger.lines.length]).toEqual([3, 1]);
});
