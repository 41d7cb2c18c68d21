import { expect, test } from "vitest";
import { GROUPS, groupHelp, longestGroup, overview, unknownCommand } from "./command-list.ts";
import { COMMANDS } from "./commands.ts";

const tooWide = (help: string): string[] => help.split("\n").filter(({ length }) => length > 80);

/** The commands that a reader finds by opening the help of every listed group, recursively. */
function reachable(help: string, prefix = ""): string[] {
  const rows = [...help.matchAll(/^ {2}(\S+(?: \S+)*) {2,}[A-Z]/gm)].map(([, words]) => words);
  return [...rows, ...(/^Others: (.*)/m.exec(help)?.[1]?.split(", ") ?? [])].flatMap((words) => {
    const name = prefix + words;
    return Object.hasOwn(GROUPS, name) ? reachable(groupHelp(name), `${name} `) : name;
  });
}

test("the overview fits one screen, and no list is wider than a terminal", () => {
  expect(overview().split("\n").length).toBeLessThanOrEqual(40);
  expect([overview(), ...Object.keys(GROUPS).map(groupHelp)].flatMap(tooWide)).toEqual([]);
});

test("every command is reachable from the overview, once", () => {
  expect(reachable(overview()).sort()).toEqual(Object.keys(COMMANDS).sort());
});

test("the groups are exactly the prefixes of command names", () => {
  const beginnings = Object.keys(COMMANDS).flatMap((name) =>
    [...name.matchAll(/ /g)].map(({ index }) => name.slice(0, index)),
  );
  expect(Object.keys(GROUPS).sort()).toEqual([...new Set(beginnings)].sort());
});

test.each([
  [[], []],
  [
    ["acl", "token"],
    ["acl", "token"],
  ],
  [
    ["acl", "token", "make", "x"],
    ["acl", "token"],
  ],
  [["jobs"], []],
  [["constructor"], []],
])("the words %j name the group %j", (words, group) => {
  expect(longestGroup(words)).toEqual(group);
});

test("a subcommand of `cluster` that is typed alone suggests that command", () => {
  expect(unknownCommand(["up"])).toContain('did you mean "cluster up"?');
});
