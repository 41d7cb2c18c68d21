// A template's text as tokens. Quoted text within an action may hold delimiters, so both are cut in one pass.
import { TemplateError } from "./errors.ts";

export type TokenKind =
  | "text"
  | "open"
  | "close"
  | "word"
  /** `.Name`, without the dot. */
  | "field"
  /** `$name`, with the dollar. */
  | "variable"
  | "number"
  | "string"
  /** Operators and brackets, as written. */
  | "mark"
  | "end";

export interface Token {
  readonly kind: TokenKind;
  readonly text: string;
  readonly line: number;
  /** White space stands before it: `.A .B` are two arguments, `.A.B` is one. */
  readonly apart: boolean;
}

const NAME = "[\\p{L}_][\\p{L}\\p{N}_]*";
/** First match wins. */
const TOKENS: readonly (readonly [TokenKind, RegExp])[] = [
  ["string", /"(?:[^"\\\n]|\\.)*"|`[^`]*`/y],
  ["number", /'(?:[^'\\\n]|\\.[^'\n]*)'/y],
  ["number", /[+-]?0[xX][\da-fA-F_]*\.?[\da-fA-F_]*[pP][+-]?\d+/y],
  ["number", /[+-]?(?:0[xX][\da-fA-F_]+|0[oO][0-7_]+|0[bB][01_]+|(?:\d[\d_]*\.?[\d_]*|\.\d[\d_]*)(?:[eE][+-]?\d+)?)/y],
  ["variable", new RegExp(`\\$(?:${NAME})?`, "uy")],
  ["field", new RegExp(`\\.${NAME}`, "uy")],
  ["word", new RegExp(NAME, "uy")],
  ["mark", /:=|[=,|().]/y],
];

export function lex(source: string, left: string, right: string): Token[] {
  return new Lexer(source, left, right).tokens;
}

class Lexer {
  readonly tokens: Token[] = [];
  readonly #source: string;
  readonly #left: string;
  readonly #right: string;
  #at = 0;
  #line = 1;
  /** The last action ended with `-}}`. */
  #trims = false;

  constructor(source: string, left: string, right: string) {
    this.#source = source;
    this.#left = left;
    this.#right = right;
    while (this.#at < source.length) {
      const open = source.indexOf(left, this.#at);
      if (open < 0) this.#text(source.length, false);
      else this.#action(open);
    }
    this.#add("end", "", false);
  }

  #add(kind: TokenKind, text: string, apart: boolean): void {
    this.tokens.push({ kind, text, line: this.#line, apart });
  }

  #pass(length: number): void {
    const end = this.#at + length;
    for (; this.#at < end; this.#at++) if (this.#source[this.#at] === "\n") this.#line += 1;
  }

  #text(end: number, trimsEnd: boolean): void {
    let text = this.#source.slice(this.#at, end);
    if (this.#trims) text = text.trimStart();
    if (trimsEnd) text = text.trimEnd();
    if (text !== "") this.#add("text", text, false);
    this.#pass(end - this.#at);
  }

  #action(open: number): void {
    const inner = open + this.#left.length;
    const trims = this.#source[inner] === "-" && this.#isSpace(inner + 1);
    this.#text(open, trims);
    const begun = this.#line;
    this.#pass(this.#left.length + (trims ? 2 : 0));
    if (this.#source.startsWith("/*", this.#at)) this.#comment(begun);
    else this.#inside(begun);
  }

  #inside(begun: number): void {
    this.#add("open", this.#left, false);
    let apart = false;
    while (!this.#closes()) {
      if (this.#at >= this.#source.length) throw new TemplateError(begun, "unclosed action");
      if (this.#isSpace(this.#at)) {
        this.#pass(1);
        apart = true;
        continue;
      }
      const [kind, text] = this.#token();
      this.#add(kind, kind === "field" ? text.slice(1) : text, apart);
      this.#pass(text.length);
      apart = false;
    }
    this.#add("close", this.#right, apart);
  }

  #comment(begun: number): void {
    const end = this.#source.indexOf("*/", this.#at);
    if (end < 0) throw new TemplateError(begun, "unclosed comment");
    this.#pass(end + 2 - this.#at);
    if (!this.#closes()) throw new TemplateError(this.#line, "comment ends before closing delimiter");
  }

  #isSpace(at: number): boolean {
    return /\s/.test(this.#source[at] ?? "");
  }

  /** Passes the right delimiter if it is here, with what trims the text behind it. */
  #closes(): boolean {
    const marker = this.#isSpace(this.#at) && this.#source[this.#at + 1] === "-" ? 2 : 0;
    this.#trims = marker > 0 && this.#source.startsWith(this.#right, this.#at + marker);
    if (!this.#trims && !this.#source.startsWith(this.#right, this.#at)) return false;
    this.#pass(this.#right.length + (this.#trims ? marker : 0));
    return true;
  }

  #token(): readonly [TokenKind, string] {
    for (const [kind, pattern] of TOKENS) {
      pattern.lastIndex = this.#at;
      const [text] = pattern.exec(this.#source) ?? [];
      if (text !== undefined) return [kind, text];
    }
    const next = this.#source[this.#at];
    if (next === '"' || next === "`") throw new TemplateError(this.#line, "unterminated quoted string");
    throw new TemplateError(this.#line, `unexpected ${JSON.stringify(next)} in action`);
  }
}
