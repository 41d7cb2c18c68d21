import os from "node:os";
import { expect, onTestFinished, test, vi } from "vitest";
import { createStepClock } from "../testing/step-clock.ts";
import { HostMeter } from "./host-stats.ts";

function setUp() {
  const times = { user: 0, nice: 0, sys: 0, irq: 0, idle: 1e9 };
  const cpus = vi.spyOn(os, "cpus").mockImplementation(() => [{ model: "", speed: 0, times: { ...times } }]);
  onTestFinished(() => cpus.mockRestore());
  const clock = createStepClock();
  const spend = async (user: number, idle: number) => {
    times.user += user;
    times.idle += idle;
    await clock.advance(user + idle);
  };
  return { meter: new HostMeter(os.tmpdir(), 2000, clock), spend };
}

test("host CPU usage is measured since the previous reading, not since boot", async () => {
  const { meter, spend } = setUp();
  await spend(300, 100);
  expect(meter.read()).toMatchObject({ CPU: [{ User: 75, Idle: 25 }], CPUTicksConsumed: 1500 });
  await spend(100, 300);
  expect(meter.read()).toMatchObject({ CPU: [{ User: 25, Idle: 75 }] });
});

test("a reading too soon after another repeats its CPU usage", async () => {
  const { meter, spend } = setUp();
  await spend(300, 100);
  const { CPU } = meter.read();
  await spend(0, 10);
  expect(meter.read().CPU).toEqual(CPU);
});

test("the first reading after a long time tells of the recent CPU usage only", async () => {
  const { meter, spend } = setUp();
  const stop = new AbortController();
  onTestFinished(() => stop.abort());
  void meter.run(stop.signal);
  await spend(0, 10_000);
  await spend(1_000, 0);
  expect(meter.read()).toMatchObject({ CPU: [{ User: 100 }] });
});
