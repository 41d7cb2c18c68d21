import { expect, test } from "vitest";
import { judgeLinks } from "./bad-links.ts";

/** Nodes are letters; `a` is the server's own. */
type Reached = Readonly<Record<string, string>>;

/** Runs the rounds, and returns the candidates of the first transfer, if any. */
function candidatesAfter(all: readonly Reached[]): string | undefined {
  let before = 0;
  for (const round of all) {
    const reached = new Map(Object.entries(round).map(([node, its]) => [node, [...its]]));
    const { rounds, transfer } = judgeLinks(before, reached);
    if (transfer !== undefined) return transfer.candidates.join("");
    before = rounds;
  }
  return undefined;
}

test.each<[string, Reached, string | undefined]>([
  ["all links work", { a: "", b: "abc", c: "abc" }, undefined],
  ["a's link to c is bad", { a: "", b: "abc" }, "b"],
  ["the link between the others is bad", { a: "", b: "ab", c: "ac" }, undefined],
  ["no node reaches c", { a: "", b: "ab" }, undefined],
  ["a itself is cut off", { a: "" }, undefined],
  ["of five, only d reaches all", { a: "", b: "abde", c: "acde", d: "abcde" }, "d"],
  ["b reaches more nodes, but not c", { a: "", b: "abde", c: "ac" }, undefined],
])("node a transfers leadership only to a better connected node: %s", (_, reached, candidates) => {
  expect(candidatesAfter(Array(10).fill(reached))).toBe(candidates);
});

const BAD_LINK: Reached = { a: "", b: "abc" };

test("leadership stays if c stalls repeatedly and b notices it a few rounds late", () => {
  const stall: Reached[] = [...Array(3).fill(BAD_LINK), ...Array(3).fill({ a: "", b: "ab" })];
  expect(candidatesAfter([...stall, ...stall, ...stall])).toBeUndefined();
});

test("a round without answers only delays the transfer", () => {
  const rounds: Reached[] = [...Array(3).fill(BAD_LINK), { a: "" }];
  expect(candidatesAfter([...rounds, ...rounds])).toBe("b");
});
