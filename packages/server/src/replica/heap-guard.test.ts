import { silentLogger } from "@steppe/model";
import { mockJob, mockNode } from "@steppe/model/internal";
import { Command, Entry, WriteOptions } from "@steppe/proto";
import { createStepClock, recordingLogger } from "@steppe/runtime/internal";
import { apply, State } from "@steppe/state";
import { expect, test } from "vitest";
import { HeapGuard, HeapRefusal } from "./heap-guard.ts";
import type { Writer } from "./write.ts";

test("a refusal is logged once, also when the heap fills up just after a forced collection", async () => {
  const heap = {
    limitBytes: 100,
    bytes: 80,
    usedBytes: () => 0,
    collect: () => void Object.assign(heap, { bytes: 70 }),
  };
  const logger = recordingLogger();
  const guard = new HeapGuard(heap, createStepClock(), logger);
  const writer = guard.over({ write: async () => "written" } as unknown as Writer, new State());
  const register = () => writer.write({} as never, {} as never, { $case: "RegisterJob" } as never);
  expect(await register()).toBe("written");
  expect(logger.lines).toEqual([]);

  heap.bytes = 80;
  await expect(register()).rejects.toThrow("nearly out of memory");
  await expect(register()).rejects.toThrow("nearly out of memory");
  expect(logger.lines).toMatchObject([{ level: "error" }]);
  expect(guard).toMatchObject({ limitBytes: 100, thresholdBytes: 75, refusals: { write: 2, read: 0 } });
});

const MIB = 2 ** 20;

/** A heap of 100 MiB whose collections take 100 ms. Sizes are in MiB. */
function world(live: number) {
  const at = { live, garbage: 0, measured: live, collections: 0, nowMs: 0 };
  const heap = {
    limitBytes: 100 * MIB,
    get bytes() {
      return at.measured * MIB;
    },
    usedBytes: () => (at.live + at.garbage) * MIB,
    collect() {
      Object.assign(at, { garbage: 0, measured: at.live, collections: at.collections + 1, nowMs: at.nowMs + 100 });
    },
  };
  const state = new State();
  const guard = new HeapGuard(heap, { ...createStepClock(), monotonicMs: () => at.nowMs }, silentLogger);
  const writer = guard.over({ write: async () => "written" } as unknown as Writer, state);
  const register = (value = "") => writer.write({} as never, {} as never, { $case: "RegisterJob", value } as never);
  return { at, guard, state, writer, register };
}

test("the state stops near the threshold, although V8 does not collect by itself", async () => {
  const { at, register } = world(70);
  const job = "x".repeat(MIB / 2);
  const fill = async () => {
    for (; at.live < 100; at.live += 1) await register(job);
  };
  await expect(fill()).rejects.toThrow("nearly out of memory");
  expect(at.live).toBeLessThan(80);
});

test("work is refused for live objects, not for garbage", () => {
  const { at, guard } = world(80);
  guard.check("list");
  expect(at.collections).toBe(0);
  at.garbage = 15;
  guard.check("list");
  expect(at.collections).toBe(1);
  Object.assign(at, { live: 86, garbage: 5 });
  expect(() => guard.check("list")).toThrow(/build this list: 86 MiB of its heap of 100 MiB.*per_page/);
  expect(guard.refusals).toEqual({ write: 0, read: 1 });
});

test("clients that retry do not keep the server collecting", () => {
  const { at, guard } = world(95);
  for (let n = 0; n < 100; n++) expect(() => guard.check("list")).toThrow("too little memory");
  expect(at.collections).toBe(1);
  Object.assign(at, { live: 50, garbage: 45, nowMs: 500 });
  guard.check("list");
});

test("the memory of refused work does not refuse the next write", async () => {
  const { at, guard, register } = world(76);
  await expect(register()).rejects.toThrow("nearly out of memory");
  at.live = 91;
  expect(() => guard.check("list")).toThrow("too little memory");
  at.live = 50;
  expect(await register()).toBe("written");
});

test("a large message needs room for its decoded form, and a small one always passes", () => {
  const { at, guard } = world(50);
  guard.checkMessage("request", 3 * MIB);
  expect(() => guard.checkMessage("request", 5 * MIB)).toThrow("parse this request");
  at.live = 99;
  guard.checkMessage("request", 1000);
  expect(guard.refusals).toEqual({ write: 1, read: 0 });
});

test("a replay that cannot fit fails at once, like an expired index", () => {
  world(40).guard.checkCopy("replay");
  expect(() => world(45).guard.checkCopy("replay")).toThrow(expect.objectContaining({ code: "invalid" }));
});

type Kind = NonNullable<Parameters<typeof Command.create>[0]>["Kind"];
const JOB = mockJob({ ID: "web" });
const { Name: Group = "", Count = 0 } = JOB.TaskGroups[0] ?? {};
const scale = (to: number): Kind => ({
  $case: "ScaleJob",
  value: { Namespace: "default", JobID: "web", Group, Count: to },
});
const lock = (Operation: string, Path: string): Kind => ({
  $case: "LockVariable",
  value: { Operation, Variable: { Namespace: "default", Path } },
});
const register = (ID: string): Kind => ({ $case: "RegisterNode", value: { Node: mockNode({ ID }) } });

test.each<[string, Kind, number | undefined, RequestID?: string]>([
  ["a multiregion job", { $case: "RegisterCopy", value: {} }, 80],
  ["a queued write", { $case: "QueueWrite", value: {} }, 80],
  ["a namespace", { $case: "UpsertNamespaces", value: {} }, 80],
  ["a policy", { $case: "ChangeAcl", value: { Put: { Policies: [{}] } } }, 80],
  ["a replicated variable", { $case: "MergeVariable", value: { Variable: {} } }, 80],
  ["a higher count", scale(Count + 1), 80],
  ["a new lock", lock("acquire", "new"), 80],
  ["a known lock", lock("acquire", "known"), 90],
  ["a token", { $case: "ChangeAcl", value: { Put: { Tokens: [{}] } } }, 90],
  ["a new node", register("new"), 90],
  ["a known node", register("known"), undefined],
  ["a lower count", scale(Count - 1), undefined],
  ["a lock's renewal", lock("renew", "known"), undefined],
  ["a revocation", { $case: "ChangeAcl", value: { Put: { Revisions: [{}] }, Remove: { Tokens: ["a"] } } }, undefined],
  ["a stop in all regions", { $case: "StopCopy", value: {} }, undefined],
  ["the repeat of a job that was registered", { $case: "RegisterJob", value: {} }, undefined, "request-0"],
])("%s is refused from the share of the heap that its growth allows", async (_, kind, expected, RequestID = "") => {
  const { at, state, writer } = world(0);
  const known: Kind[] = [
    { $case: "RegisterJob", value: { Job: JOB } },
    { $case: "WriteVariable", value: { Variable: { Namespace: "default", Path: "known" } } },
    register("known"),
  ];
  const Commands = known.map((Kind, n) => ({ Kind, RequestID: `request-${n}`, IDSeed: new Uint8Array(16) }));
  apply(state, 1, Entry.create({ Time: 1, Commands }));
  const { Kind } = Command.create({ Kind: kind });
  const refusedAt: number[] = [];
  for (const live of [70, 80, 90]) {
    Object.assign(at, { live, measured: live });
    await writer.write(WriteOptions.create({ RequestID }), {} as never, Kind as never).catch((error) => {
      expect(error).toBeInstanceOf(HeapRefusal);
      refusedAt.push(live);
    });
  }
  expect(refusedAt[0]).toBe(expected);
});
