// Lays out HCL as `nomad fmt` does. It works on the tokens that the parser read, and changes only the space between them.
import type { Dialect } from "./cursor.ts";
import type { Token } from "./lexer.ts";
import { parseHcl } from "./parse.ts";

/** A token, a comment, or a string's text up to the next interpolation. */
interface Piece {
  readonly text: string;
  readonly kind: Token["kind"] | "comment";
  /** Of brackets, and of the braces of interpolations. */
  readonly closes: boolean;
  readonly opens: boolean;
}

interface Line {
  readonly pieces: readonly Piece[];
  readonly ending: string;
}

/** What is aligned with the same cell of neighbouring lines. */
type Cells = [lead: string, assignment: string, comment: string];

/** Throws with the place of a syntax error. JSON is left as it is. */
export function formatHcl(text: string, filename: string): string {
  const tokens = tokensOf(text, filename);
  if (tokens.length === 0) return text;
  const lines = linesOf(text, tokens);
  const open: number[] = [];
  const rows = lines.map(({ pieces }) => cellsOf(pieces, indentOf(pieces, open)));
  align(rows, 1);
  align(rows, 2);
  return rows.map((cells, n) => cells.join("") + lines[n]?.ending).join("");
}

/** Agent configurations and policies are HCL 1. */
export function tokensOf(text: string, filename: string): Token[] {
  const read = (dialect: Dialect): Token[] => {
    const trail: Token[] = [];
    parseHcl(text, filename, { dialect, trail });
    return trail;
  };
  try {
    return read("hcl2");
  } catch (error) {
    try {
      return read("hcl1");
    } catch {
      throw error;
    }
  }
}

const BETWEEN_TOKENS = /\r?\n|\r|(?:#|\/\/)[^\n]*?(?=\r?\n|$)|\/\*[\s\S]*?\*\//g;

function linesOf(source: string, tokens: readonly Token[]): Line[] {
  if (!source.includes("\n") && source.includes("\r")) return linesOf(source.replaceAll("\r", "\n"), tokens);
  const lines: Line[] = [];
  const pieces: Piece[] = [];
  let at = 0;
  const skipTo = (offset: number): void => {
    for (const text of source.slice(at, offset).match(BETWEEN_TOKENS) ?? []) {
      if (text.trim() !== "") pieces.push({ text, kind: "comment", closes: false, opens: false });
      else lines.push({ pieces: pieces.splice(0), ending: text });
    }
  };
  for (const [n, { kind, start, end }] of tokens.entries()) {
    skipTo(start);
    const text = source.slice(start, end);
    at = end;
    if (kind !== "text") {
      pieces.push({ text, kind, closes: /^[\])}]$/.test(text), opens: /^[[({]$/.test(text) });
      continue;
    }
    // It belongs to the quote or brace before it, and a brace to its `~`.
    const { text: before = "", closes = false } = pieces.pop() ?? {};
    const strip = tokens[n - 2]?.text === "~" && closes ? pieces.pop()?.text : "";
    pieces.push({ text: strip + before + text, kind, closes, opens: /[$%]\{~?$/.test(text) });
  }
  skipTo(source.length);
  return [...lines, { pieces, ending: "" }];
}

const depthChange = (pieces: readonly Piece[]): number => pieces.reduce((sum, it) => sum + +it.opens - +it.closes, 0);

/** A line indents those after it by one level, however many brackets it leaves open. `open` has their numbers. */
function indentOf(pieces: readonly Piece[], open: number[]): string {
  const change = depthChange(pieces);
  for (let closed = -change; closed > 0 && open.length > 0; ) {
    const last = open.pop() ?? 0;
    if (last > closed) open.push(last - closed);
    closed -= last;
  }
  const indent = pieces.length === 0 ? "" : "  ".repeat(open.length);
  if (change > 0) open.push(change);
  return indent;
}

/** An assignment is aligned only if its value ends on the line, or is a heredoc. */
function cellsOf(pieces: readonly Piece[], indent: string): Cells {
  const last = pieces.at(-1);
  const hasComment = pieces.length > 1 && last?.kind === "comment" && !last.text.startsWith("/*");
  const code = hasComment ? pieces.slice(0, -1) : pieces;
  const equals = code.findIndex(({ text }, n) => n > 0 && text === "=");
  const split = equals > 0 && depthChange(code.slice(equals)) === 0 ? equals : code.length;
  return [indent + joined(code.slice(0, split)), joined(code.slice(split)), hasComment ? last.text : ""];
}

function joined(pieces: readonly Piece[]): string {
  return pieces.map((it, n) => it.text + (isSpaced(pieces[n - 1], it, pieces[n + 1]) ? " " : "")).join("");
}

/** After these, a minus is a sign. */
const BEFORE_OPERAND = /^([-+*/%([{=:,?!<>]|[=!<>]=|&&|\|\|)$/;

/** Whether a space stands between `left` and `right`. */
function isSpaced(before: Piece | undefined, left: Piece, right: Piece | undefined): boolean {
  if (right === undefined) return false;
  if (left.kind === "text" && left.opens) return right.text === "{";
  if (right.kind === "text" && right.closes) return left.text === "}";
  if (left.kind === "identifier" && right.text === "(") return false;
  if (left.text === "." || [".", ",", "..."].includes(right.text)) return false;
  if (left.text === "," || (left.text === "in" && before?.kind === "identifier")) return true;
  const isIndexed = left.kind === "identifier" || left.kind === "number" || (left.closes && left.kind !== "text");
  if ((right.text === "[" && isIndexed) || left.text === "!") return false;
  if (left.text === "-") return before !== undefined && !BEFORE_OPERAND.test(before.text);
  if (left.text === "{" || right.text === "}") return left.text + right.text !== "{}";
  return !left.opens && !right.closes;
}

/** Made on demand, because loading its tables takes longer than formatting a file. */
let segmenter: Intl.Segmenter | undefined;

function graphemeCount(text: string): number {
  if (/^[\t -~]*$/.test(text)) return text.length;
  segmenter ??= new Intl.Segmenter();
  return [...segmenter.segment(text)].length;
}

/** Pads the cell before `column` in each run of lines that have something there. */
function align(rows: readonly Cells[], column: 1 | 2): void {
  const widthOf = (cells: Cells) => graphemeCount(cells.slice(0, column).join(""));
  let run: Cells[] = [];
  for (const cells of [...rows, undefined]) {
    if (cells !== undefined && cells[column] !== "") {
      run.push(cells);
      continue;
    }
    const widths = run.map(widthOf);
    const widest = widths.reduce((a, b) => Math.max(a, b), 0);
    for (const [n, it] of run.entries()) it[column] = " ".repeat(widest - (widths[n] ?? 0) + 1) + it[column];
    run = [];
  }
}
