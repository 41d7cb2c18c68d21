// Tokens to a tree. Names of functions and variables are looked up here, so that a mistake in a branch that is not
// taken shows as well.
import type { Command, Node, Operand, Pipe } from "./ast.ts";
import { bytesOf, textOfBytes } from "./bytes.ts";
import { TemplateError } from "./errors.ts";
import { lex, type Token, type TokenKind } from "./lex.ts";

export interface Parsed {
  readonly body: readonly Node[];
  /** By `define` and `block`. */
  readonly defined: ReadonlyMap<string, readonly Node[]>;
}

export interface ParseOptions {
  readonly left: string;
  readonly right: string;
  readonly isFunction: (name: string) => boolean;
}

export function parse(source: string, options: ParseOptions): Parsed {
  return new Parser(lex(source, options.left, options.right), options.isFunction).parse();
}

/** What ends a list of nodes. */
type Ending = "end" | "else" | "eof";

const ESCAPES: Readonly<Record<string, string>> = {
  a: "\x07",
  b: "\b",
  f: "\f",
  n: "\n",
  r: "\r",
  t: "\t",
  v: "\v",
};

class Parser {
  readonly #tokens: readonly Token[];
  readonly #isFunction: (name: string) => boolean;
  readonly #defined = new Map<string, readonly Node[]>();
  #at = 0;
  #variables: string[] = ["$"];
  #ranges = 0;

  constructor(tokens: readonly Token[], isFunction: (name: string) => boolean) {
    this.#tokens = tokens;
    this.#isFunction = isFunction;
  }

  parse(): Parsed {
    const [body, ending] = this.#list();
    if (ending !== "eof") throw this.#error(`unexpected {{${ending}}}`);
    return { body, defined: this.#defined };
  }

  get #token(): Token {
    return this.#tokens[this.#at] as Token;
  }

  #error(message: string): TemplateError {
    return new TemplateError(this.#token.line, message);
  }

  #unexpected(context: string): TemplateError {
    const { kind, text } = this.#token;
    const what = kind === "close" ? "end of action" : kind === "end" ? "end of template" : JSON.stringify(text);
    return this.#error(`unexpected ${what} in ${context}`);
  }

  #accepts(kind: TokenKind, text?: string): boolean {
    if (this.#token.kind !== kind || (text !== undefined && this.#token.text !== text)) return false;
    this.#at += 1;
    return true;
  }

  #expect(kind: TokenKind, context: string, text?: string): Token {
    const token = this.#token;
    if (!this.#accepts(kind, text)) throw this.#unexpected(context);
    return token;
  }

  #list(): readonly [readonly Node[], Ending] {
    const nodes: Node[] = [];
    for (;;) {
      const token = this.#token;
      if (token.kind === "end") return [nodes, "eof"];
      if (this.#accepts("text")) {
        nodes.push({ kind: "text", text: token.text });
        continue;
      }
      this.#expect("open", "template");
      if (this.#accepts("word", "end")) {
        this.#expect("close", "end");
        return [nodes, "end"];
      }
      if (this.#accepts("word", "else")) return [nodes, "else"];
      const node = this.#action(token.line);
      if (node !== undefined) nodes.push(node);
    }
  }

  #action(line: number): Node | undefined {
    const { kind, text } = this.#token;
    if (kind === "word") {
      switch (text) {
        case "if":
        case "with":
        case "range":
          this.#at += 1;
          return this.#control(text, line);
        case "define":
          this.#at += 1;
          this.#define();
          return undefined;
        case "block":
          this.#at += 1;
          return this.#block(line);
        case "template":
          this.#at += 1;
          return this.#template(line);
        case "break":
        case "continue":
          this.#at += 1;
          if (this.#ranges === 0) throw this.#error(`{{${text}}} outside {{range}}`);
          this.#expect("close", text);
          return { kind: text, line };
      }
    }
    const pipe = this.#pipe("command");
    this.#expect("close", "command");
    return { kind: "action", line, pipe };
  }

  #control(kind: "if" | "with" | "range", line: number): Node {
    const known = this.#variables.length;
    const pipe = this.#pipe(kind);
    this.#expect("close", kind);
    if (kind === "range") this.#ranges += 1;
    const [body, ending] = this.#list();
    if (kind === "range") this.#ranges -= 1;
    const otherwise = ending === "else" ? this.#otherwise(kind) : [];
    if (ending === "eof") throw new TemplateError(line, `{{${kind}}} without {{end}}`);
    this.#variables.length = known;
    return { kind, line, pipe, body, otherwise };
  }

  #otherwise(kind: "if" | "with" | "range"): readonly Node[] {
    const { line } = this.#token;
    // `else if` stands for an `if` within the `else` that needs no `end` of its own.
    if (kind !== "range" && this.#accepts("word", kind)) return [this.#control(kind, line)];
    this.#expect("close", "else");
    const [body, ending] = this.#list();
    if (ending !== "end") throw new TemplateError(line, `{{else}} without {{end}}`);
    return body;
  }

  #define(): void {
    const name = constantText(this.#expect("string", "define clause"));
    this.#expect("close", "define clause");
    this.#definition(name);
  }

  #block(line: number): Node {
    const name = constantText(this.#expect("string", "block clause"));
    const pipe = this.#pipe("block clause");
    this.#expect("close", "block clause");
    this.#definition(name);
    return { kind: "template", line, name, pipe };
  }

  /** A template of its own: it sees no variables of what is around it. */
  #definition(name: string): void {
    const { line } = this.#token;
    const [variables, ranges] = [this.#variables, this.#ranges];
    this.#variables = ["$"];
    this.#ranges = 0;
    const [body, ending] = this.#list();
    if (ending !== "end") throw new TemplateError(line, `definition of ${JSON.stringify(name)} without {{end}}`);
    this.#variables = variables;
    this.#ranges = ranges;
    this.#defined.set(name, body);
  }

  #template(line: number): Node {
    const name = constantText(this.#expect("string", "template clause"));
    const pipe = this.#token.kind === "close" ? undefined : this.#pipe("template clause");
    this.#expect("close", "template clause");
    return { kind: "template", line, name, pipe };
  }

  #pipe(context: string): Pipe {
    const { line } = this.#token;
    const { variables, assigns } = this.#declared(context);
    const commands: Command[] = [];
    do commands.push(this.#command(context));
    while (this.#accepts("mark", "|"));
    for (const command of commands.slice(1)) {
      const [first] = command;
      if (first?.kind !== "function" && (first?.fields.length ?? 0) === 0) {
        throw this.#error(`non executable command in pipeline of ${context}`);
      }
    }
    if (!assigns) this.#variables.push(...variables);
    return { line, variables, assigns, commands };
  }

  /** `$x :=`, `$x =`, and in a range `$i, $x :=`. */
  #declared(context: string): Pick<Pipe, "variables" | "assigns"> {
    const begin = this.#at;
    const variables: string[] = [];
    while (this.#token.kind === "variable") {
      variables.push(this.#expect("variable", context).text);
      if (this.#accepts("mark", ":=")) return { variables, assigns: false };
      if (this.#accepts("mark", "=")) {
        for (const name of variables) this.#known(name);
        return { variables, assigns: true };
      }
      if (context !== "range" || variables.length > 1 || !this.#accepts("mark", ",")) break;
    }
    this.#at = begin;
    return { variables: [], assigns: false };
  }

  #known(name: string): void {
    if (!this.#variables.includes(name)) throw this.#error(`undefined variable ${JSON.stringify(name)}`);
  }

  #command(context: string): Command {
    const operands: Operand[] = [];
    for (;;) {
      const { kind, text, apart } = this.#token;
      if (kind === "close" || kind === "end" || (kind === "mark" && (text === "|" || text === ")"))) break;
      if (operands.length > 0 && !apart) throw this.#unexpected("operand");
      operands.push(this.#operand(context));
    }
    const [first] = operands;
    if (first === undefined) throw this.#error(`missing value for ${context}`);
    if (operands.length === 1 && first.kind === "nil") throw this.#error("nil is not a command");
    if (operands.length > 1 && ["nil", "constant"].includes(first.kind)) {
      throw this.#error("can't give argument to non-function");
    }
    return operands;
  }

  #operand(context: string): Operand {
    const token = this.#token;
    this.#at += 1;
    const fields = () => this.#fields();
    switch (token.kind) {
      case "field":
        return { kind: "dot", fields: [token.text, ...fields()] };
      case "variable":
        this.#at -= 1;
        this.#known(token.text);
        this.#at += 1;
        return { kind: "variable", name: token.text, fields: fields() };
      case "string":
        return { kind: "constant", value: constantText(token), fields: [] };
      case "number":
        return { kind: "constant", value: constantNumber(token), fields: [] };
      case "word":
        return this.#word(token);
      case "mark":
        if (token.text === ".") return { kind: "dot", fields: [] };
        if (token.text === "(") {
          const pipe = this.#pipe("parenthesized pipeline");
          this.#expect("mark", "parenthesized pipeline", ")");
          return { kind: "pipe", pipe, fields: fields() };
        }
    }
    this.#at -= 1;
    throw this.#unexpected(context);
  }

  #word({ text, line }: Token): Operand {
    if (text === "true" || text === "false") return { kind: "constant", value: text === "true", fields: [] };
    if (text === "nil") return { kind: "nil", fields: [] };
    if (!this.#isFunction(text)) throw new TemplateError(line, `function ${JSON.stringify(text)} not defined`);
    return { kind: "function", name: text, fields: this.#fields() };
  }

  /** Those that follow without a space. */
  #fields(): string[] {
    const fields: string[] = [];
    while (this.#token.kind === "field" && !this.#token.apart) fields.push(this.#expect("field", "operand").text);
    return fields;
  }
}

function constantText({ text, line }: Token): string {
  if (text.startsWith("`")) return text.slice(1, -1).replaceAll("\r", "");
  // Here `\x` and octal escapes are bytes, of which several may make one character.
  return textOfBytes(bytesOf(unescaped(text.slice(1, -1), line, (code) => textOfBytes(Buffer.of(code)))));
}

function unescaped(text: string, line: number, ofByte: (code: number) => string = String.fromCodePoint): string {
  return text.replace(
    /\\(?:x([\da-fA-F]{2})|u([\da-fA-F]{4})|U([\da-fA-F]{8})|([0-7]{3})|(.))/gs,
    (whole, x?: string, u?: string, U?: string, octal?: string, one?: string) => {
      if (octal !== undefined) return ofByte(Number.parseInt(octal, 8));
      if (x !== undefined) return ofByte(Number.parseInt(x, 16));
      const hex = u ?? U;
      if (hex !== undefined) return String.fromCodePoint(Number.parseInt(hex, 16));
      if (one === "\\" || one === '"' || one === "'") return one;
      const known = ESCAPES[one ?? ""];
      if (known === undefined) throw new TemplateError(line, `unknown escape sequence ${whole}`);
      return known;
    },
  );
}

/** Whole ones are bigint: Go tells integers from floats, and so do its functions. */
function constantNumber({ text, line }: Token): bigint | number {
  if (text.startsWith("'")) {
    const [rune, ...more] = unescaped(text.slice(1, -1), line);
    if (rune === undefined || more.length > 0) throw new TemplateError(line, `malformed character constant: ${text}`);
    return BigInt(rune.codePointAt(0) ?? 0);
  }
  const digits = text.replaceAll("_", "").replace(/^\+/, "");
  if (/^-?\d+$/.test(digits)) return /^-?0\d/.test(digits) ? BigInt(Number.parseInt(digits, 8)) : BigInt(digits);
  const [, sign, whole, fraction = "", power] = /^(-?)0x([\da-f]*)\.?([\da-f]*)p(.+)$/i.exec(digits) ?? [];
  if (power !== undefined)
    return Number.parseInt(`${sign}${whole}${fraction}`, 16) * 2 ** (Number(power) - 4 * fraction.length);
  const prefixed = /^(-?)(0[xXoObB].+)$/.exec(digits);
  if (prefixed !== null) return BigInt(prefixed[2] ?? "") * (prefixed[1] === "-" ? -1n : 1n);
  const value = Number(digits);
  if (Number.isNaN(value)) throw new TemplateError(line, `bad number syntax: ${text}`);
  return value;
}
