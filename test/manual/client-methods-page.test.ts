// docs/reference/client-methods.md is generated from the declarations of the routes.
import { readFileSync } from "node:fs";
import { expect, test } from "vitest";
import { METHODS } from "../../packages/api-client/gen/methods.ts";
import { clientMethodsPage } from "../../tools/docs/client-methods-page.ts";

const page = readFileSync(new URL("../../docs/reference/client-methods.md", import.meta.url), "utf8");

test("docs/reference/client-methods.md is current (npm run docs writes it)", () => {
  // The formatter aligns the tables.
  const lines = (text: string) => text.replaceAll(/([ -])\1+/g, "$1").split("\n");
  expect(lines(page)).toEqual(lines(clientMethodsPage()));
});

test("it has each method of the client once, with its route", () => {
  const listed = [...page.matchAll(/^\| `([\w.]+)\(.*?\)` +\| `(.+?)`/gm)].map(([, name, route]) => `${name} ${route}`);
  const methods = Object.entries(METHODS).flatMap(([group, routes]) =>
    Object.entries(routes).map(([name, route]) => `${group}.${name} ${route}`),
  );
  expect(listed.sort()).toEqual(methods.sort());
});
