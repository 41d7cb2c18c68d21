// biome-ignore-all lint/suspicious/noTemplateCurlyInString: the strings are HCL
import { expect, test } from "vitest";
import { decodeHcl } from "./encoding.ts";

const decode = (text: string) => decodeHcl(Buffer.from(text, "latin1"), "a.hcl");

test.each([
  '# caf\xe9\na = "b"',
  'a = "b" // \x93quoted\x94\r\n',
  '/* caf\xe9\n\xe9 */ a = "b"',
  'a = "x${/* \xe9 */ 1}y"',
  'namespace "default" { policy = "read", capabilities = [] } # caf\xe9',
])("a comment may be in Windows-1252: %j", (text) => {
  expect(decode(text)).toBe(text.replace(/[\x80-\xff]/g, "\ufffd"));
});

test("beside such a comment, a byte-order mark is dropped and UTF-8 is read as UTF-8", () => {
  expect(decode('\xef\xbb\xbf# \xe9\na = "\xc3\xa9"')).toBe('# \ufffd\na = "é"');
});

test.each(['a = "\ufffd"', '{"a": "\ufffd"}'])("U+FFFD itself is a character like any other: %j", (text) => {
  expect(decodeHcl(Buffer.from(text), "a.hcl")).toBe(text);
});

test.each([
  '# \xe9\na = "caf\xe9"',
  'a = "${1} \xe9 ${2}"',
  'a = "${"\xe9"}"',
  'b "caf\xe9" {}',
  "a = <<E\nx\n# caf\xe9\nE",
  '{\n"a": "caf\xe9"}',
  'caf\xe9 = "b"',
  "\xff\xfea\0=\x001\0",
])("%j is refused", (text) => {
  expect(() => decode(text)).toThrow("a.hcl is not UTF-8 text; save it as UTF-8");
});
