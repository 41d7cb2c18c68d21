// docs/reference/library.md is generated from the declarations of `steppe/testing`.
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import * as library from "../../packages/library/src/index.ts";
import { resolveImport } from "../../tools/docs/declarations.ts";
import { libraryPage } from "../../tools/docs/library-page.ts";

const ROOT = join(import.meta.dirname, "../..");
const page = readFileSync(join(ROOT, "docs/reference/library.md"), "utf8");

/** Finds the exports independently of the page's generator, so that the test catches the generator's omissions. */
function namesExportedBy(file: string): string[] {
  const source = readFileSync(file, "utf8");
  const named = [...source.matchAll(/^export (?:type )?\{([^}]*)\}/gm)].flatMap(
    ([, list = ""]) => list.match(/\w+/g) ?? [],
  );
  const passedOn = [...source.matchAll(/^export (?:type )?\* from "(.*)"/gm)].map(([, path = ""]) =>
    resolveImport(file, path),
  );
  const aliases = [...source.matchAll(/^export type (\w+)/gm)].map(([, name = ""]) => name);
  return [...aliases, ...named.filter((name) => name !== "type"), ...passedOn.flatMap(namesExportedBy)];
}

test("docs/reference/library.md is current (npm run docs writes it)", () => {
  expect(page.split("\n### ")).toEqual(libraryPage().split("\n### "));
});

test("docs/reference/library.md has an entry for every class and function of steppe/testing, and names every type", () => {
  const names = namesExportedBy(join(ROOT, "packages/library/src/index.ts"));

  expect(names).toEqual(expect.arrayContaining(Object.keys(library)));
  const withoutEntry = (all: string[]) => all.filter((name) => !page.includes(`\n### ${name}\n`));
  const otherTypes = page.match(/^Other types:[^#]*/gm)?.join() ?? "";
  expect(withoutEntry(Object.keys(library))).toEqual([]);
  expect(withoutEntry(names).filter((name) => !otherTypes.includes(`\`${name}\``))).toEqual([]);
});
