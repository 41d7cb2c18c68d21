import { Machine } from "@steppe/proto";
import { expect, test } from "vitest";
import { findMachine, whyNeeded } from "./removal.ts";

const MACHINES = [
  { ID: "db01-1", Name: "web", Region: "us" },
  { ID: "db01-2", Name: "web", Region: "eu" },
  { ID: "aaaa-1", Name: "old", Region: "us", RemoveTime: 1 },
  { ID: "aaaa-2", Name: "old", Region: "us", RemoveTime: 2 },
  { ID: "bbbb-1", Name: "again", Region: "us", RemoveTime: 1 },
  { ID: "bbbb-2", Name: "again", Region: "us" },
  { ID: "cccc-1", Name: "db01-1", Region: "us" },
].map((it) => Machine.create({ ...it, Role: "node" }));

test.each([
  ["web.eu", "db01-2"],
  ["cccc", "cccc-1"],
  ["old", "aaaa-2"],
  ["again", "bbbb-2"],
  ["db01-1", "db01-1"],
])("%s is machine %s", (wanted, id) => {
  expect(findMachine(MACHINES, wanted).ID).toBe(id);
});

test.each([
  ["web", "give the ID of one:\n  db01-1  node web.us\n  db01-2  node web.eu"],
  ["db01", "matches several machines"],
  ["ccc", 'no machine has the name "ccc"'],
  ["", "no machine has the name"],
])("%j is refused", (wanted, text) => {
  expect(() => findMachine(MACHINES, wanted)).toThrow(text);
});

test.each([
  ["a", 1, "", "last server"],
  ["abc", 3, "abc", undefined],
  ["abc", 3, "ab", "1 of its 3 servers"],
  ["abc", 3, "b", undefined],
  ["ab", 3, "ab", "1 of its 3 servers"],
  ["abcd", 3, "abc", "2 of its 4 servers"],
  ["abcd", 5, "abcd", undefined],
  ["abc", 5, "abc", "2 of its 5 servers"],
])("server a of %s, in a region of %i where %j run", (names, size, running, why) => {
  const servers = [...names].map((Name) => Machine.create({ ID: Name, Name, Region: "us" }));
  const alive = [...running].map((name) => `${name}.us`);
  expect(whyNeeded(servers[0] as Machine, { servers, size, alive })).toEqual(why && expect.stringContaining(why));
});
