// Every part of the state is in a digest and in the snapshot. The state is a recorded history with rows in every table.
import {
  ClaimLease,
  type Command,
  Entry,
  JobFailover,
  PurgedNode,
  ServiceRegistration,
  SingletonLease,
  type SnapshotHeader,
  StepTime,
  UpdateRegion,
  VariableVersion,
  Vote,
} from "@steppe/proto";
import { schema } from "@steppe/proto/schema";
import {
  apply,
  DigestMismatchError,
  decodeSnapshot,
  encodeSnapshot,
  eraOf,
  LOG_VERSION,
  SNAPSHOT_FORMAT,
  State,
  tableDigests,
} from "@steppe/state";
import { rewriteSnapshot } from "@steppe/state/internal";
import { describe, expect, test } from "vitest";
import { read } from "./replay/recording.ts";

function run(state: State, Kind: Command["Kind"]): void {
  apply(state, state.index + 1, Entry.create({ Time: state.time + 3600e9, Era: eraOf(state), Commands: [{ Kind }] }));
}

const whole = new State();
for (const { payload } of read("cb24cca").entries) apply(whole, whole.index + 1, Entry.decode(payload));
whole.services.put(ServiceRegistration.create({ ID: "web" }));
run(whole, { $case: "RaiseLogVersion", value: { Version: 5 } });
const ofVersion5 = Buffer.concat([...encodeSnapshot(whole)]);
run(whole, { $case: "RaiseLogVersion", value: { Version: 6 } });
run(whole, { $case: "UpdateRegion", value: UpdateRegion.create({ Region: "eu", Unreachable: true }) });
whole.failovers.set("default/web", JobFailover.create({ Namespace: "default", JobID: "web" }));
whole.registrations.set("default/web", {
  Key: "default/web",
  Rollout: 1,
  Write: undefined,
  Earlier: [],
  Voters: [],
  GivenUpAs: "",
});
whole.variables.putVersion(VariableVersion.create({ Namespace: "default", Path: "deleted" }));
whole.votes.set("default/db", Vote.create({ Ballot: { Key: "default/db" } }));
whole.singletons.set("default/db", SingletonLease.create({ Namespace: "default", JobID: "db" }));
whole.purgedNodes.set("gone", PurgedNode.create({ ID: "gone" }));
run(whole, { $case: "StepTime", value: StepTime.create() });
const snapshot = Buffer.concat([...encodeSnapshot(whole)]);

test("each table's digest depends on what it holds", () => {
  const empty = new Map(Object.entries(tableDigests(new State())));
  const digests = Object.entries(tableDigests(whole));
  expect(digests.filter(([table, digest]) => digest === empty.get(table))).toEqual([]);
  const withoutData = ["rebuildSources", "digest", "digests", "taskForms", "healths", "texts", "parts"];
  expect(Object.keys(whole).filter((field) => !empty.has(field))).toEqual(withoutData);
});

describe("a snapshot is refused", () => {
  const kinds = (schema.SnapshotRecord ?? []).map(({ name }) => name);

  test.each(kinds)("without its %s records", (kind) => {
    const lacking = rewriteSnapshot(snapshot, (record) => record.$case !== kind);
    expect(() => decodeSnapshot(lacking)).toThrow(/^snapshot /);
  });

  test.each<Partial<SnapshotHeader>>([
    { Keys: [] },
    { AclBootstrapIndex: 0 },
    { Lease: undefined },
    { TimeStep: undefined },
    { SchedulerConfiguration: undefined },
    { AutopilotConfiguration: undefined },
    { DeleteIndexes: {} },
    { TableDigests: {} },
    { Format: SNAPSHOT_FORMAT + 1 },
    { LogVersion: LOG_VERSION + 1 },
  ])("with a header of %o", (fields) => {
    const changed = rewriteSnapshot(
      snapshot,
      ({ $case, value }) => void ($case === "Header" && Object.assign(value, fields)),
    );
    expect(() => decodeSnapshot(changed)).toThrow(/does not match its recorded digests|this version reads/);
  });
});

test.each<[string, (state: State) => void]>([
  ["root keys", ({ rootKeys }) => rootKeys.byId.clear()],
  ["tokens", ({ acl }) => acl.tokens.clear()],
  [
    "ciphertext",
    ({ variables }) => {
      for (const variable of variables.byKey.values()) variables.put({ ...variable, Sealed: undefined });
    },
  ],
])("a replica without %s stops at the second lease claim", (_, lose) => {
  const [leader, replica] = [decodeSnapshot(snapshot), decodeSnapshot(snapshot)];
  const claim = () => {
    const value = ClaimLease.create({ Holder: "a", TTL: 1e9, DigestIndex: leader.index, Digest: leader.digest.value });
    for (const state of [leader, replica]) run(state, { $case: "ClaimLease", value });
  };
  claim();
  lose(replica);
  claim();
  expect(claim).toThrow(DigestMismatchError);
});

test("the digest of log version 5 never changes, because servers of different builds compare it", () => {
  const state = decodeSnapshot(ofVersion5);
  run(state, { $case: "ClaimLease", value: ClaimLease.create({ Holder: "a", TTL: 1e9, DigestIndex: 1 }) });
  expect(state.digest.value).toBe(8486925649076486);
});

test("a replica stops when the log version is raised beyond its own", () => {
  const Version = LOG_VERSION + 1;
  expect(() => run(new State(), { $case: "RaiseLogVersion", value: { Version } })).toThrow(`log version ${Version}`);
});

test("allocations, their jobs and tagged job versions are the same after a snapshot", () => {
  const allocations = (state: State) =>
    [...state.allocations.byId.values()].map(({ Job, NoShutdownDelay }) => {
      return [Job.Version, Job.Status, Job.Stable, Job.ModifyIndex, Job.VersionTag?.Name, NoShutdownDelay];
    });
  const loaded = decodeSnapshot(snapshot);
  expect(allocations(loaded)).toEqual(allocations(whole));
  const tracked = ({ jobs }: State) => [...jobs.byKey.values()].map((job) => job.versions.map((it) => it.Version));
  expect(tracked(loaded)).toEqual(tracked(whole));
  // Catches any field that is written and not read.
  expect(Buffer.concat([...encodeSnapshot(loaded)]).equals(snapshot)).toBe(true);
});

test("a lock whose delay ends beyond any date can expire", () => {
  const state = new State();
  const Variable = { Namespace: "default", Path: "lock", Lock: { TTL: 1e10, LockDelay: 9e18 } };
  const step = (Time: number, Kind: object) => {
    apply(state, state.index + 1, Entry.create({ Time, Commands: [{ IDSeed: new Uint8Array(16), Kind } as Command] }));
  };
  step(1.7e18, { $case: "LockVariable", value: { Operation: "acquire", Variable } });
  const LockID = state.variables.get("default", "lock")?.Lock?.ID;
  step(1.8e18, { $case: "ClaimLease", value: { TTL: 1e9 } });
  step(1.8e18, { $case: "ExpireVariableLocks", value: { Term: 1, Locks: [{ ...Variable, LockID }] } });
  expect(decodeSnapshot(Buffer.concat([...encodeSnapshot(state)])).variables.locked.size).toBe(0);
});
