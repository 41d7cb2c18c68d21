// Colours that programs write into their output.

export interface Piece {
  readonly text: string;
  /** Names of classes; empty for plain text. */
  readonly style: string;
}

// biome-ignore lint/suspicious/noControlCharactersInRegex: they are what is looked for
const ESCAPE = /\x1b\[([\d;]*)([A-Za-z])/g;

/** Other escapes are left out. */
export function colourPieces(line: string): Piece[] {
  if (!line.includes("\x1b")) return [{ text: line, style: "" }];
  const pieces: Piece[] = [];
  const styles = new Set<string>();
  let at = 0;
  const cut = (end: number) => {
    if (end > at) pieces.push({ text: line.slice(at, end), style: [...styles].join(" ") });
  };
  for (const match of line.matchAll(ESCAPE)) {
    cut(match.index);
    at = match.index + match[0].length;
    if (match[2] === "m") for (const code of (match[1] || "0").split(";")) apply(styles, Number(code));
  }
  cut(line.length);
  return pieces;
}

function apply(styles: Set<string>, code: number): void {
  const isColour = code === 39 || (code >= 30 && code <= 37) || (code >= 90 && code <= 97);
  if (code === 0) styles.clear();
  else if (code === 1) styles.add("bold");
  else if (code === 22) styles.delete("bold");
  if (!isColour) return;
  for (const style of styles) if (style.startsWith("ansi")) styles.delete(style);
  if (code !== 39) styles.add(`ansi${code % 10}`);
}

/** Whether the line, as it is shown, has the text, which is in lower case. */
export function includesText(line: string, text: string): boolean {
  return text === "" || line.replace(ESCAPE, "").toLowerCase().includes(text);
}
