// Checks what the client resolves with against the schemas that its types are made from.
import { type Client, type Route, stringify } from "@steppe/api-client";
import { expect } from "vitest";
import { describeRoutes } from "../../../packages/http/src/openapi/describe.ts";
import { nameOf, type Schema } from "../../../packages/http/src/openapi/schemas.ts";
import { ROUTES } from "../../../packages/http/src/routes.ts";
import { jobOf } from "./jobs.ts";

const { described, schemas } = describeRoutes(ROUTES);

/** Such as `Evaluation.NextEval is undefined`. As in TypeScript, an object may have further fields. */
export function mismatchesOf(route: Route, result: unknown): string[] {
  const { response } = described.find(({ methods, path }) => `${methods[0]} ${path}` === route) ?? {};
  const isJson = typeof result !== "string" && !(Symbol.asyncIterator in Object(result));
  return response && isJson ? check(response, result, route) : [];
}

function check(schema: Schema, value: unknown, place: string): string[] {
  const { $ref, anyOf, items, properties, required = [], additionalProperties: values } = schema;
  if ($ref) return check(schemas.get(nameOf($ref)) ?? {}, value, value ? nameOf($ref) : place);
  if (anyOf) {
    const ofTopic = anyOf.filter((it) => it.$ref?.endsWith(`/${Object(value).Topic}StreamEvent`));
    const each = (ofTopic.length > 0 ? ofTopic : anyOf).map((it) => check(it, value, place));
    return each.find((it) => it.length === 0) ?? each[0] ?? [];
  }
  const type = value === null ? "null" : Array.isArray(value) ? "array" : typeof value;
  const integer = schema["x-unix-nanos"] ? "bigint" : "number";
  const allowed = [schema.type ?? type].flat().map((it) => (it === "integer" ? integer : it));
  if (!allowed.includes(type)) return [`${place} is ${type}`];
  if (schema.enum?.includes(value as string) === false) return [`${place} is ${JSON.stringify(value)}`];
  if (value === null) return [];
  const fields = value as Record<string, unknown>;
  const each = items ?? values;
  if (typeof each === "object") return Object.values(fields).flatMap((it) => check(each, it, `${place}[]`));
  return Object.entries(properties ?? {}).flatMap(([name, it]) =>
    fields[name] === undefined && !required.includes(name) ? [] : check(it, fields[name], `${place}.${name}`),
  );
}

/** A field's type follows from its place, not from its name or its value. */
export async function exactIntegers({ jobs, variables, keyring }: Client): Promise<void> {
  const Items = { CreateTime: "1" };
  const Config = { command: "/bin/true", CreateTime: 1, seed: 9_000_000_001_000_000_000n };
  await jobs.register({ Job: jobOf("exact", { Meta: Items }, { Count: 0 }, { Config }) });
  const Job = await jobs.get("exact");
  expect(Job).toMatchObject({ SubmitTime: expect.any(BigInt), Meta: Items });
  expect(Job.TaskGroups?.[0]?.Tasks?.[0]?.Config?.CreateTime).toBe(1);
  expect(stringify(Job)).toContain(`"seed":${Config.seed}`);
  await jobs.register({ Job });
  expect(await jobs.get("exact")).toMatchObject({ Version: 0, TaskGroups: Job.TaskGroups });

  const { CreateTime } = await variables.write("exact", { Items });
  const conflictAt = (path: string) => expect(variables.write(path, { Items }, { query: { cas: 1 } })).rejects;
  await conflictAt("exact").toMatchObject({ body: { CreateTime, Items } });
  await conflictAt("absent").toMatchObject({ body: { CreateTime: 0n } });
  expect((await keyring.list()).map(({ PublishTime }) => PublishTime)).toContain(0n);
}
