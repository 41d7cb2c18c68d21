import { isUtf8 } from "node:buffer";
import { JsonNumber, own, parseJson, SteppeError } from "@steppe/model";

/** A JSON object as it came. */
export type Fields = Readonly<Record<string, unknown>>;

// Deeper than any job; the limit keeps every later walk over the value within the stack.
const MAX_DEPTH = 100;

/** A JSON object from a body; `null` is an empty one. Throws `invalid` with what is wrong. */
export function parseObject(body: Buffer): Fields {
  // Counted first: the parser takes seconds for millions of brackets.
  if (isDeep(body)) throw new SteppeError("invalid", `Invalid JSON: nested deeper than ${MAX_DEPTH} levels`);
  const value = parsed(textOf(body));
  if (value === null) return {};
  if (typeof value === "object" && !Array.isArray(value)) return value as Fields;
  throw new SteppeError("invalid", "Request body must be a JSON object");
}

function parsed(text: string): unknown {
  try {
    return parseJson(text);
  } catch (error) {
    // The parser's words name the position, and quote only what the client sent.
    throw new SteppeError("invalid", `Invalid JSON: ${(error as Error).message}`, { cause: error });
  }
}

/** Without the mark that some editors set before the text. */
function textOf(body: Buffer): string {
  if (isUtf16(body)) throw new SteppeError("invalid", "Request body is encoded in UTF-16; it must be UTF-8");
  if (!isUtf8(body)) throw new SteppeError("invalid", "Request body is not encoded in UTF-8");
  const text = body.toString("utf8");
  return text.startsWith("\ufeff") ? text.slice(1) : text;
}

/** By its mark, or by the half of its first character that is 0. */
function isUtf16([first, second]: Buffer): boolean {
  return (first === 0xff && second === 0xfe) || (first === 0xfe && second === 0xff) || first === 0 || second === 0;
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

/** Empty when absent or null. Each of these throws `invalid`, in Go's words, for a value of another type. */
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

/** The field of that name, else one that differs in case only, as the API matches names. */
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
