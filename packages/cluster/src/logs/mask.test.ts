import { expect, test } from "vitest";
import { maskOf } from "./mask.ts";

const SECRET = `s3<r&t "é'/\\😀x`;
const KEY = "-----BEGIN KEY-----\r\nMIIEvQIBADANBg\r\nkqhkiG9w0BAQEF\r\n";
const inJson = (text: string): string => JSON.stringify(text).slice(1, -1);

test.each([
  ["as it is", SECRET],
  ["in JSON", inJson(SECRET)],
  ["in nested JSON", inJson(inJson(SECRET))],
  ["in the JSON of Go, PHP or Python", String.raw`s3\u003cr\u0026t \"\u00e9'\/\\\ud83d\ude00x`],
  ["in HTML", "s3&lt;r&amp;t &#34;&eacute;&#x27;/\\😀x"],
  ["in a URL", encodeURIComponent(SECRET)],
  ["in a form", new URLSearchParams({ a: SECRET }).toString().slice(2)],
  ["read as Latin-1", Buffer.from(SECRET).toString("latin1")],
])("a secret is masked %s", (_, text) => expect(maskOf([SECRET])(`<${text}>`)).toBe("<[redacted]>"));

test("each line of a secret is masked, whatever stands between them", () => {
  expect(maskOf([KEY])(KEY.replace(/^(?=.)/gm, "12:00 "))).toBe("12:00 [redacted]\r\n".repeat(3));
  expect(maskOf([KEY])(inJson(KEY))).toBe(String.raw`[redacted]\r\n`.repeat(3));
});

test("secrets that overlap, and a very long one, leave nothing behind", () => {
  const long = Array.from({ length: 10_000 }, (_, n) => n).join("x");
  expect(maskOf(["abc-12345", "12345-xyz", long])(`abc-12345-xyz ${long}.`)).toBe("[redacted] [redacted].");
});

test("what is left of a secret in a shortened message is masked", () => {
  const mask = maskOf(["sk_live_0123456789"]);
  expect(mask("key sk_live_01 … 456789, more…")).toBe("key [redacted] … [redacted], more…");
});

test.each([
  ["hunter2", "DB_PASSWORD=#, '#' and redis://:#@db."],
  ["hunter2", String.raw`{"out":"a\n#\u003d#"} a%20# mysql -p#`],
  ["hunter2", "\x1b[1;31m#\x1b[0m"],
  ["postgres", "# postgresql my_postgres"],
  ["1234", "# 12345 01234"],
  ["a&b", "# aa&b"],
])("the short secret %s is masked as a whole word in %j", (secret, text) => {
  expect(maskOf([secret])(text.replaceAll("#", secret))).toBe(text.replaceAll("#", "[redacted]"));
});

test("an empty secret, and the punctuation of a secret's file, are not masked", () => {
  expect(maskOf(["", '{\n  "id": 7\n}'])('{ "id": 7 }')).toBe("{ [redacted] }");
});
