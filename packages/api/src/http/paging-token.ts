// A page token contains the ID of the next page's first item, so it may have characters that headers do not allow.

/** Control characters, outer spaces (which header parsers trim), and a `%` that would look like an escape. */
const UNSAFE = /\p{Cc}|^ | $|%(?=[\da-f]{2})/giu;
const ENCODED = /%([0189][\da-f]|7f|20|25)/gi;

/** Percent-encodes a token's unsafe characters for clients. Most tokens have none. */
export function shownToken(token: string): string {
  return token.replace(UNSAFE, (character) => `%${character.charCodeAt(0).toString(16).padStart(2, "0")}`);
}

/** Decodes a page token that a client sent back, undoing the percent-encoding of `shownToken`. */
export function givenToken(shown: string): string {
  return shown.replace(ENCODED, (_, code: string) => String.fromCharCode(Number.parseInt(code, 16)));
}
