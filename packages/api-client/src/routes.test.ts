import { readFileSync } from "node:fs";
import { openHttpRegion } from "@steppe/agent/internal";
import { expect, onTestFinished, test } from "vitest";

test("every route that the client can name is in the OpenAPI document", async () => {
  const region = await openHttpRegion();
  onTestFinished(() => region.close());
  const { json } = await region.call("GET", "/v1/openapi.json");
  const served = Object.entries<object>(json.paths).flatMap(([path, methods]) =>
    Object.keys(methods).map((method) => `${method.toUpperCase()} ${path}`),
  );
  // The routes are types, so they exist only in the source.
  const source = readFileSync(new URL("./routes.ts", import.meta.url), "utf8");
  const named = source.match(/(?<=^[ |]+")[^"]+/gm) ?? [];
  expect(named).toEqual(expect.arrayContaining(["GET /v1/jobs", "GET /v1/event/stream"]));
  expect(named.filter((route) => !served.includes(route))).toEqual([]);
});
