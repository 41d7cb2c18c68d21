// JSON whose 64-bit integers stay exact. Node 20 can neither see a number's text in a reviver nor write raw JSON, so
// such integers cross `JSON.parse` and `JSON.stringify` as marked strings.

/** Random, so that no user's text begins with it. */
const MARK = `${Math.random().toString(36).slice(2)}${Math.random().toString(36).slice(2)}:`;
const MARKED = new RegExp(`"${MARK}(-?\\d+)"`, "g");

/** Every integer of up to 15 digits is safe. */
const LONG = /\d{16}/;
/** An escape, a quote, or a long integer in the place of a value. A pattern for whole strings overflows the stack. */
const TOKEN = /\\.|"|(?<![\d.eE+-])-?[1-9]\d{15,19}(?=\s*(?:[,\]}]|$))/g;

/** Like `JSON.parse`, with a `bigint` for each integer that a `number` would round. */
export function parse(text: string): unknown {
  if (!LONG.test(text)) return JSON.parse(text);
  let isInString = false;
  const marked = text.replace(TOKEN, (token) => {
    if (token === '"') isInString = !isInString;
    return !isInString && token.length > 2 && isRounded(token) ? `"${MARK}${token}"` : token;
  });
  return JSON.parse(marked, (_, value) =>
    typeof value === "string" && value.startsWith(MARK) ? BigInt(value.slice(MARK.length)) : value,
  );
}

/** A long duration such as a year is exact as a `number`, and prints with the same digits. */
function isRounded(token: string): boolean {
  const number = Number(token);
  return String(number) !== token || BigInt(number) !== BigInt(token);
}

/** Like `JSON.stringify`, but writes a `bigint` as a number, with all its digits. */
export function stringify(value: unknown, indent?: number): string {
  const text = JSON.stringify(value, (_, it) => (typeof it === "bigint" ? `${MARK}${it}` : it), indent);
  return text?.replace(MARKED, "$1");
}
