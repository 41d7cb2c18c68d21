// Reads the maps of a file in EDN or JSON, be they in one list or one after another, as the file arrives. The two
// notations differ so little that one reader serves both. Sets become lists, tags are dropped, and whole numbers stay
// exact. Keywords, symbols, characters, regexes, vars and other numbers become the JavaScript symbol for their text.
//
// A library would not do: a history can exceed the maximum length of a string, have integers that a double rounds, and
// be truncated, and an error must name its line.
import { quote } from "@steppe/checkers";
import { endOfString, InvalidLine } from "../json-lines.ts";

export class EdnMap extends Map<unknown, unknown> {
  /** Where the map begins. */
  line = 0;
}

/** A collection that has not ended yet. */
interface Open {
  readonly opener: string;
  readonly line: number;
  readonly items: unknown[];
  /** How many of the next items `#_` has discarded. */
  discards: number;
}

/** The group is a token other than a string. Anything else is white space or a comment. */
const EDN = /[\s,]+|;.*|(#[{_]|[[\](){}]|\\?[^\s,;"[\](){}\\]+|\\.)[\s,]*/y;
const JSON_TOKENS = /[\s,:]+|([[\]{}]|[^\s,:"[\]{}]+)[\s,:]*/y;
/** Such as `#inst`, but not `##Inf`, a regex, or a var such as `#'jepsen.core/run!`. */
const TAG = /^#(?![#"'])/;
const CLOSERS = new Map([
  ["[", "]"],
  ["(", ")"],
  ["{", "}"],
  ["#{", "}"],
]);
const CONSTANTS = new Map([
  ["nil", null],
  ["null", null],
  ["true", true],
  ["false", false],
]);

export class EdnReader {
  /** Of the next token. */
  line = 1;
  readonly #tokens: RegExp;
  readonly #take: (map: EdnMap) => void;
  /** The first stands for the file. */
  readonly #open: Open[] = [{ opener: "", line: 1, items: [], discards: 0 }];
  #openMaps = 0;
  /** The start of a token that the next chunk may continue. */
  #rest = "";
  /** A long token is scanned again only when its text has doubled, which keeps the time linear. */
  #retryLength = 0;

  constructor(isJson: boolean, take: (map: EdnMap) => void) {
    this.#tokens = isJson ? JSON_TOKENS : EDN;
    this.#take = take;
  }

  read(chunk: string, isLast = false): void {
    const text = this.#rest + chunk;
    this.#rest = text;
    if (!isLast && text.length < this.#retryLength) return;
    for (let at = 0; ; ) {
      const match = this.#match(text, at);
      if (match === null || (!isLast && at + match[0].length === text.length)) {
        this.#rest = text.slice(at);
        this.#retryLength = 2 * this.#rest.length;
        return;
      }
      if (match[1] !== undefined) this.#readToken(match[1]);
      for (let n = match[0].indexOf("\n"); n >= 0; n = match[0].indexOf("\n", n + 1)) this.line++;
      at += match[0].length;
    }
  }

  end(): void {
    this.read("", true);
    if (/^#?"/.test(this.#rest)) throw new InvalidLine("has a string that never ends");
    const { opener, line } = this.#open.at(-1) as Open;
    this.line = line;
    if (opener !== "") throw new InvalidLine(`has a ${opener} that is never closed: the file may be cut off`);
  }

  /** A pattern for strings would overflow the stack on millions of escapes. */
  #match(text: string, at: number): RegExpExecArray | [all: string, token: string] | null {
    this.#tokens.lastIndex = at;
    // Clojure prints a regex as `#"…"`, with escapes that no string has.
    const quoteAt = text[at] === "#" ? at + 1 : at;
    if (text[quoteAt] !== '"') return this.#tokens.exec(text);
    const token = text.slice(at, endOfString(text, quoteAt));
    return token === "" ? null : [token, token];
  }

  #readToken(token: string): void {
    if (CLOSERS.has(token)) {
      this.#open.push({ opener: token, line: this.line, items: [], discards: 0 });
      if (token === "{") this.#openMaps++;
    } else if (token.length === 1 && "])}".includes(token)) this.#close(token);
    else if (token === "#_") (this.#open.at(-1) as Open).discards++;
    else if (!TAG.test(token)) this.#add(atomOf(token));
  }

  #close(closer: string): void {
    const { opener, items, line } = this.#open.pop() as Open;
    if (CLOSERS.get(opener) !== closer)
      throw new InvalidLine(`has a ${closer} that closes ${opener ? `a ${opener}` : "nothing"}`);
    if (opener === "{") this.#openMaps--;
    // A copy has no spare capacity, which would be most of a short list.
    this.#add(opener === "{" ? mapOf(items, line) : items.slice());
  }

  #add(value: unknown): void {
    const parent = this.#open.at(-1) as Open;
    if (parent.discards > 0) parent.discards--;
    else if (this.#openMaps > 0) parent.items.push(value);
    else if (value instanceof EdnMap) this.#take(value);
    else if (!Array.isArray(value)) throw new InvalidLine(`has ${quote(nameOf(value))} where an operation is expected`);
  }
}

function mapOf(items: readonly unknown[], line: number): EdnMap {
  const map = new EdnMap();
  map.line = line;
  for (let n = 0; n < items.length; n += 2) map.set(items[n], items[n + 1]);
  if (map.size * 2 !== items.length) throw new InvalidLine("has a map with a repeated key, or a key without a value");
  return map;
}

function atomOf(token: string): unknown {
  if (token[0] === ":") return Symbol.for(token);
  if (token[0] === '"') return stringOf(token);
  if (/^\d{1,15}$/.test(token)) return Number(token);
  if (!/^[+-]?\d+N?$/.test(token)) return CONSTANTS.has(token) ? CONSTANTS.get(token) : Symbol.for(token);
  const whole = BigInt(token.replace("N", ""));
  return Number.isSafeInteger(Number(whole)) ? Number(whole) : whole;
}

/** In EDN. */
export function textOf(value: unknown): string {
  if (Array.isArray(value)) return `[${value.map(textOf).join(" ")}]`;
  if (value instanceof Map) return `{${[...value].flat().map(textOf).join(" ")}}`;
  if (typeof value === "symbol") return value.description as string;
  return typeof value === "string" ? JSON.stringify(value) : String(value ?? "nil");
}

/** `read` for the keyword `:read`, and for the strings that stand for it in JSON: "read" and ":read". */
export function nameOf(value: unknown): string {
  const text = typeof value === "string" ? value : textOf(value);
  return text[0] === ":" ? text.slice(1) : text;
}

/** EDN has JSON's escapes, and also allows line breaks. */
function stringOf(token: string): string {
  if (!token.includes("\\")) return token.slice(1, -1);
  try {
    return JSON.parse(token.replace(/\p{Cc}/gu, (it) => JSON.stringify(it).slice(1, -1)));
  } catch {
    throw new InvalidLine(`has a string with an invalid escape: ${quote(token)}`);
  }
}
