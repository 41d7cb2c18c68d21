import { defaultAutopilotConfiguration } from "@steppe/state";
import { expect, test } from "vitest";
import { type AutopilotView, DEAD_MS, decideAutopilot } from "./decide.ts";

const config = defaultAutopilotConfiguration();

const group = (name: string, names: string[], size = names.length) => ({
  name,
  size,
  members: names.map((it) => ({ name: it, leader: false, current: true, offline: false, lag: 0, silentMs: 1 })),
});

/** One letter per server: `members` are in the NATS cluster, and `holders` have a log replica. */
function view(members: string, holders: string, down: Record<string, number>, more: Partial<AutopilotView> = {}) {
  const groups = [group("metadata", [...members]), group("log", [...holders], Math.max(3, holders.length))];
  const downMs = new Map(Object.entries(down));
  return { config, expected: 3, groups, downMs, departed: new Set<string>(), stableMs: 10_000, ...more };
}

const remove = (node: string) => ({ kind: "remove", node });
const replicas = (count: number) => ({ kind: "set-replicas", stream: "log", count });
const left = (name: string) => ({ departed: new Set([name]) });
const NO_CLEANUP = { config: { ...config, CleanupDeadServers: false } };

test.each([
  ["three that run", view("abc", "abc", {}), undefined],
  ["one of three is dead", view("abc", "abc", { c: DEAD_MS }), undefined],
  ["one of three has left", view("abc", "abc", { c: DEAD_MS }, left("c")), undefined],
  ["a replica is down, and there is a spare", view("abcd", "abc", { c: 0 }), remove("c")],
  ["the same without cleanup", view("abcd", "abc", { c: DEAD_MS }, NO_CLEANUP), undefined],
  ["the same after force-leave", view("abcd", "abc", { c: 0 }, { ...NO_CLEANUP, ...left("c") }), remove("c")],
  ["the same below MinQuorum", view("abcd", "abc", { c: 0 }, { config: { ...config, MinQuorum: 4 } }), undefined],
  ["a spare restarts", view("abcd", "abc", { d: DEAD_MS - 1 }), undefined],
  ["a spare is dead", view("abcd", "abc", { d: DEAD_MS }), remove("d")],
  ["one that runs was forced to leave", view("abcd", "abc", {}, left("d")), undefined],
  ["five have just met", view("abcde", "abc", {}, { stableMs: 9999 }), undefined],
  ["five are stable", view("abcde", "abc", {}), replicas(5)],
  ["one of five expected is dead", view("abcde", "abcde", { e: DEAD_MS }, { expected: 5 }), undefined],
  ["one of five expected has left", view("abcde", "abcde", { e: 0 }, { expected: 5, ...left("e") }), remove("e")],
  ["four remain of five", view("abcd", "abcde", {}), replicas(3)],
  ["two remain after remove-peer", view("ab", "ab", {}), undefined],
])("%s", (_, given, step) => {
  expect(decideAutopilot(given)).toEqual(step);
});

test("a server that runs under a new node name loses the old one, also without cleanup", () => {
  const groups = [group("metadata", ["a", "b", "c", "c~0123abcd"]), group("log", ["a", "b", "c"])];
  expect(decideAutopilot(view("", "", { c: 0 }, { ...NO_CLEANUP, groups }))).toEqual(remove("c"));
});
