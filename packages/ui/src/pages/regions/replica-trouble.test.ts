import { expect, test } from "vitest";
import { troubleOf } from "./replica-trouble.ts";

test.for([
  [{}, undefined],
  [{ Current: false }, "not current"],
  [{ Active: 11e9 }, "silent"],
  [{ Offline: true, Current: false }, "offline"],
] as const)("a replica with %j is %s", ([fields, trouble]) => {
  const well = {
    ID: "a",
    Voter: true,
    RaftProtocol: "3",
    Spare: false,
    Node: "a",
    Address: "a",
    Leader: false,
    Current: true,
    Offline: false,
    Lag: 0,
    Active: 9e9,
  };
  expect(troubleOf({ ...well, ...fields })).toBe(trouble);
});
