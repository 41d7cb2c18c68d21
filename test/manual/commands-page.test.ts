import { globSync, readFileSync } from "node:fs";
import { join, resolve } from "node:path";
import { expect, test } from "vitest";
import { commandsPage } from "../../tools/docs/commands-page.ts";
import { ENVIRONMENT } from "../../tools/docs/commands-page-texts.ts";
import { unpadded } from "./table-rows.ts";

const ROOT = resolve(import.meta.dirname, "../..");

// This test loads every command, and with them the whole product.
test("docs/reference/commands.md matches the declarations of the commands (npm run docs writes it)", async () => {
  expect(unpadded(readFileSync(join(ROOT, "docs/reference/commands.md"), "utf8"))).toBe(unpadded(await commandsPage()));
});

test("docs/reference/commands.md lists every environment variable that the CLI reads", () => {
  const sources = globSync("packages/cli/src/**/*.ts", { cwd: ROOT }).filter((path) => !path.endsWith(".test.ts"));
  const read = sources.flatMap((path) =>
    [...readFileSync(join(ROOT, path), "utf8").matchAll(/\benv\.([A-Z_]+)/g)].map(([, name = ""]) => name),
  );
  expect(read).toContain("NOMAD_ADDR");
  expect(read.filter((name) => !Object.hasOwn(ENVIRONMENT, name))).toEqual([]);
});
