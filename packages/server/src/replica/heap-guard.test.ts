import { createStepClock, recordingLogger } from "@steppe/runtime/internal";
import { expect, test } from "vitest";
import { HeapGuard } from "./heap-guard.ts";
import type { Writer } from "./write.ts";

test("a refusal is logged once, also when the heap fills up just after a forced collection", async () => {
  const heap = { limitBytes: 100, bytes: 80, collect: () => void Object.assign(heap, { bytes: 70 }) };
  const logger = recordingLogger();
  const guard = new HeapGuard(heap, createStepClock(), logger);
  const writer = guard.over({ write: async () => "written" } as unknown as Writer);
  const register = () => writer.write({} as never, {} as never, { $case: "RegisterJob" } as never);
  expect(await register()).toBe("written");
  expect(logger.lines).toEqual([]);

  heap.bytes = 80;
  await expect(register()).rejects.toThrow("nearly out of memory");
  await expect(register()).rejects.toThrow("nearly out of memory");
  expect(logger.lines).toMatchObject([{ level: "error" }]);
  expect(guard).toMatchObject({ limitBytes: 100, thresholdBytes: 75, refusals: { write: 2, read: 0 } });
});
