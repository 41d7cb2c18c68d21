import { mkdtempSync, readdirSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createClock } from "@steppe/runtime";
import { afterEach, expect, test, vi } from "vitest";
import { warmUp } from "./warm-up.ts";

const folder = mkdtempSync(join(tmpdir(), "steppe-warm-up-"));
afterEach(() => {
  vi.unstubAllEnvs();
  rmSync(folder, { recursive: true });
});

test("the warm-up registers jobs on a throwaway server and leaves nothing on disk", async () => {
  vi.stubEnv("TMPDIR", folder);
  let nowMs = 0;
  const clock = { ...createClock(), monotonicMs: () => nowMs++ };

  expect(await warmUp(100, clock)).toBeGreaterThan(0);
  expect(readdirSync(folder)).toEqual([]);
});
