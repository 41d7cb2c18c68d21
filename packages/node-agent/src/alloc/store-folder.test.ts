import { mkdirSync, mkdtempSync, readdirSync, rmSync, truncateSync, utimesSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { silent } from "../testing/fixtures.ts";
import { AllocationStore } from "./store.ts";

let dir: string;

beforeEach(() => {
  dir = mkdtempSync(join(tmpdir(), "steppe-store-"));
});
afterEach(() => rmSync(dir, { recursive: true }));

test.each([
  ["emptied", truncateSync],
  ["deleted", rmSync],
  ["overwritten", (path: string) => writeFileSync(path, "no database".repeat(500))],
])(
  "allocation store: a database that was %s is refused while tasks may run, and reported after a reboot",
  (_, damage) => {
    const logger = { ...silent, error: vi.fn() };
    new AllocationStore(dir, logger).close();
    writeFileSync(join(dir, "client-id"), "");
    damage(join(dir, "allocations.db"));
    // As after the clock was set forward.
    utimesSync(join(dir, "allocations.db.started"), 1, 1);
    expect(() => new AllocationStore(dir, logger)).toThrow("its tasks may still be running");
    // As 0.5.0 wrote it.
    writeFileSync(join(dir, "allocations.db.started"), "");
    expect(() => new AllocationStore(dir, logger)).toThrow("its tasks may still be running");
    writeFileSync(join(dir, "allocations.db.started"), "an earlier boot");
    new AllocationStore(dir, logger).close();
    expect(logger.error).toHaveBeenCalledExactlyOnceWith(
      expect.anything(),
      expect.stringContaining("starting with an empty one"),
    );
  },
);

test("allocation store: a user's directory named allocations is left alone", () => {
  mkdirSync(join(dir, "allocations"));
  writeFileSync(join(dir, "allocations/budget.json"), "{}");
  new AllocationStore(dir, silent).close();
  expect(readdirSync(join(dir, "allocations"))).toEqual(["budget.json"]);
});
