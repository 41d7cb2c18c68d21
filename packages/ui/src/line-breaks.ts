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
  const count = shown.split("\n").length - 1;
  let n = -1;
  return shown.replaceAll("\n", (_, offset: number) => {
    n++;
    return (offset < head ? breaks.at(n) : offset >= shown.length - tail ? breaks.at(n - count) : added) ?? added;
  });
}
