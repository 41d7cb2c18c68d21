import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { UNKNOWN_END } from "./replica-end.ts";
import { ReplicaRecord } from "./replica-record.ts";

const LOG = { stream: "STEPPE_eu", epoch: 0, group: "S-1", members: ["a", "b", "c"] };
const NODE = { isEnabled: true, clusterSize: 3, failures: [], streams: [], log: LOG };

/** Creates the store and the record of a node with an empty replica. */
function setUp() {
  const folder = mkdtempSync(join(tmpdir(), "steppe-replica-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const add = (path: string) => mkdirSync(join(folder, path, "msgs"), { recursive: true });
  add("STEPPE/streams/STEPPE_eu");
  add("SYSTEM/_js_/S-1");
  mkdirSync(join(folder, "SYSTEM/_js_/S-1/snapshots"));
  const reopen = async () => {
    const record = new ReplicaRecord(folder, "eu");
    await record.load();
    return record.known;
  };
  return { folder, add, reopen, record: new ReplicaRecord(folder, "eu") };
}

test("a node has no record if it was never healthy, or if the file is unreadable", async () => {
  const { folder, record, reopen } = setUp();
  await record.note(NODE, 0, false);
  await record.measure(folder, 0);
  expect(record.known).toBeUndefined();
  writeFileSync(join(folder, "replica.json"), "{");
  expect(await reopen()).toBeUndefined();
});

test("the record follows the members, and outlasts the store and the cluster", async () => {
  const { folder, record, reopen } = setUp();
  const members = ["a", "b", "d"];
  await record.note(NODE, 0, true);
  await record.measure(folder, 0);
  await record.note({ ...NODE, log: { ...LOG, members } }, 0, false);
  // NATS calls a node healthy for a while after the log has lost its leader.
  await record.note({ ...NODE, log: undefined, clusterSize: 4 }, 0, true);
  rmSync(join(folder, "STEPPE"), { recursive: true });
  await record.measure(folder, 0);
  await record.note({ ...NODE, log: undefined }, 1, true);
  expect(await reopen()).toEqual({ ...LOG, members, generation: 0, clusterSize: 4, end: 0 });
});

test("the recorded end never decreases, and is cleared when the node is healthy", async () => {
  const { folder, add, record } = setUp();
  await record.note(NODE, 0, true);
  rmSync(join(folder, "SYSTEM"), { recursive: true });
  await record.measure(folder, 0);
  add("SYSTEM/_js_/S-1");
  mkdirSync(join(folder, "SYSTEM/_js_/S-1/snapshots"));
  await record.measure(folder, 0);
  expect(record.known?.end).toBe(UNKNOWN_END);
  await record.note(NODE, 0, true);
  expect(record.known?.end).toBeUndefined();
});

test("a newer log in the store makes the replica's end unknown", async () => {
  const { folder, add, record } = setUp();
  await record.note(NODE, 0, true);
  add("STEPPE/streams/STEPPE_eu@1");
  await record.measure(folder, 0);
  expect(record.known?.end).toBe(UNKNOWN_END);
});
