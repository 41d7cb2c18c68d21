import { errorAt, type Source } from "./source.ts";
import { strayCharacterError } from "./stray-character.ts";

export interface Token {
  /**
   * `quote` is the opening `"` alone and `heredoc` the opening line alone: what follows is the template parser's,
   * and only a cursor's trail has it as `text`.
   */
  readonly kind: "identifier" | "number" | "quote" | "heredoc" | "text" | "punctuation" | "end";
  /** As written; for a heredoc its marker. */
  readonly text: string;
  readonly start: number;
  readonly end: number;
  /** A line break (also one inside a comment) stands between the token before and this one. */
  readonly newlineBefore: boolean;
}

const SPACE = /[ \t\r\n\ufeff]+/y;
const COMMENT = /(?:#|\/\/)[^\n]*|\/\*[\s\S]*?\*\//y;
const ASCII_IDENTIFIER = /[A-Za-z_][\w-]*/y;
const NUMBER = /0[xX][0-9a-fA-F]+|\d+(?:\.\d+)?(?:[eE][+-]?\d+)?/y;
// Longest first: a shorter one may be the beginning of a longer one.
const PUNCTUATION = /\.\.\.|==|!=|<=|>=|&&|\|\||=>|[{}[\]()=:,.?!<>+\-*/%~]/y;
// Made only where they are needed: Unicode's letters take longer to compile than a small file takes to parse.
const identifier = (): RegExp => /[\p{L}_][\p{L}\p{N}\p{M}_-]*/uy;
const heredocStart = (): RegExp => /<<-?([\p{L}_][\p{L}\p{N}_-]*)[ \t]*\r?\n/uy;
const ASCII_MAX = 0x7f;

/** Reads tokens one at a time from any offset, because what a `"` opens is not made of tokens. */
export class Lexer {
  readonly #source: Source;
  /** Where the next token is looked for. */
  offset = 0;

  constructor(source: Source) {
    this.#source = source;
  }

  next(): Token {
    const newlineBefore = this.#skip();
    const start = this.offset;
    const token = (kind: Token["kind"], text: string, end: number): Token => {
      this.offset = end;
      return { kind, text, start, end, newlineBefore };
    };
    if (start >= this.#source.text.length) return token("end", "", start);
    if (this.#source.text[start] === '"') return token("quote", '"', start + 1);
    const heredoc = this.#source.text.startsWith("<<", start) ? this.#match(heredocStart()) : undefined;
    if (heredoc !== undefined) return token("heredoc", heredoc[1] ?? "", start + heredoc[0].length);
    const name = this.#identifier();
    if (name !== undefined) return token("identifier", name, start + name.length);
    const number = this.#match(NUMBER)?.[0];
    if (number !== undefined) return token("number", number, start + number.length);
    const sign = this.#match(PUNCTUATION)?.[0];
    if (sign !== undefined) return token("punctuation", sign, start + sign.length);
    throw strayCharacterError({ source: this.#source, offset: start });
  }

  #identifier(): string | undefined {
    const ascii = this.#match(ASCII_IDENTIFIER)?.[0];
    const mayGoOn = this.#source.text.charCodeAt(this.offset + (ascii?.length ?? 0)) > ASCII_MAX;
    return mayGoOn ? this.#match(identifier())?.[0] : ascii;
  }

  #match(pattern: RegExp): RegExpExecArray | undefined {
    pattern.lastIndex = this.offset;
    return pattern.exec(this.#source.text) ?? undefined;
  }

  #skip(): boolean {
    let newline = false;
    for (;;) {
      const skipped = this.#match(SPACE) ?? this.#match(COMMENT);
      if (skipped === undefined) break;
      newline ||= skipped[0].includes("\n");
      this.offset += skipped[0].length;
    }
    if (this.#source.text.startsWith("/*", this.offset)) {
      throw errorAt({ source: this.#source, offset: this.offset }, 'comment is not closed; "*/" is missing');
    }
    return newline;
  }
}
