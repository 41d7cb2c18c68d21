// Finds known secrets in what programs have printed. Pure.

/** Replaces each secret in a text with what `replace` returns for it. */
export type Mask = (text: string, replace?: (found: string) => string) => string;

export const REDACTED = "[redacted]";
/** A shorter secret is masked only as a whole word, since it may be part of other words by chance. */
const LENGTH_MIN = 8;
/** For one word or number, such as `postgres` or `development`, which a text also has for other reasons. */
const PLAIN_LENGTH_MIN = 12;
const PLAIN = /^([A-Z]?[a-z]*|[A-Z]+|\d+)$/;
/** A longer line is split, because a regular expression has a size limit. */
const PIECE_LENGTH_MAX = 200;
/** Where a message was shortened, possibly in the middle of a secret. */
const GAP = /\s?…\s?/g;
const CUT_LENGTH_MIN = 5;
/** A word also starts after an escape such as `\n` or `%20`, a terminal's colour, or an option such as MySQL's `-p`. */
const WORD_START = String.raw`(?:(?<!\w)|(?<=\\[nrt]|\\u\w{4}|%[\dA-F]{2}|\[[\d;]{0,20}m|\s-[a-z]))`;

type Range = readonly [start: number, end: number];

/**
 * Each line of a secret is masked separately, since a log puts a timestamp before each. A line is also found if it is
 * escaped as in JSON, HTML or a URL, or if it is UTF-8 in a text that was decoded as Latin-1.
 */
export function maskOf(secrets: readonly string[]): Mask {
  const pieces = [...new Set(secrets.flatMap(piecesOf))];
  const longPieces = pieces.filter((it) => !isShort(it));
  const searches = pieces.map((piece) => ({
    // No encoding changes letters and digits, so their longest run rules out most texts quickly.
    anchor: piece.split(/[^a-z\d]+/i).reduce((longest, it) => (it.length > longest.length ? it : longest)),
    pattern: patternOf(piece),
  }));
  return (text, replace = () => REDACTED) => {
    const whole = searches.flatMap(({ anchor, pattern }) =>
      text.includes(anchor)
        ? Array.from(text.matchAll(pattern), (it): Range => [it.index, it.index + it[0].length])
        : [],
    );
    let [masked, at] = ["", 0];
    for (const [start, end] of merged([...whole, ...cutPieces(text, longPieces)])) {
      masked += text.slice(at, start) + replace(text.slice(start, end));
      at = end;
    }
    return masked + text.slice(at);
  };
}

function piecesOf(secret: string): string[] {
  return secret.split(/[\r\n]+/).flatMap((line) => {
    const characters = [...line.trim()];
    const { length } = characters;
    // Such as a brace in a file of JSON.
    if (isShort(line.trim()) && !/[\p{L}\d]/u.test(line)) return [];
    return Array.from({ length: Math.ceil(length / PIECE_LENGTH_MAX) }, (_, n) =>
      characters
        .slice(0, (n + 1) * PIECE_LENGTH_MAX)
        .slice(-PIECE_LENGTH_MAX)
        .join(""),
    );
  });
}

function isShort(piece: string): boolean {
  return [...piece].length < (PLAIN.test(piece) ? PLAIN_LENGTH_MIN : LENGTH_MIN);
}

function patternOf(piece: string): RegExp {
  const spelled = piece.replace(/\s+|[^a-z\d]/giu, spellingsOf);
  return new RegExp(isShort(piece) ? `${WORD_START}${spelled}(?!\\w)` : spelled, "g");
}

/** A pattern for one character, or for a run of white space. JSON may be nested, which doubles its backslashes. */
function spellingsOf(character: string): string {
  if (character.trim() === "") return String.raw`(?:[\s+]|\\{1,4}t|%20|&#?\w{1,8};){1,${character.length}}`;
  const bytes = Buffer.from(character);
  const literal = (text: string): string =>
    text.replace(/./gs, (it) => `\\u${it.charCodeAt(0).toString(16).padStart(4, "0")}`);
  const escaped = String.raw`\\{0,7}${literal(character)}|(?:\\{1,4}u\w{4}){${character.length}}|&#?\w{1,8};`;
  const ofBytes = String.raw`(?:(?:%|\\{1,4}x)\w\w){${bytes.length}}`;
  return `(?:${[escaped, ofBytes, ...(bytes.length > 1 ? [literal(bytes.toString("latin1"))] : [])].join("|")})`;
}

/** The start of a piece just before a gap, and the end of one just after. */
function* cutPieces(text: string, pieces: readonly string[]): Iterable<Range> {
  for (const { index: start, 0: gap } of pieces.length > 0 ? text.matchAll(GAP) : []) {
    const end = start + gap.length;
    for (const piece of pieces) {
      for (let length = CUT_LENGTH_MIN; length < piece.length; length++) {
        if (text.endsWith(piece.slice(0, length), start)) yield [start - length, start];
        if (text.startsWith(piece.slice(-length), end)) yield [end, end + length];
      }
    }
  }
}

function merged(ranges: Range[]): Range[] {
  const all: [number, number][] = [];
  for (const [start, end] of ranges.sort(([one], [other]) => one - other)) {
    const last = all.at(-1);
    if (last !== undefined && start <= last[1]) last[1] = Math.max(last[1], end);
    else all.push([start, end]);
  }
  return all;
}
