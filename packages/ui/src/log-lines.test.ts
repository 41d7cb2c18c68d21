import { expect, test } from "vitest";
import { KEPT, LogLines } from "./log-lines.ts";

/** A text that ends in "…" is an unfinished line. */
function keep(filter: string, ...written: (readonly [task: string, text: string])[]): LogLines {
  const lines = new LogLines(filter);
  for (const [task, text] of written) {
    const type = text.startsWith("cannot") ? "error" : "stdout";
    lines.add({
      allocation: "a",
      task,
      type,
      text: text.replace("…", ""),
      ...(text.endsWith("…") && { isPartial: true }),
    });
  }
  return lines;
}

const texts = ({ all }: LogLines) => all.map(({ text }) => text);

test("an unfinished line is completed in place, whatever comes between", () => {
  const lines = keep(
    "",
    ["a", "Err…"],
    ["b", "other"],
    ["a", "cannot read"],
    ["a", "Error…"],
    ["a", "Error!"],
    ["a", "next"],
  );
  expect(texts(lines)).toEqual(["Error!", "other", "cannot read", "next"]);
});

test("the filter ignores case and colours, takes a line once it matches, and keeps errors", () => {
  const lines = keep(
    "R: Fat",
    ["a", "Err…"],
    ["a", "\x1b[31mError:\x1b[0m fat…"],
    ["a", "Error: fatal"],
    ["a", "no"],
    ["b", "cannot read"],
  );
  expect(texts(lines)).toEqual(["Error: fatal", "cannot read"]);
});

test("old lines make room, also an unfinished one, whose completion is then the newest", () => {
  const many = Array.from({ length: KEPT.lines }, (_, n) => ["b", `${n}`] as const);
  expect(keep("", ...many).hasDropped).toBe(false);
  const lines = keep("", ["a", "be…"], ...many, ["a", "begun"]);
  expect([lines.hasDropped, texts(lines).length, texts(lines)[0], texts(lines).at(-1)]).toEqual([
    true,
    KEPT.lines,
    "1",
    "begun",
  ]);
  const long = "x".repeat(KEPT.characters);
  expect(keep("", ["a", long], ["a", "1"], ["a", "2"]).all.map(({ key }) => key)).toEqual([1, 2]);
});
