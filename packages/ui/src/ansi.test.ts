import { expect, test } from "vitest";
import { colourPieces } from "./ansi.ts";

test("plain text is one unstyled segment", () => {
  expect(colourPieces("a <b> c")).toEqual([{ text: "a <b> c", style: "" }]);
});

test("colours and bold apply until they are reset, and other escapes are dropped", () => {
  expect(colourPieces("\x1b[2Kok \x1b[1;31mbad\x1b[39m still\x1b[0m plain")).toEqual([
    { text: "ok ", style: "" },
    { text: "bad", style: "bold ansi1" },
    { text: " still", style: "bold" },
    { text: " plain", style: "" },
  ]);
});
