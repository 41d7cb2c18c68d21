import { own, SteppeError } from "@steppe/model";
import { didYouMean } from "@steppe/model/did-you-mean";
import { calculate, negated } from "./arithmetic.ts";
import type { BinaryOperator, Expression, ForExpression, Step, TemplatePart } from "./ast.ts";
import { type Budget, costOf, spend } from "./budget.ts";
import type { HclFunction } from "./functions.ts";
import { errorAt, type Place, PlacedError } from "./source.ts";
import {
  describe,
  equal,
  isList,
  isObject,
  sortedKeys,
  toBool,
  toInteger,
  toList,
  toNumeric,
  toText,
  type Value,
} from "./value.ts";

/** What names mean. A function that is not there is an error at its place, and so is a variable. */
export interface Scope {
  readonly variables: ReadonlyMap<string, Value>;
  readonly functions: ReadonlyMap<string, HclFunction>;
  /**
   * Node agents fill in `${attr.kernel.name}` and their like when a task starts: a reference whose first name is no
   * variable here stays the text that it is.
   */
  readonly keepsUnknown?: boolean;
  /** Inside `try` and `can`, which may fail a million times: no time is spent on suggestions. */
  readonly discardsErrors?: boolean;
  /** What may still be spent with it and with the scopes made of it. Without one: anything. */
  readonly budget?: Budget;
}

export const EMPTY_SCOPE: Scope = { variables: new Map(), functions: new Map() };

/**
 * The value of an expression. Pure. Recursion is as deep as the source is nested, which the parser limits.
 * @throws SteppeError `invalid` with the place of the part that has no value
 */
export function evaluate(expression: Expression, scope: Scope): Value {
  spend(scope.budget, 1, expression.at);
  switch (expression.kind) {
    case "literal":
      return expression.value;
    case "parentheses":
      return evaluate(expression.inner, scope);
    case "template":
      return evaluateTemplate(expression.parts, scope, expression.at);
    case "tuple":
      return expression.items.map((item) => evaluate(item, scope));
    case "object":
      return Object.fromEntries(
        expression.entries.map(({ key, value }) => [
          at(key, () => toText(evaluate(key, scope))),
          evaluate(value, scope),
        ]),
      );
    case "variable":
    case "traversal": {
      const unknown = unknownReference(expression, scope);
      if (unknown !== undefined) return `\${${unknown}}`;
      if (expression.kind === "variable") return lookUp(expression.name, scope, expression.at);
      return walk(evaluate(expression.target, scope), expression.steps, scope);
    }
    case "call":
      return call(expression, scope);
    case "unary":
      return at(expression, () => {
        const operand = evaluate(expression.operand, scope);
        return expression.operator === "!" ? !toBool(operand) : negated(toNumeric(operand));
      });
    case "binary":
      return expression.rest.reduce(
        (left, { operator, operand }) => operate(left, operator, operand, scope),
        evaluate(expression.first, scope),
      );
    case "conditional":
      return at(expression.condition, () => toBool(evaluate(expression.condition, scope)))
        ? evaluate(expression.yes, scope)
        : evaluate(expression.no, scope);
    case "for":
      return evaluateFor(expression, scope);
  }
}

/** Gives errors that have no place yet this one. */
function at<T>(node: { readonly at: Place }, compute: () => T, context = ""): T {
  try {
    return compute();
  } catch (cause) {
    if (!(cause instanceof SteppeError) || cause instanceof PlacedError) throw cause;
    throw errorAt(node.at, context + cause.message, { cause });
  }
}

function refuse(place: Place, message: string): never {
  throw errorAt(place, message);
}

function hint(name: string, known: object, { discardsErrors }: Scope): string {
  if (discardsErrors) return "";
  return didYouMean(name, known instanceof Map ? known.keys() : Object.keys(known));
}

function lookUp(name: string, scope: Scope, place: Place): Value {
  const value = scope.variables.get(name);
  if (value === undefined) return refuse(place, `unknown variable "${name}"${hint(name, scope.variables, scope)}`);
  return value;
}

/** A reference to what only a node knows, in the form it is written in; undefined for all other expressions. */
function unknownReference(expression: Expression, scope: Scope): string | undefined {
  if (scope.keepsUnknown !== true) return undefined;
  if (expression.kind === "variable") return scope.variables.has(expression.name) ? undefined : expression.name;
  if (expression.kind !== "traversal") return undefined;
  const target = unknownReference(expression.target, scope);
  const steps = target === undefined ? [] : expression.steps.map(stepText);
  return target === undefined || steps.includes(undefined) ? undefined : target + steps.join("");
}

function stepText(step: Step): string | undefined {
  if (step.kind === "attribute") return `.${step.name}`;
  return step.kind === "index" && step.key.kind === "literal" ? `[${JSON.stringify(step.key.value)}]` : undefined;
}

function call(expression: Expression & { kind: "call" }, scope: Scope): Value {
  const { name } = expression;
  if (name === "try" || name === "can") return attempt(name, expression, scope);
  const implementation = scope.functions.get(name);
  if (implementation === undefined)
    return refuse(expression.at, `unknown function "${name}"${hint(name, scope.functions, scope)}`);
  const args = expression.args.map((arg) => evaluate(arg, scope));
  for (const arg of args) spend(scope.budget, TAKES_A_PART.has(name) ? costOfText(arg) : costOf(arg), expression.at);
  const result = at(
    expression,
    () => {
      const last = expression.expandLast ? toList(args.pop() ?? null) : [];
      return withinMemory(() => implementation([...args, ...last]));
    },
    `${name}: `,
  );
  spend(scope.budget, costOf(result), expression.at);
  return result;
}

/** Functions that do not go through all of a list or an object. */
const TAKES_A_PART = new Set(["length", "element", "lookup", "coalesce", "coalescelist"]);

function costOfText(value: Value): number {
  return typeof value === "string" ? costOf(value) : 0;
}

/** Strings and lists of one value end somewhere; the engine throws RangeError there. */
function withinMemory<T>(compute: () => T): T {
  try {
    return compute();
  } catch (cause) {
    if (cause instanceof RangeError) throw new SteppeError("invalid", "the result is too large", { cause });
    throw cause;
  }
}

/** The two functions whose arguments may fail: `try` gives the first that does not, `can` whether one does not. */
function attempt(name: "try" | "can", { args, at }: Expression & { kind: "call" }, scope: Scope): Value {
  for (const arg of args) {
    try {
      const value = evaluate(arg, { ...scope, discardsErrors: true });
      return name === "can" ? true : value;
    } catch (error) {
      if (!(error instanceof SteppeError)) throw error;
      // It tells its line, for which the text was gone through.
      spend(scope.budget, arg.at.source.text.length / 1000, arg.at);
    }
  }
  return name === "can" ? false : refuse(at, "try: every argument failed to evaluate");
}

function operate(left: Value, operator: BinaryOperator, operand: Expression, scope: Scope): Value {
  return at(operand, () => {
    if (operator === "&&") return toBool(left) && toBool(evaluate(operand, scope));
    if (operator === "||") return toBool(left) || toBool(evaluate(operand, scope));
    const right = evaluate(operand, scope);
    if (operator === "==" || operator === "!=") {
      spend(scope.budget, Math.min(costOf(left), costOf(right)), operand.at);
      return equal(left, right) === (operator === "==");
    }
    return calculate(toNumeric(left), operator, toNumeric(right));
  });
}

function walk(target: Value, steps: readonly Step[], scope: Scope): Value {
  return steps.reduce((value, step) => take(value, step, scope), target);
}

function take(value: Value, step: Step, scope: Scope): Value {
  switch (step.kind) {
    case "attribute":
      return member(value, step.name, step.at, scope);
    case "index":
      return element(value, evaluate(step.key, scope), step.at, scope);
    case "splat":
      return splat(value).map((item) => walk(item, step.steps, scope));
  }
}

/** A splat over something that is no list takes it as a list of one, and null as none. */
function splat(value: Value): readonly Value[] {
  if (isList(value)) return value;
  return value === null ? [] : [value];
}

function member(value: Value, name: string, place: Place, scope: Scope): Value {
  if (!isObject(value)) return refuse(place, `${describe(value)} has no attribute "${name}"`);
  return Object.hasOwn(value, name)
    ? (own(value, name) ?? null)
    : refuse(place, `the object has no attribute "${name}"${hint(name, value, scope)}`);
}

function element(value: Value, key: Value, place: Place, scope: Scope): Value {
  if (isObject(value))
    return member(
      value,
      at({ at: place }, () => toText(key)),
      place,
      scope,
    );
  if (!isList(value)) return refuse(place, `${describe(value)} cannot be indexed`);
  const index = at({ at: place }, () => toInteger(key));
  const found = value[index];
  return found === undefined
    ? refuse(place, `index ${index} is out of range for a list of length ${value.length}`)
    : found;
}

type Pair = readonly [key: Value, value: Value];

function pairsOf(value: Value, place: Place): readonly Pair[] {
  if (isList(value)) return value.map((item, i) => [i, item]);
  if (isObject(value)) return sortedKeys(value).map((key) => [key, own(value, key) ?? null]);
  return refuse(place, `expected a list or an object to iterate over, got ${describe(value)}`);
}

function withLoopVariables(
  scope: Scope,
  loop: { keyName: string | undefined; valueName: string },
  [key, value]: Pair,
): Scope {
  const variables = new Map(scope.variables);
  if (loop.keyName !== undefined) variables.set(loop.keyName, key);
  variables.set(loop.valueName, value);
  return { ...scope, variables };
}

function evaluateFor(loop: ForExpression & { readonly at: Place }, scope: Scope): Value {
  const { condition, key } = loop;
  const list: Value[] = [];
  const groups = new Map<string, Value[]>();
  for (const pair of pairsOf(evaluate(loop.collection, scope), loop.collection.at)) {
    const inner = withLoopVariables(scope, loop, pair);
    if (condition !== undefined && !at(condition, () => toBool(evaluate(condition, inner)))) continue;
    const name = key === undefined ? undefined : at(key, () => toText(evaluate(key, inner)));
    const value = evaluate(loop.value, inner);
    const group = name === undefined ? list : groups.get(name);
    if (name === undefined || group === undefined) {
      if (name === undefined) list.push(value);
      else groups.set(name, [value]);
    } else if (loop.grouped) group.push(value);
    else refuse((key as Expression).at, `duplicate key "${name}"; write "..." after the value to group by key`);
  }
  if (key === undefined) return list;
  return Object.fromEntries([...groups].map(([name, values]) => [name, loop.grouped ? values : (values[0] ?? null)]));
}

function evaluateTemplate(parts: readonly TemplatePart[], scope: Scope, place: Place): Value {
  const [only] = parts;
  // "${x}" alone is x itself, of whatever kind.
  if (parts.length === 1 && only?.kind === "interpolation") return interpolated(only, scope);
  return at({ at: place }, () => withinMemory(() => render(parts, scope, place)));
}

function interpolated(part: TemplatePart & { kind: "interpolation" }, scope: Scope): Value {
  return unknownReference(part.value, scope) === undefined ? evaluate(part.value, scope) : part.written;
}

function render(parts: readonly TemplatePart[], scope: Scope, place: Place): string {
  return parts.map((part) => renderPart(part, scope, place)).join("");
}

function renderPart(part: TemplatePart, scope: Scope, place: Place): string {
  const text = textOfPart(part, scope, place);
  spend(scope.budget, costOf(text), place);
  return text;
}

function textOfPart(part: TemplatePart, scope: Scope, place: Place): string {
  switch (part.kind) {
    case "text":
      return part.text;
    case "interpolation":
      return at(part.value, () => toText(interpolated(part, scope)));
    case "if": {
      const holds = at(part.condition, () => toBool(evaluate(part.condition, scope)));
      return render(holds ? part.yes : part.no, scope, place);
    }
    case "for":
      return pairsOf(evaluate(part.collection, scope), part.collection.at)
        .map((pair) => render(part.body, withLoopVariables(scope, part, pair), place))
        .join("");
  }
}
