// Job files in the one form that everybody's editor agrees on: two spaces a level, one around `=`, and the equals signs of
// neighbouring options below each other. Only space changes.

interface Line {
  /** Behind its indent; the body of a heredoc or a block comment is kept whole. */
  readonly text: string;
  readonly depth: number;
  readonly isVerbatim: boolean;
}

export function formatHcl(source: string): string {
  const lines = linesOf(source.replace(/\r\n/g, "\n").replace(/\s*$/, ""));
  const formatted: string[] = [];
  for (let from = 0; from < lines.length; ) {
    const run = optionsFrom(lines, from);
    if (run.length === 0) formatted.push(indented(lines[from++] as Line));
    else {
      const width = Math.max(...run.map(([name]) => name.length));
      for (const [name, value] of run)
        formatted.push(indented({ ...(lines[from++] as Line), text: `${name.padEnd(width)} = ${value}` }));
    }
  }
  // Each line keeps its own ending: in a heredoc that is part of the value.
  const endings = source.match(/\r?\n/g) ?? [];
  return formatted.map((line, n) => line + (endings[n] ?? endings[0] ?? "\n")).join("");
}

function indented({ text, depth, isVerbatim }: Line): string {
  return isVerbatim || text === "" ? text : "  ".repeat(depth) + text;
}

function linesOf(source: string): Line[] {
  const lines: Line[] = [];
  let depth = 0;
  let marker: string | undefined;
  let isInComment = false;
  for (const raw of source.split("\n")) {
    if (marker !== undefined) {
      lines.push({ text: raw, depth, isVerbatim: true });
      if (raw.trim() === marker) marker = undefined;
      continue;
    }
    const text = raw.trim();
    const code = codeOf(isInComment ? `/* ${text}` : text);
    const closing = /^[\])}]+/.exec(code)?.[0].length ?? 0;
    lines.push({ text: isInComment ? raw : text, depth: Math.max(0, depth - closing), isVerbatim: isInComment });
    isInComment = code.endsWith("/*");
    depth = Math.max(0, depth + (code.match(/[[({]/g) ?? []).length - (code.match(/[\])}]/g) ?? []).length);
    marker = /<<-?([\p{L}_][\p{L}\p{N}_-]*)$/u.exec(code)?.[1];
  }
  return lines;
}

/** A string, which may have strings in its interpolations; a comment; or, captured, the start of an unclosed comment. */
const NOT_CODE = /"(?:\$\$\{|\$\{[^{}\\$]*\}|[^"\\]|\\.)*"?|(?:#|\/\/).*|\/\*.*?\*\/|(\/\*).*/g;

/** Without strings and comments, whose brackets are none. Ends with the opening of a block comment that goes on. */
function codeOf(text: string): string {
  return text.replace(NOT_CODE, (found, unclosed = "") => (found.startsWith('"') ? '""' : unclosed)).trimEnd();
}

const OPTION = /^([\p{L}_][\p{L}\p{N}_-]*|"[^"]*")\s*=(?![=>])\s*(.*)$/u;

/** Options that follow each other, each on one line; the last may go on behind it. */
function optionsFrom(lines: readonly Line[], from: number): (readonly [name: string, value: string])[] {
  const run: (readonly [string, string])[] = [];
  const depth = lines[from]?.depth;
  for (const { text, depth: own, isVerbatim } of lines.slice(from)) {
    const [, name, value] = (own === depth && !isVerbatim && OPTION.exec(text)) || [];
    if (name === undefined || value === undefined) break;
    run.push([name, value]);
    if (/[[({]$|<<-?\S+$/.test(codeOf(value))) break;
  }
  return run;
}
