// A parsed template with data, to text.

import { messageOf } from "@steppe/model/text";
import type { Branch, Command, Node, Operand, Pipe } from "./ast.ts";
import { type Functions, TemplateError } from "./errors.ts";
import type { Parsed } from "./parse.ts";
import { GoMap, goString, isTrue, kindOf, sortedEntries } from "./value.ts";

export interface TemplateContext {
  readonly parsed: Parsed;
  readonly functions: Functions;
  /** Fail where a map lacks a key, rather than go on without a value. */
  readonly failsOnMissingKey: boolean;
  readonly zeroForMissingKey: boolean;
  /** Work and text are not limited. */
  readonly isTrusted: boolean;
}

/** Steps, and hundreds of characters that functions read and return: some tenths of a second. */
const WORK_MAX = 1_000_000;
/** Characters, of the result and of each value on the way to it. */
const TEXT_MAX = 16 * 2 ** 20;
const DEPTH_MAX = 200;

export function evaluate(context: TemplateContext, data: unknown): string {
  return new Evaluation(context, data).run();
}

type Leap = "break" | "continue" | undefined;

class Evaluation {
  readonly #in: TemplateContext;
  readonly #data: unknown;
  readonly #output: string[] = [];
  #length = 0;
  #work = 0;
  #depth = 0;
  #line = 1;
  #variables: { readonly name: string; value: unknown }[];

  constructor(context: TemplateContext, data: unknown) {
    this.#in = context;
    this.#data = data;
    this.#variables = [{ name: "$", value: data }];
  }

  run(): string {
    this.#walk(this.#in.parsed.body, this.#data);
    return this.#output.join("");
  }

  #fail(message: string, cause?: unknown): TemplateError {
    return new TemplateError(this.#line, message, cause === undefined ? undefined : { cause });
  }

  #spend(work: number): void {
    this.#work += work;
    if (this.#work > WORK_MAX && !this.#in.isTrusted)
      throw this.#fail(`template exceeded ${WORK_MAX.toLocaleString("en-US")} steps`);
  }

  #write(text: string): void {
    this.#length += text.length;
    this.#limit(this.#length);
    this.#output.push(text);
  }

  #limit(length: number): void {
    if (length > TEXT_MAX && !this.#in.isTrusted)
      throw this.#fail(`template produced more than ${TEXT_MAX / 2 ** 20} MiB of text`);
  }

  #walk(nodes: readonly Node[], dot: unknown): Leap {
    for (const node of nodes) {
      const leap = this.#node(node, dot);
      if (leap !== undefined) return leap;
    }
    return undefined;
  }

  #node(node: Node, dot: unknown): Leap {
    this.#spend(1);
    if (node.kind === "text") {
      this.#write(node.text);
      return undefined;
    }
    this.#line = node.line;
    switch (node.kind) {
      case "break":
      case "continue":
        return node.kind;
      case "action": {
        const value = this.#pipe(node.pipe, dot);
        if (node.pipe.variables.length === 0) this.#write(shown(value));
        return undefined;
      }
      case "template":
        this.#template(node.name, node.pipe && this.#pipe(node.pipe, dot));
        return undefined;
      case "range":
        return this.#within(() => this.#range(node, dot));
      default:
        return this.#within(() => {
          const value = this.#pipe(node.pipe, dot);
          if (!isTrue(value)) return this.#walk(node.otherwise, dot);
          return this.#walk(node.body, node.kind === "with" ? value : dot);
        });
    }
  }

  /** Variables that `work` declares are gone after it. */
  #within(work: () => Leap): Leap {
    const known = this.#variables.length;
    const leap = work();
    this.#variables.length = known;
    return leap;
  }

  #range(node: Branch, dot: unknown): Leap {
    const { variables, assigns } = node.pipe;
    const items = this.#items(this.#pipe({ ...node.pipe, variables: [] }, dot));
    let isEmpty = true;
    for (const [key, item] of items) {
      isEmpty = false;
      this.#spend(1);
      const known = this.#variables.length;
      const values = variables.length === 2 ? [key, item] : [item];
      for (const [i, name] of variables.entries()) this.#set(name, values[i], assigns);
      const leap = this.#walk(node.body, item);
      this.#variables.length = known;
      if (leap === "break") break;
    }
    return isEmpty ? this.#walk(node.otherwise, dot) : undefined;
  }

  *#items(value: unknown): Generator<readonly [unknown, unknown]> {
    if (Array.isArray(value)) {
      for (const [i, item] of value.entries()) yield [BigInt(i), item];
    } else if (value instanceof Map) yield* sortedEntries(value);
    else if (typeof value === "bigint") for (let i = 0n; i < value; i++) yield [i, i];
    else if (value !== undefined && value !== null) {
      throw this.#fail(`range can't iterate over ${goString(value)}`);
    }
  }

  #template(name: string, data: unknown): void {
    const body = this.#in.parsed.defined.get(name);
    if (body === undefined) throw this.#fail(`template ${JSON.stringify(name)} not defined`);
    if (++this.#depth > DEPTH_MAX) throw this.#fail(`template calls are nested more than ${DEPTH_MAX} levels deep`);
    const variables = this.#variables;
    this.#variables = [{ name: "$", value: data }];
    this.#walk(body, data);
    this.#variables = variables;
    this.#depth -= 1;
  }

  #set(name: string, value: unknown, assigns: boolean): void {
    const known = assigns ? this.#variables.findLast((it) => it.name === name) : undefined;
    if (known === undefined) this.#variables.push({ name, value });
    else known.value = value;
  }

  #pipe({ commands, variables, assigns }: Pipe, dot: unknown): unknown {
    let value: unknown;
    for (const [i, command] of commands.entries()) value = this.#command(command, dot, i === 0 ? [] : [value]);
    for (const name of variables) this.#set(name, value, assigns);
    return value;
  }

  /** `piped`: the result of the command before, its last argument. */
  #command([first, ...operands]: Command, dot: unknown, piped: readonly unknown[]): unknown {
    if (first === undefined) return undefined;
    if (first.kind === "function" && (first.name === "and" || first.name === "or")) {
      return this.#junction(first.name, operands, dot, piped);
    }
    return this.#operand(first, dot, () => [...operands.map((it) => this.#operand(it, dot)), ...piped]);
  }

  /** The first argument that decides, or the last one. Those behind it are not looked at. */
  #junction(name: "and" | "or", operands: readonly Operand[], dot: unknown, piped: readonly unknown[]): unknown {
    if (operands.length + piped.length === 0) throw this.#fail(`wrong number of args for ${name}: want at least 1`);
    let value: unknown;
    for (const operand of operands) {
      value = this.#operand(operand, dot);
      if (isTrue(value) === (name === "or")) return value;
    }
    return piped.length > 0 ? piped[0] : value;
  }

  #operand(operand: Operand, dot: unknown, more: () => readonly unknown[] = () => []): unknown {
    this.#spend(1);
    const { fields } = operand;
    // Arguments belong to the function, or to the method that ends a chain of fields.
    if (operand.kind === "function" && fields.length === 0) return this.#call(operand.name, more());
    const start = this.#start(operand, dot);
    const args = more();
    if (args.length > 0 && fields.length === 0) throw this.#fail("can't give argument to non-function");
    return fields.reduce((value, name, i) => this.#field(value, name, i === fields.length - 1 ? args : []), start);
  }

  #start(operand: Operand, dot: unknown): unknown {
    switch (operand.kind) {
      case "dot":
        return dot;
      case "nil":
        return undefined;
      case "constant":
        return operand.value;
      case "variable":
        return this.#variables.findLast(({ name }) => name === operand.name)?.value;
      case "function":
        return this.#call(operand.name, []);
      case "pipe":
        return this.#pipe(operand.pipe, dot);
    }
  }

  #call(name: string, args: readonly unknown[]): unknown {
    const made = Object.hasOwn(this.#in.functions, name) ? this.#in.functions[name] : undefined;
    if (made === undefined) throw this.#fail(`function ${JSON.stringify(name)} not defined`);
    // What it reads is looked through, as is what it returns.
    for (const arg of args) this.#spend(workOf(arg));
    try {
      const value = made(...args);
      if (typeof value === "string") this.#limit(value.length);
      this.#spend(workOf(value));
      return value;
    } catch (error) {
      if (error instanceof TemplateError) throw error;
      throw this.#fail(`error calling ${name}: ${messageOf(error)}`, error);
    }
  }

  #field(value: unknown, name: string, args: readonly unknown[]): unknown {
    const found = this.#find(value, name);
    if (typeof found === "function") return found(...args);
    if (args.length > 0) throw this.#fail(`${name} has arguments but cannot be invoked as function`);
    return found;
  }

  #find(value: unknown, name: string): unknown {
    if (value instanceof Map) {
      if (value instanceof GoMap && Object.hasOwn(value.methods, name)) return value.methods[name];
      if (value.has(name)) return value.get(name);
      if (this.#in.failsOnMissingKey) throw this.#fail(`map has no entry for key ${JSON.stringify(name)}`);
      return value instanceof GoMap && this.#in.zeroForMissingKey ? value.zero : undefined;
    }
    if (value === undefined || value === null) {
      if (this.#in.failsOnMissingKey) throw this.#fail(`nil data; no entry for key ${JSON.stringify(name)}`);
      return undefined;
    }
    if (kindOf(value) === "struct" && Object.hasOwn(value, name)) return (value as Record<string, unknown>)[name];
    throw this.#fail(`can't evaluate field ${name} in ${kindOf(value)}`);
  }
}

function shown(value: unknown): string {
  return value === undefined ? "<no value>" : goString(value);
}

function workOf(value: unknown): number {
  if (typeof value === "string") return value.length / 100;
  return Array.isArray(value) ? value.length : value instanceof Map ? value.size : 0;
}
