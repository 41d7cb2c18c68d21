import { decodeUtf8 } from "@steppe/model";
import { tokensOf } from "./format.ts";
import { isJson } from "./parse.ts";

const REPLACEMENT = "\ufffd";

/**
 * The text of an HCL file. As in Nomad, only its tokens must be UTF-8: a wrong byte in a comment becomes U+FFFD.
 * @throws SteppeError `invalid` for a wrong byte anywhere else
 */
export function decodeHcl(bytes: Uint8Array, filename: string): string {
  const text = decodeUtf8(bytes, filename, { isLenient: true });
  // In a token, U+FFFD is either a wrong byte or that very character. Only the strict decoder can tell.
  return text.includes(REPLACEMENT) && !hasCleanTokens(text, filename) ? decodeUtf8(bytes, filename) : text;
}

function hasCleanTokens(text: string, filename: string): boolean {
  try {
    return (
      !isJson(text) && tokensOf(text, filename).every(({ start, end }) => !text.slice(start, end).includes(REPLACEMENT))
    );
  } catch {
    // What is not HCL has no comments. The caller's parser reports why.
    return false;
  }
}
