// Go's strings are bytes. Here a byte that is no part of valid UTF-8 stands as a lone surrogate, U+DC80 to U+DCFF, so
// that text stays text for all functions and binary data comes out as it went in.
import { isUtf8 } from "node:buffer";

const RAW_BYTE = /([\udc80-\udcff])/u;
const RAW_BASE = 0xdc00;

export function bytesOf(text: string): Buffer {
  if (text.isWellFormed()) return Buffer.from(text);
  const parts = text.split(RAW_BYTE);
  return Buffer.concat(parts.map((it, n) => (n % 2 === 0 ? Buffer.from(it) : Buffer.of(it.charCodeAt(0) - RAW_BASE))));
}

export function textOfBytes(bytes: Buffer): string {
  if (isUtf8(bytes)) return bytes.toString();
  let text = "";
  for (let at = 0; at < bytes.length; ) {
    const first = bytes[at] ?? 0;
    const rune = bytes.subarray(at, at + (first < 0xc0 ? 1 : first < 0xe0 ? 2 : first < 0xf0 ? 3 : 4));
    const isValid = isUtf8(rune);
    text += isValid ? rune.toString() : String.fromCharCode(RAW_BASE + first);
    at += isValid ? rune.length : 1;
  }
  return text;
}

/** As `strconv.Quote`. */
export function goQuote(text: string): string {
  const named = new Map([...'\x07\b\f\n\r\t\v"\\'].map((mark, n) => [mark, `\\${'abfnrtv"\\'[n]}`]));
  const hex = (prefix: string, code: number, digits: number) => prefix + code.toString(16).padStart(digits, "0");
  const escaped = text.replace(/["\\]|[^\p{L}\p{M}\p{N}\p{P}\p{S} ]/gu, (mark) => {
    const code = mark.codePointAt(0) ?? 0;
    if (code < 0x80 || RAW_BYTE.test(mark)) return named.get(mark) ?? hex("\\x", code & 0xff, 2);
    return code > 0xffff ? hex("\\U", code, 8) : hex("\\u", code, 4);
  });
  return `"${escaped}"`;
}
