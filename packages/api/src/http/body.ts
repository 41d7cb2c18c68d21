import { decodeUtf8, JsonNumber, own, parseJson, SteppeError } from "@steppe/model";

/** A parsed JSON object whose fields are not validated yet. */
export type Fields = Readonly<Record<string, unknown>>;

// Deeper than any job; the limit keeps every later walk over the value within the stack.
const MAX_DEPTH = 100;

/** Parses a body as a JSON object; `null` counts as `{}`. Throws `invalid` with the reason. */
export function parseObject(body: Buffer): Fields {
  // Check the depth before parsing: the parser takes seconds for millions of brackets.
  if (isDeep(body)) throw new SteppeError("invalid", `Invalid JSON: nested deeper than ${MAX_DEPTH} levels`);
  const value = parsed(decodeUtf8(body, "Request body", { remedy: "send it as UTF-8" }));
  if (value === null) return {};
  if (typeof value === "object" && !Array.isArray(value)) return value as Fields;
  throw new SteppeError("invalid", "Request body must be a JSON object");
}

function parsed(text: string): unknown {
  try {
    return parseJson(text);
  } catch (error) {
    // The parser's message gives the position, and is safe to return: it quotes only the client's input.
    throw new SteppeError("invalid", `Invalid JSON: ${(error as Error).message}`, { cause: error });
  }
}

function isDeep(body: Buffer): boolean {
  let depth = 0;
  let isString = false;
  for (let i = 0; i < body.length; i++) {
    const byte = body[i];
    if (isString) {
      if (byte === BACKSLASH) i++;
      else if (byte === QUOTE) isString = false;
    } else if (byte === QUOTE) isString = true;
    else if (byte === LIST || byte === OBJECT) {
      depth++;
      if (depth > MAX_DEPTH) return true;
    } else if (byte === LIST_END || byte === OBJECT_END) depth--;
  }
  return false;
}

const [QUOTE, BACKSLASH, LIST, LIST_END, OBJECT, OBJECT_END] = Buffer.from('"\\[]{}');

/** Empty if the field is absent or null. All field readers throw `invalid`, in Go's wording, for a wrong type. */
export function stringField(message: string, fields: Fields, name: string): string {
  const value = find(fields, name) ?? "";
  if (typeof value !== "string") throw mismatch(value, `${message}.${name}`, "string");
  return value;
}

export function boolField(message: string, fields: Fields, name: string): boolean {
  const value = find(fields, name) ?? false;
  if (typeof value !== "boolean") throw mismatch(value, `${message}.${name}`, "bool");
  return value;
}

export function objectField(message: string, fields: Fields, name: string): Fields {
  const value = find(fields, name) ?? {};
  if (typeof value !== "object" || Array.isArray(value)) throw mismatch(value, `${message}.${name}`, name);
  return value as Fields;
}

/** A field that maps names to strings. */
export function mapField(message: string, fields: Fields, name: string): Record<string, string> {
  const map = objectField(message, fields, name);
  for (const value of Object.values(map)) {
    if (typeof value !== "string") throw mismatch(value, `${message}.${name}`, "string");
  }
  return { ...map } as Record<string, string>;
}

/** Looks up a field by its exact name, and then case-insensitively, as Nomad does. */
function find(fields: Fields, name: string): unknown {
  if (Object.hasOwn(fields, name)) return own(fields, name);
  const lower = name.toLowerCase();
  const key = Object.keys(fields).find((it) => it.toLowerCase() === lower);
  return key === undefined ? undefined : own(fields, key);
}

function mismatch(value: unknown, path: string, type: string): SteppeError {
  const got = Array.isArray(value)
    ? "array"
    : typeof value === "boolean"
      ? "bool"
      : value instanceof JsonNumber
        ? "number"
        : typeof value;
  return new SteppeError("invalid", `json: cannot unmarshal ${got} into Go struct field ${path} of type ${type}`);
}
