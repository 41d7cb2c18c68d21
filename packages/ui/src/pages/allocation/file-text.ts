/** What no text has, and what stands for bytes that are not UTF-8. Text in another encoding has a few of the latter. */
// biome-ignore lint/suspicious/noControlCharactersInRegex: they are what is looked for
const NOT_TEXT = /[\x01-\x06\x0e-\x1a\x1c-\x1f\ufffd]/g;
const NOT_TEXT_SHARE_MAX = 0.2;

/** Undefined for a binary file. The bytes may begin within a character. */
export function fileText(bytes: Uint8Array): string | undefined {
  const text = new TextDecoder().decode(bytes);
  const isBinary = bytes.includes(0) || (text.match(NOT_TEXT)?.length ?? 0) > text.length * NOT_TEXT_SHARE_MAX;
  return isBinary ? undefined : text.replace(/^\ufffd{1,3}/, "");
}
