// A browser's text fields turn every line break into LF. These keep the CR of a text that has some.
const BREAK = /\r\n?|\n/g;

/** The text as a field has it. */
export function withLf(text: string): string {
  return text.replace(BREAK, "\n");
}

/**
 * Applies to `before` the edit that made a field's text `shown`. What the edit left alone keeps its line breaks. New
 * ones are CRLF if all in `before` are.
 */
export function edited(before: string, shown: string): string {
  if (!before.includes("\r")) return shown;
  const [old, breaks] = [withLf(before), before.match(BREAK) ?? []];
  const most = Math.min(old.length, shown.length);
  let [head, tail] = [0, 0];
  while (head < most && old.at(head) === shown.at(head)) head++;
  while (tail < most - head && old.at(-1 - tail) === shown.at(-1 - tail)) tail++;
  const added = breaks.every((it) => it === "\r\n") ? "\r\n" : "\n";
  const offsets = [...shown.matchAll(/\n/g)].map(({ index }) => index);
  const kept = offsets.map((offset, n) =>
    offset < head ? breaks.at(n) : offset >= shown.length - tail ? breaks.at(n - offsets.length) : added,
  );
  // A lone CR right before an LF would join it to one line break.
  const joins = (line: string, n: number) => line === "" && kept.at(n - 1) === "\r" && kept.at(n) === "\n";
  return shown
    .split("\n")
    .map((line, n) => (n > 0 && joins(line, n) ? "\r\n" : `${line}${kept.at(n) ?? ""}`))
    .join("");
}
