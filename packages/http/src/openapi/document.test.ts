import { readFileSync } from "node:fs";
import { Validator } from "@seriousme/openapi-schema-validator";
import { describe, expect, test } from "vitest";
import { operationsOf } from "../route.ts";
import { ROUTES } from "../routes.ts";
import { createWorld } from "../testing/world.ts";
import { openApiDocument } from "./document.ts";

interface Document {
  readonly paths: Readonly<
    Record<string, Readonly<Record<string, { readonly operationId: string; readonly summary: string }>>>
  >;
  readonly components: { readonly schemas: Readonly<Record<string, object>> };
}

const document = openApiDocument(ROUTES, "1.2.3") as Document;
const described = Object.entries(document.paths).flatMap(([path, methods]) =>
  Object.keys(methods).map((method) => `${method.toUpperCase()} ${path}`),
);

describe("OpenAPI document", () => {
  test("is served as valid OpenAPI 3.1", async () => {
    const reply = await createWorld().app.inject("/v1/openapi.json");
    expect(reply.headers["content-type"]).toBe("application/json");
    const { valid, errors } = await new Validator().validate(reply.json());
    expect({ valid, errors }).toEqual({ valid: true, errors: undefined });
  });

  test("describes exactly the routes that are served", () => {
    const served = ROUTES.flatMap(operationsOf).map(({ method, path }) => `${method} ${path}`);
    expect(described.toSorted()).toEqual([...new Set(served)].sort());
  });

  test("every route has a summary", () => {
    expect(ROUTES.filter(({ summary }) => summary === "")).toEqual([]);
  });

  test("operation IDs are unique", () => {
    const ids = Object.values(document.paths).flatMap((methods) => Object.values(methods).map((it) => it.operationId));
    expect(ids.filter((id, n) => ids.indexOf(id) !== n)).toEqual([]);
  });

  test("message schemas have the fields and types of the protobuf messages", () => {
    expect(document.components.schemas.Job).toMatchObject({
      type: "object",
      properties: {
        ID: { type: "string" },
        Priority: { type: "integer" },
        Datacenters: { type: ["array", "null"], items: { type: "string" } },
        TaskGroups: { type: ["array", "null"], items: { $ref: "#/components/schemas/TaskGroup" } },
        Meta: { type: ["object", "null"], additionalProperties: { type: "string" } },
        Periodic: { anyOf: [{ $ref: "#/components/schemas/PeriodicConfig" }, { type: "null" }] },
      },
    });
  });

  test.each([
    ["get", "/v1/services", "per_page", true],
    ["post", "/v1/jobs/statuses", "per_page", true],
    ["get", "/v1/job/{id}/allocations", "per_page", false],
    ["put", "/v1/jobs", "queue", true],
    ["put", "/v1/var/{id}", "queue", false],
  ])("%s %s offers %s as its method declares: %s", (method, path, name, isOffered) => {
    expect(JSON.stringify(document.paths[path]?.[method]).includes(`/parameters/${name}"`)).toBe(isOffered);
  });

  test.each(["/v1/vars", "/v1/var/{id}", "/v1/jobs/statuses"])(
    "%s reshapes its message and claims no schema",
    (path) => {
      expect(document.paths[path]?.get).toHaveProperty("responses.200", { description: "Done." });
    },
  );

  test("is linked from the compatibility page", () => {
    const page = readFileSync(new URL("../../../../docs/reference/compatibility.md", import.meta.url), "utf8");
    expect(page).toContain("/v1/openapi.json");
  });
});
