import { LogReplica, ServerHealth } from "@steppe/proto";
import { defaultAutopilotConfiguration } from "@steppe/state";
import { expect, test } from "vitest";
import { regionHealth } from "./health.ts";

/** One letter per server or replica. A capital letter means unhealthy. */
function tolerance(servers: string, ...groups: [size: number, members: string][]): number {
  const isWell = (letter: string) => letter === letter.toLowerCase();
  const Servers = [...servers].map((it) =>
    ServerHealth.create({ Name: it.toLowerCase(), Problem: isWell(it) ? "" : "bad" }),
  );
  const Groups = groups.map(([Size, members]) => ({
    Name: "",
    Size,
    Members: [...members].map((it) => LogReplica.create({ Name: it.toLowerCase(), Current: isWell(it) })),
  }));
  return regionHealth({ Servers, Groups, Replicas: [] }, defaultAutopilotConfiguration()).tolerance;
}

test("the tolerance is that of the weakest group", () => {
  expect(tolerance("abc", [3, "abc"], [3, "abc"])).toBe(1);
  expect(tolerance("abcde", [5, "abcde"], [5, "abcde"])).toBe(2);
  expect(tolerance("abcde", [5, "abcde"], [5, "abcde"], [3, "abc"]), "a snapshot with three replicas").toBe(1);
  expect(tolerance("abc", [4, "abcD"], [3, "abc"]), "a departed member of the metadata group").toBe(0);
  expect(tolerance("abc", [3, "abc"], [3, "ab"]), "a replica without a node").toBe(0);
  expect(tolerance("abc", [3, "abc"], [3, "abc"], [3, ""]), "a snapshot without a leader").toBe(0);
});

test("a replica that NATS calls current does not count if its server is unhealthy", () => {
  expect(tolerance("abC", [3, "abc"], [3, "abc"])).toBe(0);
  expect(tolerance("abcdE", [5, "abcde"], [5, "abcde"])).toBe(1);
});
