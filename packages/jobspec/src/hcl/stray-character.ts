// Characters that come with text pasted from a web page, a chat or a word processor. Many cannot be seen in an error.
import { errorAt, type Place, type PlacedError } from "./source.ts";

/** A function, because making a pattern with a Unicode property would slow the start of each command. */
const names = (): (readonly [RegExp, string])[] => [
  [/[\u00a0\u2007\u202f]/, "no-break space"],
  [/[\u200b\u2060\u180e]/, "zero-width space"],
  [/\u200c|\u200d/, "zero-width joiner or non-joiner"],
  [/\u00ad/, "soft hyphen"],
  [/\p{Bidi_Control}/u, "text direction mark"],
  [/[\u0085\u2028\u2029]/, "Unicode line separator"],
  [/\p{Zs}/u, "typographic space"],
  [/\p{Cc}/u, "control character"],
  [/[\p{C}\p{Default_Ignorable_Code_Point}]/u, "invisible character"],
];

const REMEDIES: readonly (readonly [RegExp, string])[] = [
  [/\s/, "replace it with an ordinary space"],
  [/\0/, "save the file as UTF-8"],
];

const HINTS: readonly (readonly [RegExp, string])[] = [
  [/^'/, "strings are written with double quotes"],
  [/^[\u2018-\u201f«»]/, 'replace typographic quotes with "'],
  [/^[\u2010-\u2015\u2212]/, "replace the typographic dash with -"],
  [/^\ufffd/, "save the file as UTF-8"],
  [/^```/, "remove the Markdown code fence"],
];

/** The error for a character with which no token begins. */
export function strayCharacterError(place: Place): PlacedError {
  const rest = place.source.text.slice(place.offset, place.offset + 3);
  const [character = ""] = rest;
  const name = names().find(([pattern]) => pattern.test(character))?.[1];
  if (name !== undefined) {
    const code = (character.codePointAt(0) ?? 0).toString(16).toUpperCase().padStart(4, "0");
    const remedy = REMEDIES.find(([pattern]) => pattern.test(character))?.[1] ?? "delete it";
    return errorAt(place, `unexpected ${name} (U+${code}); ${remedy}`);
  }
  const hint = HINTS.find(([pattern]) => pattern.test(rest))?.[1];
  return errorAt(place, `unexpected character ${JSON.stringify(character)}${hint === undefined ? "" : `; ${hint}`}`);
}
