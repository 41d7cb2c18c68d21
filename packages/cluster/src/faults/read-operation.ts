// An operation injects or ends a fault. It has two written forms: JSON, and a command line such as `cut eu -from us`.
import { didYouMean } from "@steppe/model/did-you-mean";
import { OPERATION_KINDS, OPERATIONS, type Operation } from "./operations.ts";
import { type Parameter, VALUE_TYPES, type Value } from "./parameters.ts";

/** Validates an operation given as JSON. Throws with the name of the field that is wrong. */
export function readOperation(value: unknown): Operation {
  if (typeof value !== "object" || value === null) throw new Error("an operation must be an object with a kind field");
  const given = new Map<string, unknown>(Object.entries(value));
  const kind = OPERATION_KINDS.find((it) => it === given.get("kind"));
  if (kind === undefined)
    throw new Error(
      `kind must be one of ${OPERATION_KINDS.join(", ")}${didYouMean(String(given.get("kind")), OPERATION_KINDS)}`,
    );
  const { parameters } = OPERATIONS[kind];
  const known = ["kind", ...parameters.map(({ field }) => field)];
  for (const [field, it] of given) {
    // Ignore empty unknown fields: a client that uses one struct for all kinds sends its unused fields as zero values.
    if (it && !known.includes(field))
      throw new Error(`${kind} has no field ${field}: expected one of ${known.join(", ")}${didYouMean(field, known)}`);
  }
  const fields = parameters.flatMap(({ field, type, isRequired, default: fallback }) => {
    const it = given.get(field) ?? fallback;
    if (it === undefined && !isRequired) return [];
    if (!VALUE_TYPES[type].accepts(it)) throw new Error(`${field} must be ${VALUE_TYPES[type].expected}`);
    return [[field, it]];
  });
  const operation: Operation = { kind, ...Object.fromEntries(fields) };
  const mistake = OPERATIONS[kind].mistake?.(operation);
  if (mistake !== undefined) throw new Error(mistake);
  return operation;
}

/** Parses an operation in the syntax of `steppe cluster`. Throws if it is invalid. */
export function parseOperation(line: string | readonly string[]): Operation {
  const [verb = "", ...words] = typeof line === "string" ? line.trim().split(/\s+/) : line;
  const kind = OPERATION_KINDS.find((it) => it === verb);
  if (kind === undefined)
    throw new Error(
      `unknown operation ${JSON.stringify(verb)}: expected one of ${OPERATION_KINDS.join(", ")}${didYouMean(verb, OPERATION_KINDS)}`,
    );
  const { parameters } = OPERATIONS[kind];
  const texts = assignWords(kind, parameters, words);
  const fields = parameters.map((it) => [it.field, parseValue(kind, it, texts.get(it))]);
  return readOperation({ kind, ...Object.fromEntries(fields) });
}

/** The command line that `parseOperation` reads as this operation. */
export function formatOperation(operation: Operation): string {
  const values = new Map<string, Value | undefined>(Object.entries(operation));
  const words = OPERATIONS[operation.kind].parameters.flatMap(({ field, flag, type, default: fallback }) => {
    const value = values.get(field);
    if (value === undefined || value === fallback) return [];
    if (type === "switch") return value ? [`-${flag}`] : [];
    const text = VALUE_TYPES[type].format(value);
    return flag === undefined ? [text] : [`-${flag}`, text];
  });
  return [operation.kind, ...words].join(" ");
}

function assignWords(kind: string, parameters: readonly Parameter[], words: readonly string[]): Map<Parameter, string> {
  const texts = new Map<Parameter, string>();
  const positional = parameters.filter(({ flag }) => flag === undefined);
  const left = [...words];
  for (let word = left.shift(); word !== undefined; word = left.shift()) {
    const [, name, inline] = /^--?([a-z][\w-]*)(?:=(.*))?$/is.exec(word) ?? [];
    if (name === undefined) {
      const parameter = positional.shift();
      if (parameter === undefined) throw new Error(`unexpected argument ${JSON.stringify(word)}`);
      texts.set(parameter, word);
    } else {
      const parameter = parameters.find(({ flag }) => flag === name);
      if (parameter === undefined) {
        const known = parameters.flatMap(({ flag }) => flag ?? []);
        throw new Error(`${kind} has no option -${name}${didYouMean(name, known, (it) => `-${it}`)}`);
      }
      texts.set(parameter, inline ?? (parameter.type === "switch" ? "true" : (left.shift() ?? "")));
    }
  }
  return texts;
}

function parseValue(kind: string, { field, flag, type, isRequired }: Parameter, text: string | undefined): unknown {
  const { expected, expectedText = expected, parse, accepts } = VALUE_TYPES[type];
  const name = flag === undefined ? `the argument "${field}"` : `-${flag}`;
  if (text === undefined) {
    if (isRequired) throw new Error(`${kind} requires ${name}: ${expectedText}`);
    return undefined;
  }
  const value = parse(text);
  if (!accepts(value)) throw new Error(`${name} must be ${expectedText}, got ${JSON.stringify(text)}`);
  return value;
}
