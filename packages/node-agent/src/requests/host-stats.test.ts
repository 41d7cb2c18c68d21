import os from "node:os";
import { expect, onTestFinished, test, vi } from "vitest";
import { createStepClock } from "../testing/step-clock.ts";
import { HostMeter } from "./host-stats.ts";

test("host CPU usage is measured since the previous reading, not since boot", async () => {
  const times = { user: 0, nice: 0, sys: 0, irq: 0, idle: 1e9 };
  const cpus = vi.spyOn(os, "cpus").mockImplementation(() => [{ model: "", speed: 0, times: { ...times } }]);
  onTestFinished(() => cpus.mockRestore());
  const clock = createStepClock();
  const reading = new HostMeter(os.tmpdir(), 2000, clock).read();
  times.user += 150;
  times.idle += 50;
  await clock.advance(250);
  expect(await reading).toMatchObject({ CPU: [{ User: 75, Idle: 25 }], CPUTicksConsumed: 1500 });
});
