import { decodeUtf8, SteppeError } from "@steppe/model";
import { tokensOf } from "./format.ts";

const REPLACEMENT = "\ufffd";

/**
 * The text of an HCL file. As in Nomad, a comment may have bytes that are not UTF-8, such as an accent in Windows-1252.
 * These become U+FFFD.
 * @throws SteppeError `invalid` for such bytes anywhere else, and for UTF-16
 */
export function decodeHcl(bytes: Uint8Array, filename: string): string {
  try {
    return decodeUtf8(bytes, filename);
  } catch (error) {
    const text = new TextDecoder().decode(bytes);
    // JSON has no comments, and ASCII in UTF-16 has zero bytes.
    if (/^\s*[[{]|\0/.test(text)) throw error;
    // A U+FFFD that the file spells correctly is hidden behind a letter, so that any left stands for a wrong byte.
    const marked = new TextDecoder().decode(withoutReplacements(bytes));
    const token = tokensOf(text, filename).find(({ start, end }) => marked.slice(start, end).includes(REPLACEMENT));
    if (token === undefined) return text;
    const line = text.slice(0, marked.indexOf(REPLACEMENT, token.start)).split("\n").length;
    const message = `${filename}: the text is not in UTF-8 (line ${line}); save it as UTF-8`;
    throw new SteppeError("invalid", message, { cause: error });
  }
}

/** Turns each U+FFFD into U+FFDC, which has as many bytes. */
function withoutReplacements(bytes: Uint8Array): Uint8Array {
  return bytes.map((byte, at) => (byte === 0xbd && bytes[at - 1] === 0xbf && bytes[at - 2] === 0xef ? 0x9c : byte));
}
