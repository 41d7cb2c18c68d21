import { anyCodePoint } from "@steppe/model/internal";
import fc from "fast-check";
import { expect, test } from "vitest";
import { givenToken, shownToken } from "./paging-token.ts";

test("every token survives a round trip, and its encoded form is a valid header value", () => {
  const parts = fc.constantFrom("\r\n", "\x1b[31m", "\0", "%", "%25", "%1B", "%zz", "2", "5", "é", " ", "default.web");
  const tokens = fc.oneof(
    fc.array(parts).map((some) => some.join("")),
    fc.string({ unit: anyCodePoint }),
  );
  fc.assert(
    fc.property(tokens, (token) => {
      const shown = shownToken(token);
      expect(givenToken(shown)).toBe(token);
      expect(shown).toMatch(/^(?! )\P{Cc}*(?<! )$/u);
    }),
  );
});

test("an ordinary token is not encoded", () => {
  expect(shownToken("default.straße-50%")).toBe("default.straße-50%");
});
