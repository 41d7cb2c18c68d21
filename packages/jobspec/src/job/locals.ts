import { setOwn } from "@steppe/model";
import type { Attribute, Body, Expression, Step, TemplatePart } from "../hcl/ast.ts";
import { evaluate, type Scope } from "../hcl/evaluate.ts";
import { BodyReader } from "../hcl/reader.ts";
import { errorAt } from "../hcl/source.ts";
import type { Value } from "../hcl/value.ts";

/**
 * The scope with the file's `local` values. They may refer to each other in any order, but not in a
 * circle.
 */
export function withLocals(file: Body, scope: Scope): Scope {
  const attributes = new Map<string, Attribute>();
  for (const { body } of new BodyReader(file).blocks("locals")) {
    for (const attribute of body.attributes.values()) {
      if (attributes.has(attribute.name)) throw errorAt(attribute.at, `local "${attribute.name}" is set twice`);
      attributes.set(attribute.name, attribute);
    }
    for (const { at } of body.blocks) throw errorAt(at, "a locals block can contain only assignments: name = value");
  }
  // Filled while it is in use: a copy for each of ten thousand locals would hold fifty million values.
  const values: { [name: string]: Value } = {};
  const inner: Scope = { ...scope, variables: new Map([...scope.variables, ["local", values]]) };
  for (const name of inOrder(attributes))
    setOwn(values, name, evaluate((attributes.get(name) as Attribute).value, inner));
  return inner;
}

/** Each behind those that it refers to. With a path of its own, as a long chain would exhaust the stack. */
function* inOrder(attributes: ReadonlyMap<string, Attribute>): Generator<string> {
  const done = new Set<string>();
  const open = new Set<string>();
  const path: { readonly name: string; readonly needs: Iterator<string> }[] = [];
  const enter = (name: string): void => {
    const attribute = attributes.get(name);
    if (attribute === undefined || done.has(name)) return;
    if (open.has(name)) throw errorAt(attribute.at, `local "${name}" depends on itself`);
    open.add(name);
    path.push({ name, needs: localsIn(attribute.value) });
  };
  for (const first of attributes.keys()) {
    enter(first);
    for (let last = path.at(-1); last !== undefined; last = path.at(-1)) {
      const need = last.needs.next();
      if (need.done !== true) {
        enter(need.value);
        continue;
      }
      path.pop();
      open.delete(last.name);
      done.add(last.name);
      yield last.name;
    }
  }
}

/** Names that follow `local.` anywhere in an expression. */
function* localsIn(expression: Expression): Generator<string> {
  if (isLocals(expression))
    throw errorAt(expression.at, 'a local cannot refer to "local" as a whole; use local.<name>');
  if (expression.kind === "traversal" && isLocals(expression.target)) {
    for (const step of expression.steps)
      yield* step.kind === "attribute" ? [] : expressionsOfStep(step).flatMap((it) => [...localsIn(it)]);
    const [first] = expression.steps;
    if (first?.kind === "attribute") yield first.name;
    return;
  }
  for (const part of partsOf(expression)) yield* localsIn(part);
}

function isLocals(expression: Expression): boolean {
  return expression.kind === "variable" && expression.name === "local";
}

function partsOf(expression: Expression): readonly Expression[] {
  switch (expression.kind) {
    case "literal":
    case "variable":
      return [];
    case "template":
      return expression.parts.flatMap(expressionsIn);
    case "tuple":
      return expression.items;
    case "object":
      return expression.entries.flatMap(({ key, value }) => [key, value]);
    case "traversal":
      return [expression.target, ...expression.steps.flatMap(expressionsOfStep)];
    case "call":
      return expression.args;
    case "unary":
      return [expression.operand];
    case "binary":
      return [expression.first, ...expression.rest.map(({ operand }) => operand)];
    case "conditional":
      return [expression.condition, expression.yes, expression.no];
    case "for":
      return [expression.collection, expression.key, expression.value, expression.condition].filter(
        (it) => it !== undefined,
      );
    case "parentheses":
      return [expression.inner];
  }
}

function expressionsOfStep(step: Step): Expression[] {
  if (step.kind === "index") return [step.key];
  return step.kind === "splat" ? step.steps.flatMap(expressionsOfStep) : [];
}

function expressionsIn(part: TemplatePart): Expression[] {
  switch (part.kind) {
    case "text":
      return [];
    case "interpolation":
      return [part.value];
    case "if":
      return [part.condition, ...part.yes.flatMap(expressionsIn), ...part.no.flatMap(expressionsIn)];
    case "for":
      return [part.collection, ...part.body.flatMap(expressionsIn)];
  }
}
