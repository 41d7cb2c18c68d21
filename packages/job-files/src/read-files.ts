import {
  type Body,
  BodyReader,
  EMPTY_SCOPE,
  evaluate,
  type HclFunction,
  type JobSource,
  parseHcl,
  parseJob,
} from "@steppe/jobspec";
import { createClock, createRandom } from "@steppe/runtime";
import { machineFunctions } from "./machine-functions.ts";

/** The items of a variable's file, in HCL or JSON: those of its `items` block, or all that it has. */
export function readItems(text: string, filename: string): Record<string, string> {
  const file = new BodyReader(parseHcl(text, filename));
  const blocks = [...file.blocks("items"), ...file.blocks("Items")];
  const bodies = blocks.length === 0 ? [parseHcl(text, filename)] : blocks.map(({ body }) => body);
  const options = bodies.flatMap(({ attributes }) => [...attributes.values()]);
  return Object.fromEntries(options.map(({ name, value }) => [name, String(evaluate(value, EMPTY_SCOPE))]));
}

/** The syntax tree without positions: equal for texts that differ only in layout. Throws with the place of an error. */
export function syntaxOf(text: string, filename: string): string {
  return JSON.stringify(parseEitherDialect(text, filename), (key, value) => {
    if (key === "at" || key === "written") return undefined;
    return value instanceof Map ? [...value] : typeof value === "bigint" ? String(value) : value;
  });
}

/** Agent configurations and policies are HCL 1. */
function parseEitherDialect(text: string, filename: string): Body {
  try {
    return parseHcl(text, filename);
  } catch (error) {
    try {
      return parseHcl(text, filename, { dialect: "hcl1" });
    } catch {
      throw error;
    }
  }
}

/** The job of a job file, as JSON of the API with nothing filled in. Throws with the place of what is wrong. */
export function readJob(source: JobSource): object {
  const functions = new Map<string, HclFunction>([
    ...machineFunctions(createClock(), createRandom()),
    ...(source.functions ?? []),
  ]);
  return parseJob({ ...source, functions });
}
