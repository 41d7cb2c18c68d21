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
  expect(decode('\xef\xbb\xbf# \xe9\na = "\xc3\xa9\xef\xbf\xbd"')).toBe('# \ufffd\na = "é\ufffd"');
});

test.each([
  ['# \xe9\na = "caf\xe9"', "a.hcl: the text is not in UTF-8 (line 2); save it as UTF-8"],
  ['a = "${1} \xe9 ${2}"', "not in UTF-8 (line 1)"],
  ['a = "${"\xe9"}"', "not in UTF-8 (line 1)"],
  ['b "caf\xe9" {}', "not in UTF-8 (line 1)"],
  ["a = <<E\nx\n# caf\xe9\nE", "not in UTF-8 (line 3)"],
  ['{\n"a": "caf\xe9"}', "not in UTF-8 (line 2)"],
  ['caf\xe9 = "b"', 'a.hcl:1:4: unexpected character "\ufffd"; save the file as UTF-8'],
  ["\xff\xfea\0=\x001\0", "is in UTF-16"],
  ["# caf\xe9\na = = 1", "a.hcl:2:5: expected a value"],
])("%j is refused", (text, message) => {
  expect(() => decode(text)).toThrow(message);
});
