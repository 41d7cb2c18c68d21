import { globSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { OPERATION_KINDS } from "./operations.ts";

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
