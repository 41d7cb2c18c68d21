import { SteppeError } from "@steppe/model";
import { didYouMean } from "@steppe/model/did-you-mean";
import type { Attribute, Body, Expression } from "../hcl/ast.ts";
import { evaluate, type Scope } from "../hcl/evaluate.ts";
import { parseHcl, parseHclExpression } from "../hcl/parse.ts";
import { BodyReader, type ReadBlock } from "../hcl/reader.ts";
import { errorAt, type Place, PlacedError, type Source } from "../hcl/source.ts";
import { toBool, toNumeric, toText, type Value } from "../hcl/value.ts";
import { type Convert, typeOf } from "./variable-type.ts";

export interface GivenVariables {
  /** Variables files: assignments `name = value`, later ones stronger. */
  readonly files?: readonly Source[];
  /** Values as they stand on a command line, stronger than files. */
  readonly texts?: ReadonlyMap<string, string>;
  /** Written like those, weaker than files; may have variables of other job files. */
  readonly environment?: ReadonlyMap<string, string>;
  /** Refuse what the job file does not declare. One variables file may serve several job files, so default false. */
  readonly isStrict?: boolean;
}

/**
 * The values of a file's variables: those given, else their defaults.
 * @throws SteppeError `invalid` for a variable without a value, or with one that its type or its
 *   validation refuses
 */
export function variableValues(file: Body, given: GivenVariables, scope: Scope): { readonly [name: string]: Value } {
  const assigned = assignments(given.files ?? []);
  const values = new Map<string, Value>();
  const reader = new BodyReader(file);
  for (const block of [...reader.blocks("variable", 1), ...reader.blocks("variables").flatMap(eachByItself)]) {
    const name = block.labels[0] as string;
    if (values.has(name)) throw errorAt(block.at, `variable "${name}" is declared twice`);
    const text = given.texts?.get(name) ?? (assigned.has(name) ? undefined : given.environment?.get(name));
    values.set(name, valueOfVariable(name, block, assigned.get(name)?.value, text, scope));
  }
  if (given.isStrict) refuseUndeclared(values, assigned, given.texts);
  return Object.fromEntries(values);
}

/** `variables { a = 1 }` as `variable "a" { default = 1 }`. */
function eachByItself({ body }: ReadBlock): ReadBlock[] {
  for (const { at } of body.blocks) throw errorAt(at, "a variables block can contain only assignments: name = default");
  return [...body.attributes.values()].map(({ name, value, at }) => {
    const attributes = new Map([["default", { name: "default", value, at }]]);
    return { labels: [name], body: { at, attributes, blocks: [] }, at };
  });
}

/** What the files assign, by name. */
export function assignments(files: readonly Source[]): ReadonlyMap<string, Attribute> {
  const assigned = new Map<string, Attribute>();
  for (const { text, filename } of files) {
    const { blocks, attributes } = parseHcl(text, filename);
    for (const block of blocks) throw errorAt(block.at, "a variables file can contain only assignments: name = value");
    for (const [name, attribute] of attributes) assigned.set(name, attribute);
  }
  return assigned;
}

function refuseUndeclared(
  declared: ReadonlyMap<string, Value>,
  assigned: ReadonlyMap<string, Attribute>,
  texts: ReadonlyMap<string, string> = new Map(),
): void {
  const why = (name: string) => `the job file does not declare it${didYouMean(name, declared.keys())}`;
  for (const { name, at } of assigned.values()) {
    if (!declared.has(name)) throw errorAt(at, `Undefined variable "${name}": ${why(name)}`);
  }
  const unknown = [...texts.keys()].find((name) => !declared.has(name));
  if (unknown !== undefined) throw new SteppeError("invalid", `Undefined -var variable "${unknown}": ${why(unknown)}`);
}

function valueOfVariable(
  name: string,
  block: ReadBlock,
  given: Expression | undefined,
  text: string | undefined,
  scope: Scope,
): Value {
  const reader = new BodyReader(block.body);
  const type = reader.attribute("type")?.value;
  const fallback = reader.attribute("default")?.value;
  const nullable = reader.attribute("nullable")?.value;
  for (const option of ["description", "sensitive"]) reader.attribute(option);
  const validations = reader.blocks("validation");
  for (const { name, at } of reader.unknown())
    throw errorAt(at, `"${name}" is not expected in a variable block${reader.hint(name)}`);
  const source = given ?? fallback;
  if (source === undefined && text === undefined) {
    const how = "A used variable must be set or have a default value";
    throw errorAt(block.at, `Unset variable "${name}"; ${how}`);
  }
  const absent = fallback === undefined ? null : evaluate(fallback, scope);
  const convert = type === undefined ? likeDefault(absent) : typeOf(type, scope);
  const at = source?.at ?? block.at;
  const isText = type === undefined ? isPlain(absent) : type.kind === "variable" && /^(string|number)$/.test(type.name);
  const raw = text === undefined ? evaluate(source as Expression, scope) : valueOfText(name, text, isText, scope);
  const value = converted(name, raw, convert, at);
  const mayBeNull = nullable === undefined || toBool(evaluate(nullable, scope));
  if (value === null && !mayBeNull) throw errorAt(at, `variable "${name}" must not be null`);
  for (const validation of validations) validate(name, value, validation, scope);
  return value;
}

/** On a command line strings have no quotes; lists, maps and bools are written as in a file. */
function valueOfText(name: string, text: string, isText: boolean, scope: Scope): Value {
  return isText ? text : evaluate(parseHclExpression(text, `<value for var.${name}>`), scope);
}

/** Strings, numbers, and variables of which nothing is said. */
function isPlain(value: Value): boolean {
  return value === null || (typeof value !== "object" && typeof value !== "boolean");
}

/** Without a type, a variable has that of its default. */
function likeDefault(value: Value): Convert {
  if (typeof value === "string") return (given) => (given === null ? null : toText(given));
  return typeof value === "number" ? (given) => (given === null ? null : toNumeric(given)) : (given) => given;
}

function converted(name: string, value: Value, convert: Convert, at: Place): Value {
  try {
    return convert(value);
  } catch (cause) {
    if (!(cause instanceof SteppeError) || cause instanceof PlacedError) throw cause;
    throw errorAt(at, `Invalid value for variable "${name}": ${cause.message}`, { cause });
  }
}

function validate(name: string, value: Value, { body, at }: ReadBlock, scope: Scope): void {
  const reader = new BodyReader(body);
  const condition = reader.attribute("condition")?.value;
  const message = reader.attribute("error_message")?.value;
  if (condition === undefined || message === undefined) {
    throw errorAt(at, 'a validation needs "condition" and "error_message"');
  }
  const inner: Scope = { ...scope, variables: new Map([...scope.variables, ["var", { [name]: value }]]) };
  if (toBool(evaluate(condition, inner))) return;
  throw errorAt(condition.at, `Invalid value for variable "${name}": ${toText(evaluate(message, inner))}`);
}
