import { SteppeError } from "./errors.ts";

/**
 * The text of a file or a request, without the byte-order mark that some editors write first.
 * @throws SteppeError `invalid` for any encoding but UTF-8, named where it can be told
 */
export function decodeUtf8(bytes: Uint8Array, filename?: string): string {
  const subject = filename === undefined ? "the text" : `${filename}: the text`;
  const [first, second] = bytes;
  if ((first === 0xff && second === 0xfe) || (first === 0xfe && second === 0xff) || first === 0 || second === 0) {
    throw new SteppeError("invalid", `${subject} is in UTF-16; save it as UTF-8`);
  }
  try {
    return new TextDecoder("utf-8", { fatal: true }).decode(bytes);
  } catch (cause) {
    throw new SteppeError("invalid", `${subject} is not in UTF-8${placeOfWrongByte(bytes)}; save it as UTF-8`, {
      cause,
    });
  }
}

function placeOfWrongByte(bytes: Uint8Array): string {
  // What is not UTF-8 becomes the replacement character.
  const before = new TextDecoder("utf-8", { ignoreBOM: true }).decode(bytes).split("\ufffd", 1)[0] ?? "";
  return ` (line ${before.split("\n").length})`;
}
