import { createLocalBus, SyncTimer } from "@steppe/log";
import { silentLogger } from "@steppe/model";
import { createStepClock } from "@steppe/runtime/internal";
import { expect, onTestFinished, test, vi } from "vitest";
import { SlowDisks } from "./slow-disks.ts";

/** Servers a, b and c, each of which syncs its journal without pause. */
function region() {
  const clock = createStepClock();
  const bus = createLocalBus(clock, silentLogger);
  const stop = new AbortController();
  onTestFinished(() => stop.abort());
  const running = new Set("abc");
  const start = (name: string) => {
    const timer = new SyncTimer("journal", `/${name}`, clock);
    const logger = { ...silentLogger, warn: vi.fn(), info: vi.fn() };
    const transferLeadership = vi.fn();
    const others = () => [...running].filter((it) => it !== name);
    const logPeers = { transferLeadership };
    const disks = new SlowDisks({ name, timers: [timer], bus, logPeers, clock, logger, others });
    const server = { disks, logger, transferLeadership, syncMs: 20, isIdle: false };
    void disks.run(stop.signal);
    void (async () => {
      while (!stop.signal.aborted) await (server.isIdle ? clock.after(20) : timer.time(clock.after(server.syncMs)));
    })();
    return server;
  };
  return { clock, running, a: start("a"), b: start("b"), c: start("c") };
}

test("a slow disk is named once, and its server leaves leadership to the others until it recovers", async () => {
  const { clock, a, b } = region();
  a.syncMs = 700;
  await clock.advance(20_000);
  const text = "the disk of the journal (/a) is slow: a sync takes 700 ms";
  expect(a.logger.warn.mock.calls).toEqual([[{ disk: "journal", path: "/a", syncMs: 700 }, text]]);
  expect([a.disks.warnings, a.disks.unfit(), a.disks.excusesLapse]).toEqual([[text], text, false]);
  expect(a.transferLeadership).toHaveBeenLastCalledWith(["b", "c"]);
  expect([b.disks.warnings, b.disks.unfit(), b.disks.excusesLapse]).toEqual([[], undefined, true]);

  a.syncMs = 20;
  await clock.advance(7000);
  expect([a.disks.warnings, a.disks.unfit(), b.disks.excusesLapse]).toEqual([[], undefined, false]);
  expect(a.logger.info).toHaveBeenCalledOnce();
});

test("two seconds of slow syncs move nothing", async () => {
  const { clock, a } = region();
  a.syncMs = 500;
  await clock.advance(1900);
  a.syncMs = 20;
  await clock.advance(10_000);
  expect(a.logger.warn).not.toHaveBeenCalled();
  expect(a.transferLeadership).not.toHaveBeenCalled();
});

test("a sync that never ends is named by how long it has blocked", async () => {
  const { clock, a } = region();
  a.syncMs = 1e9;
  await clock.advance(5000);
  expect(a.disks.unfit()).toMatch(/^the disk of the journal \(\/a\) is slow: it has blocked writes for 4\d\d\d ms$/);
});

test.each([
  ["all are equally slow", [700, 700, 700], []],
  ["the others are just below the threshold", [110, 90, 90], []],
  ["one other is slow, but much faster", [2000, 200, 1000], []],
  ["only one other is sound", [700, 700, 20], ["c"]],
])("successors of a slow server: %s", async (_, [ofA = 0, ofB = 0, ofC = 0], successors) => {
  const { clock, a, b, c } = region();
  [a.syncMs, b.syncMs, c.syncMs] = [ofA, ofB, ofC];
  await clock.advance(20_000);
  expect(a.disks.warnings).toHaveLength(1);
  expect([...new Set(a.transferLeadership.mock.calls.flat(2))]).toEqual(successors);
  expect(a.disks.unfit() !== undefined).toBe(successors.length > 0);
});

test("a server is no successor until it has synced since the slowdown", async () => {
  const { clock, a, b, c } = region();
  await clock.advance(1000);
  [a.syncMs, b.syncMs, b.isIdle, c.isIdle] = [2000, 2000, true, true];
  await clock.advance(10_000);
  expect([a.disks.warnings.length, a.disks.unfit(), a.transferLeadership.mock.calls]).toEqual([1, undefined, []]);
  [b.isIdle, c.isIdle] = [false, false];
  await clock.advance(10_000);
  expect([...new Set(a.transferLeadership.mock.calls.flat(2))]).toEqual(["c"]);
});

test("a slow server is fit while no other runs, and excuses a lapsed lease until its disk is stuck", async () => {
  const { clock, running, a } = region();
  running.clear();
  a.syncMs = 700;
  await clock.advance(10_000);
  expect([a.disks.warnings.length, a.disks.unfit(), a.disks.excusesLapse]).toEqual([1, undefined, true]);
  a.syncMs = 1e9;
  await clock.advance(11_000);
  expect(a.disks.excusesLapse).toBe(false);
});
