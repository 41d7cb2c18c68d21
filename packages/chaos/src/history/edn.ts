// Reads the maps of a file in EDN or JSON, be they in one list or one after another, as the file arrives. The two
// notations differ so little that one reader serves both. Keywords and symbols become strings, sets become lists, tags
// are dropped, and whole numbers stay exact.
import { quote } from "@steppe/checkers";
import { InvalidLine } from "./json-lines.ts";

export type EdnMap = ReadonlyMap<unknown, unknown>;

/** A collection that has not ended yet. */
interface Open {
  readonly opener: string;
  readonly line: number;
  readonly items: unknown[];
  /** How many of the next items `#_` has discarded. */
  discards: number;
}

const STRING = String.raw`"[^"\\]*(?:\\[^][^"\\]*)*"`;
/** The group is a token. Anything else is white space or a comment. */
const EDN = new RegExp(String.raw`[\s,]+|;.*|(${STRING}|#[{_]|[[\](){}]|\\?[^\s,;"[\](){}\\]+|\\.)[\s,]*`, "y");
const JSON_TOKENS = new RegExp(String.raw`[\s,:]+|(${STRING}|[[\]{}]|[^\s,:"[\]{}]+)[\s,:]*`, "y");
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
  /** The start of a token that the next piece may continue. */
  #rest = "";

  constructor(isJson: boolean, take: (map: EdnMap) => void) {
    this.#tokens = isJson ? JSON_TOKENS : EDN;
    this.#take = take;
  }

  read(piece: string, isLast = false): void {
    const text = this.#rest + piece;
    for (let at = 0; ; at = this.#tokens.lastIndex) {
      this.#tokens.lastIndex = at;
      const match = this.#tokens.exec(text);
      if (match === null || (!isLast && this.#tokens.lastIndex === text.length)) {
        this.#rest = text.slice(at);
        return;
      }
      if (match[1] !== undefined) this.#readToken(match[1]);
      for (let n = match[0].indexOf("\n"); n >= 0; n = match[0].indexOf("\n", n + 1)) this.line++;
    }
  }

  end(): void {
    this.read("", true);
    if (this.#rest.startsWith('"')) throw new InvalidLine("has a string that never ends");
    const { opener, line } = this.#open.at(-1) as Open;
    this.line = line;
    if (opener !== "") throw new InvalidLine(`has a ${opener} that is never closed: the file may be cut off`);
  }

  #readToken(token: string): void {
    if (CLOSERS.has(token)) {
      this.#open.push({ opener: token, line: this.line, items: [], discards: 0 });
      if (token === "{") this.#openMaps++;
    } else if (token.length === 1 && "])}".includes(token)) this.#close(token);
    else if (token === "#_") (this.#open.at(-1) as Open).discards++;
    else if (token[0] !== "#" || token[1] === "#") this.#add(atomOf(token));
  }

  #close(closer: string): void {
    const { opener, items } = this.#open.pop() as Open;
    if (CLOSERS.get(opener) !== closer)
      throw new InvalidLine(`has a ${closer} that closes ${opener ? `a ${opener}` : "nothing"}`);
    if (opener === "{") this.#openMaps--;
    this.#add(opener === "{" ? mapOf(items) : items);
  }

  #add(value: unknown): void {
    const parent = this.#open.at(-1) as Open;
    if (parent.discards > 0) parent.discards--;
    else if (this.#openMaps > 0) parent.items.push(value);
    else if (value instanceof Map) this.#take(value);
    else if (!Array.isArray(value)) throw new InvalidLine(`has ${quote(String(value))} where an operation is expected`);
  }
}

function mapOf(items: readonly unknown[]): EdnMap {
  const map = new Map<unknown, unknown>();
  for (let n = 0; n < items.length; n += 2) map.set(items[n], items[n + 1]);
  if (map.size * 2 !== items.length) throw new InvalidLine("has a map with a repeated key, or a key without a value");
  return map;
}

function atomOf(token: string): unknown {
  if (token[0] === ":") return token.slice(1);
  if (token[0] === '"') return stringOf(token);
  if (/^\d{1,15}$/.test(token)) return Number(token);
  if (!/^[+-]?\d/.test(token)) return CONSTANTS.has(token) ? CONSTANTS.get(token) : token;
  const digits = token.replace(/[NM]$/, "");
  const number = Number(digits);
  // A ratio such as 1/3 stays text.
  if (Number.isNaN(number)) return token;
  return Number.isSafeInteger(number) || !/^[+-]?\d+$/.test(digits) ? number : BigInt(digits);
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
