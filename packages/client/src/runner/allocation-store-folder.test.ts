import { mkdirSync, mkdtempSync, readdirSync, rmSync, truncateSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { silent } from "../testing/fixtures.ts";
import { AllocationStore } from "./allocation-store.ts";

let dir: string;

beforeEach(() => {
  dir = mkdtempSync(join(tmpdir(), "steppe-store-"));
});
afterEach(() => rmSync(dir, { recursive: true }));

test.each([
  ["emptied", truncateSync],
  ["deleted", rmSync],
])("allocation store: a database that was %s is reported, a new node's is not", (_, damage) => {
  const logger = { ...silent, error: vi.fn() };
  new AllocationStore(dir, logger).close();
  writeFileSync(join(dir, "client-id"), "");
  damage(join(dir, "allocations.db"));
  new AllocationStore(dir, logger).close();
  expect(logger.error).toHaveBeenCalledExactlyOnceWith(expect.anything(), expect.stringContaining("missing or empty"));
});

test("allocation store: a user's folder named allocations is left alone", () => {
  mkdirSync(join(dir, "allocations"));
  writeFileSync(join(dir, "allocations/budget.json"), "{}");
  new AllocationStore(dir, silent).close();
  expect(readdirSync(join(dir, "allocations"))).toEqual(["budget.json"]);
});
