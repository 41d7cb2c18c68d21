import fc from "fast-check";
import { expect, test } from "vitest";
import { edited, withLf } from "./line-breaks.ts";

test.each([
  ["a\r\nb\nc\rd", "a\nb\ncx\nd", "a\r\nb\ncx\rd"],
  ["a\r\nb\nc\rd", "a\nc\nd", "a\r\nc\rd"],
  ["a\r\nb\nc", "a\nb\nnew\nc", "a\r\nb\nnew\nc"],
  ["a\r\nb", "a\nnew\nb", "a\r\nnew\r\nb"],
  ["a\rb", "a\n\nb", "a\r\r\nb"],
  ["a\r\nb", "", ""],
])("%j, edited in a field to %j, is %j", (before, shown, after) => {
  expect(edited(before, shown)).toBe(after);
});

test("text that is typed anywhere in a line changes nothing else", () => {
  const text = fc.string({ unit: fc.constantFrom("a", "b", "\r", "\n", "\r\n") });
  fc.assert(
    fc.property(text, text, (head, tail) => {
      const after = `${head}ax${tail}`;
      expect(edited(`${head}a${tail}`, withLf(after))).toBe(after);
    }),
  );
});
