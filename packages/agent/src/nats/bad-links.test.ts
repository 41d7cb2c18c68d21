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
  ["its link to c is bad", { a: "", b: "abc" }, "b"],
  ["the link between the others is bad", { a: "", b: "ab", c: "ac" }, undefined],
  ["c is lost to all", { a: "", b: "ab" }, undefined],
  ["it is cut off itself", { a: "" }, undefined],
  ["of five, only d reaches all", { a: "", b: "abde", c: "acde", d: "abcde" }, "d"],
  ["b reaches more nodes, but not c", { a: "", b: "abde", c: "ac" }, undefined],
])("%s", (_, reached, candidates) => {
  expect(candidatesAfter(Array(10).fill(reached))).toBe(candidates);
});

const BAD_LINK: Reached = { a: "", b: "abc" };

test("c stalls again and again, and b notices it a few rounds later: leadership stays", () => {
  const stall: Reached[] = [...Array(3).fill(BAD_LINK), ...Array(3).fill({ a: "", b: "ab" })];
  expect(candidatesAfter([...stall, ...stall, ...stall])).toBeUndefined();
});

test("a round without answers only delays the transfer", () => {
  const rounds: Reached[] = [...Array(3).fill(BAD_LINK), { a: "" }];
  expect(candidatesAfter([...rounds, ...rounds])).toBe("b");
});
