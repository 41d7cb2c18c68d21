import { globSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { type FaultKind, isFault, OPERATION_KINDS, type OperationKind } from "./operations.ts";

test("outside its family, no code of cluster or chaos tests for the kind of an operation", () => {
  const cwd = join(import.meta.dirname, "../../..");
  const kinds = `"(${OPERATION_KINDS.join("|")})"`;
  const comparison = new RegExp(
    `(operation|do)\\??\\.kind [!=]== ${kinds}|(?<!\\.)\\bkind [!=]== ${kinds}|kind\\.startsWith`,
  );
  const files = globSync("{cluster,chaos}/src/**/*.ts", { cwd }).filter(
    (it) => !/\.test\.ts$|\/(families|testing)\//.test(it),
  );
  expect(files.length).toBeGreaterThan(50);
  expect(files.filter((file) => comparison.test(readFileSync(join(cwd, file), "utf8")))).toEqual([]);
});

test("the type FaultKind leaves out exactly the operations that create no fault", () => {
  const others: Record<Exclude<OperationKind, FaultKind>, 0> = {
    wipe: 0,
    corrupt: 0,
    sync: 0,
    undrain: 0,
    restart: 0,
    resume: 0,
    heal: 0,
    undo: 0,
  };
  expect(OPERATION_KINDS.filter((kind) => !isFault(kind)).sort()).toEqual(Object.keys(others).sort());
});
