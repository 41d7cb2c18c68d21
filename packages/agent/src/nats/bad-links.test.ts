import { silentLogger } from "@steppe/model";
import { expect, test } from "vitest";
import { BadLinks } from "./bad-links.ts";

/** Nodes are letters; `a` is the server's own. */
type Reached = Readonly<Record<string, string>>;

/** Resolves with the candidates of the first transfer. */
async function candidatesAfter(rounds: readonly Reached[]): Promise<string | undefined> {
  let first: string | undefined;
  const transferLeadership = async (candidates: readonly string[]): Promise<string[]> => {
    first ??= candidates.join("");
    return ["log"];
  };
  const links = new BadLinks({ logger: silentLogger, transferLeadership });
  for (const round of rounds) await links.round(new Map(Object.entries(round).map(([node, its]) => [node, [...its]])));
  return first;
}

test.each<[string, Reached, string | undefined]>([
  ["all links work", { a: "", b: "abc", c: "abc" }, undefined],
  ["its link to c is bad", { a: "", b: "abc" }, "b"],
  ["the link between the others is bad", { a: "", b: "ab", c: "ac" }, undefined],
  ["c is lost to all", { a: "", b: "ab" }, undefined],
  ["it is cut off itself", { a: "" }, undefined],
  ["of five, only d reaches all", { a: "", b: "abde", c: "acde", d: "abcde" }, "d"],
  ["b reaches more nodes, but not c", { a: "", b: "abde", c: "ac" }, undefined],
])("%s", async (_, reached, candidates) => {
  expect(await candidatesAfter(Array(10).fill(reached))).toBe(candidates);
});

const BAD_LINK: Reached = { a: "", b: "abc" };

test("c stalls again and again, and b notices it a few rounds later: leadership stays", async () => {
  const stall: Reached[] = [...Array(3).fill(BAD_LINK), ...Array(3).fill({ a: "", b: "ab" })];
  expect(await candidatesAfter([...stall, ...stall, ...stall])).toBeUndefined();
});

test("a round without answers only delays the transfer", async () => {
  const rounds: Reached[] = [...Array(3).fill(BAD_LINK), { a: "" }];
  expect(await candidatesAfter([...rounds, ...rounds])).toBe("b");
});
