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
  ["three running servers need no change", view("abc", "abc", {}), undefined],
  ["a dead server of three is kept", view("abc", "abc", { c: DEAD_MS }), undefined],
  ["a departed server of three is kept", view("abc", "abc", { c: DEAD_MS }, left("c")), undefined],
  ["a down replica is removed if there is a spare", view("abcd", "abc", { c: 0 }), remove("c")],
  ["a dead replica is kept without cleanup", view("abcd", "abc", { c: DEAD_MS }, NO_CLEANUP), undefined],
  ["force-leave needs no cleanup", view("abcd", "abc", { c: 0 }, { ...NO_CLEANUP, ...left("c") }), remove("c")],
  ["MinQuorum prevents a removal", view("abcd", "abc", { c: 0 }, { config: { ...config, MinQuorum: 4 } }), undefined],
  ["a restarting spare is kept", view("abcd", "abc", { d: DEAD_MS - 1 }), undefined],
  ["a dead spare is removed", view("abcd", "abc", { d: DEAD_MS }), remove("d")],
  ["a running server is kept despite force-leave", view("abcd", "abc", {}, left("d")), undefined],
  ["five servers keep three replicas until stable", view("abcde", "abc", {}, { stableMs: 9999 }), undefined],
  ["five stable servers get five replicas", view("abcde", "abc", {}), replicas(5)],
  ["a dead server of five expected is kept", view("abcde", "abcde", { e: DEAD_MS }, { expected: 5 }), undefined],
  [
    "a departed server of five expected is removed",
    view("abcde", "abcde", { e: 0 }, { expected: 5, ...left("e") }),
    remove("e"),
  ],
  ["four remaining servers get three replicas", view("abcd", "abcde", {}), replicas(3)],
  ["two servers after remove-peer need no change", view("ab", "ab", {}), undefined],
])("%s", (_, given, step) => {
  expect(decideAutopilot(given)).toEqual(step);
});

test("a server's old NATS node is removed once it runs under a new node name, even without cleanup", () => {
  const groups = [group("metadata", ["a", "b", "c", "c~0123abcd"]), group("log", ["a", "b", "c"])];
  expect(decideAutopilot(view("", "", { c: 0 }, { ...NO_CLEANUP, groups }))).toEqual(remove("c"));
});
