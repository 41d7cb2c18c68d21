// Tokens of pages name the first item of the next one, and so hold whatever an ID does: also what no header can.

/** Control characters, spaces at the ends, which readers of headers cut off, and what would look encoded. */
const UNSAFE = /\p{Cc}|^ | $|%(?=[\da-f]{2})/giu;
const ENCODED = /%([0189][\da-f]|7f|20|25)/gi;

/** The token as clients see it. Most are as the state has them. */
export function shownToken(token: string): string {
  return token.replace(UNSAFE, (character) => `%${character.charCodeAt(0).toString(16).padStart(2, "0")}`);
}

/** Reverses `shownToken`. */
export function givenToken(shown: string): string {
  return shown.replace(ENCODED, (_, code: string) => String.fromCharCode(Number.parseInt(code, 16)));
}
