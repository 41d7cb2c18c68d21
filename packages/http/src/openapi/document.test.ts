import { readFileSync } from "node:fs";
import { Validator } from "@seriousme/openapi-schema-validator";
import { describe, expect, test } from "vitest";
import { operationsOf } from "../route.ts";
import { ROUTES } from "../routes.ts";
import { createWorld } from "../testing/world.ts";
import { openApiDocument } from "./document.ts";
import type { Schema } from "./schemas.ts";

interface Parameter {
  readonly $ref?: string;
  readonly name?: string;
  readonly description?: string;
}

interface Operation {
  readonly operationId: string;
  readonly parameters: readonly Parameter[];
  readonly responses: Readonly<Record<string, object>>;
}

interface Document {
  readonly paths: Readonly<Record<string, Readonly<Record<string, Operation>>>>;
  readonly components: {
    readonly schemas: Readonly<Record<string, Schema>>;
    readonly parameters: Readonly<Record<string, Parameter>>;
  };
}

const document = openApiDocument(ROUTES, "1.2.3") as Document;
const operations = Object.entries(document.paths).flatMap(([path, methods]) =>
  Object.entries(methods).map(([method, it]) => [`${method.toUpperCase()} ${path}`, it] as const),
);
const described = operations.map(([name]) => name);
const properties = propertiesIn(document, []);

/** The properties of all schemas at any depth, each with its path. */
function propertiesIn(value: unknown, path: readonly string[]): (readonly [path: string, schema: Schema])[] {
  if (typeof value !== "object" || value === null) return [];
  return Object.entries(value).flatMap(([key, child]) => {
    if (key !== "properties") return propertiesIn(child, [...path, key]);
    return Object.entries<Schema>(child).flatMap(([name, it]) => [
      [[...path, name].join("."), it] as const,
      ...propertiesIn(it, [...path, name]),
    ]);
  });
}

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

  test("takes a token in either header, or none", () => {
    expect(document).toMatchObject({
      security: [{ token: [] }, { bearer: [] }, {}],
      components: { securitySchemes: { token: { name: "X-Nomad-Token" }, bearer: { scheme: "bearer" } } },
    });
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

  test("every operation has a success response, unless its route always fails", () => {
    const failing = ROUTES.filter(({ returns }) => returns === false).flatMap(operationsOf);
    // 202 is only the receipt of a queued write.
    const succeeds = ({ responses }: Operation) => Object.keys(responses).some((it) => /^(?!202)[123]/.test(it));
    const without = operations.filter(([, it]) => !succeeds(it)).map(([name]) => name);
    expect(without.sort()).toEqual(failing.map(({ method, path }) => `${method} ${path}`).sort());
  });

  test("every property has a description", () => {
    expect(properties.map(([path]) => path)).toContain("components.schemas.JobStreamEvent.Payload.Job");
    expect(properties.filter(([, { description }]) => !description).map(([path]) => path)).toEqual([]);
  });

  test("every parameter has a description", () => {
    const own = operations.flatMap(([name, { parameters }]) => parameters.map((it) => [name, it] as const));
    const all = [...Object.entries(document.components.parameters), ...own].filter(([, it]) => !it.$ref);
    expect(all.filter(([, it]) => !it.description).map(([where, it]) => `${where}: ${it.name}`)).toEqual([]);
  });

  test("every status lists its values", () => {
    const isText = ({ type }: Schema) => [type].flat().includes("string");
    const statuses = properties.filter(([path, it]) => /(status|state|eligibility)$/i.test(path) && isText(it));
    expect(statuses.filter(([, it]) => it.enum === undefined).map(([path]) => path)).toEqual([
      // A parameter of OIDC, whose value is opaque.
      "components.schemas.AclOidcCompleteAuthRequest.State",
    ]);
  });

  test("is linked from the compatibility page", () => {
    const page = readFileSync(new URL("../../../../docs/reference/compatibility.md", import.meta.url), "utf8");
    expect(page).toContain("/v1/openapi.json");
  });
});
