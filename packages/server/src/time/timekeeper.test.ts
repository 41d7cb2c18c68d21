import { setImmediate } from "node:timers/promises";
import { createLocalBus } from "@steppe/log";
import { DAY, MILLISECOND, silentLogger } from "@steppe/model";
import { ClockReport, StepTime } from "@steppe/proto";
import { createStepClock } from "@steppe/runtime/internal";
import { Ledger } from "@steppe/state/internal";
import { expect, onTestFinished, test } from "vitest";
import { RegionClock } from "../replica/region-clock.ts";
import { LONE_FOR_MS } from "./decide.ts";
import { Timekeeper, type TimekeeperDeps } from "./timekeeper.ts";

/** One of three servers, whose wall clock is a day ahead from its start on. The others' clocks are right. */
function fastServer() {
  const steps = createStepClock();
  const ledger = new Ledger();
  ledger.now = steps.wallNs();
  ledger.run({ $case: "StepTime", value: StepTime.create() });
  const clock = new RegionClock({ ...steps, wallNs: () => steps.wallNs() + DAY }, ledger.state);
  const link = { silenceMs: 0 };
  const propose = async (kind: Parameters<Ledger["run"]>[0]) => {
    if (link.silenceMs > 0) throw new Error("cut off");
    ledger.now = clock.stampNs();
    const outcome = ledger.run(kind);
    clock.follow(ledger.state);
    return outcome;
  };
  const replica = {
    clock,
    view: ledger.state,
    log: { silenceMs: () => link.silenceMs },
    applier: { onApplied: () => () => {}, waitFor: async () => {} },
    freshness: { lastIndex: async () => 0 },
    proposer: { propose },
  };
  const bus = createLocalBus(steps, silentLogger);
  const opened = { replica, bus, isReplaying: () => false } as unknown as TimekeeperDeps["opened"];
  const stop = new AbortController();
  onTestFinished(() => stop.abort());
  void new Timekeeper({ name: "fast", opened, size: 3, logger: silentLogger }).run(stop.signal);
  return {
    errorMs: () => (clock.wallNs() - steps.wallNs()) / MILLISECOND,
    async pass(seconds: number, state: "among others" | "alone" | "cut off") {
      for (let n = 0; n < seconds; n++) {
        link.silenceMs = state === "cut off" ? link.silenceMs + 1000 : 0;
        await steps.advance(1000);
        const report = { Name: "other", Era: clock.era, Time: steps.wallNs(), SkewMs: 0 };
        if (state === "among others") bus.publish("clocks", ClockReport.encode(report).finish());
      }
    },
  };
}

const LONG_S = LONE_FOR_MS / 1000 + 20;

test("a server that has heard the region's time does not take its own clock's lead for downtime", async () => {
  const server = fastServer();
  await server.pass(5, "among others");
  await server.pass(60, "alone");
  expect(server.errorMs()).toBe(0);
});

test.each(["among others", "cut off"] as const)("a lone clock's wait starts again after a time %s", async (state) => {
  const server = fastServer();
  await server.pass(5, "among others");
  await server.pass(10, "alone");
  await server.pass(LONG_S, state);
  await server.pass(60, "alone");
  expect(server.errorMs()).toBe(0);

  await server.pass(LONG_S - 60, "alone");
  expect(server.errorMs()).toBe(DAY / MILLISECOND);
});

test("a server that hears nobody after its start makes up the downtime", async () => {
  const server = fastServer();
  await server.pass(5, "alone");
  expect(server.errorMs()).toBe(DAY / MILLISECOND);
});

test("the loop ends at its signal, even while the log does not answer", async () => {
  const clock = new RegionClock(createStepClock(), new Ledger().state);
  const replica = {
    clock,
    log: { silenceMs: () => 0 },
    applier: { onApplied: () => () => {} },
    freshness: { lastIndex: () => new Promise(() => {}) },
  };
  const opened = { replica, isReplaying: () => false } as unknown as TimekeeperDeps["opened"];
  const stop = new AbortController();
  const ended = new Timekeeper({ name: "a", opened, size: 3, logger: silentLogger }).run(stop.signal);
  stop.abort();
  expect(await Promise.race([ended.then(() => "ended"), setImmediate("running")])).toBe("ended");
});
