import type { NodeState } from "@steppe/log/nats";
import { expect, test } from "vitest";
import { faultOf, lagOf, missingReplica, supersededStreams, withoutStreams } from "./diagnose.ts";

const OLD = "STEPPE_global";
const NEW = "STEPPE_global@1";
const OTHER = {
  generation: 0,
  isHealthy: true,
  needsReset: false,
  hasRoom: true,
  hasJournal: true,
  streams: { [OLD]: 9, [NEW]: 9 },
};

const replica = (name: string, change = {}) => ({ name, last: 9, missing: 0, ...change });
const failure = (stream: string) => ({ text: `${stream} is not current`, stream });
const NODE = { isEnabled: true, clusterSize: 3, log: undefined, failures: [], streams: [replica(OLD), replica(NEW)] };

function problemOf(change: Partial<NodeState>) {
  const inspected = { ...NODE, ...change };
  const node = withoutStreams(inspected, supersededStreams(inspected, [{ name: NEW, size: 3, members: [] }]));
  return faultOf(node, true, undefined) ?? lagOf(node, new Map([["other", OTHER]]))?.text;
}

test.each([
  ["is behind the others", (name: string) => ({ streams: [replica(name, { last: 5 })] })],
  ["lacks 2 records", (name: string) => ({ streams: [replica(name, { missing: 2 })] })],
  ["is not current", (name: string) => ({ failures: [failure(name)] })],
])("a replica that %s is a problem unless its log is superseded", (text, broken) => {
  expect(problemOf(broken(NEW))).toContain(`${NEW} ${text}`);
  expect(problemOf(broken(OLD))).toBeUndefined();
});

test("a failure of a superseded log hides no other failure", () => {
  expect(problemOf({ failures: [failure(OLD), failure(NEW)] })).toBe(`${NEW} is not current`);
  expect(problemOf({ failures: [failure(OLD), { text: "no meta leader", stream: undefined }] })).toBe("no meta leader");
});

test("a write error is a fault even in a superseded log", () => {
  const failures = [failure(NEW), { text: "write error", stream: OLD }];
  expect(problemOf({ failures })).toBe("JetStream has stopped: write error");
});

test("a node lags if it lacks a replica that the cluster has assigned to it", () => {
  const members = [{ name: "assigned", leader: false, current: false, offline: false, lag: 0, silentMs: 0 }];
  const current = [{ name: NEW, size: 3, members }];
  const lacking = { ...NODE, streams: [replica(OLD)] };
  expect(missingReplica(lacking, "assigned", current)?.text).toBe(`the replica of ${NEW} is missing`);
  expect(missingReplica(lacking, "spare", current)).toBeUndefined();
  expect(missingReplica(NODE, "assigned", current)).toBeUndefined();
});
