// The log of an earlier version has the same effect in this version: each recorded log is replayed from its
// beginning and from each of its snapshots. Catches: a command whose effect changed, a field that moved, and a
// snapshot format that is no longer read or is read with a loss.
import { deepStrictEqual } from "node:assert/strict";
import { Entry, type SnapshotRecord } from "@steppe/proto";
import { apply, decodeSnapshot, encodeSnapshot, SnapshotRecords, State, tableDigests } from "@steppe/state";
import { describe, expect, test } from "vitest";
import { type Recording, read, recordedCommits } from "./recording.ts";

/** Their snapshots lack fields that a replay fills in. */
const SPARSE_SNAPSHOTS = ["5c748c9", "cb24cca"];

/** Applies the remaining entries. Returns the index of the first whose digest differs from the recorded one. */
function replay(state: State, { entries }: Recording): number | undefined {
  for (const { payload, digest } of entries.slice(state.index)) {
    apply(state, state.index + 1, Entry.decode(payload));
    if (state.digest.value !== digest) return state.index;
  }
  return undefined;
}

function recordsOf(state: State): SnapshotRecord[] {
  return [...new SnapshotRecords().read(Buffer.concat([...encodeSnapshot(state)]))];
}

describe.each(recordedCommits())("written by %s", (commit) => {
  const recording = read(commit);
  const whole = new State();

  /** The snapshots that this version takes on its way through the log. */
  const taken = new Map([0.35, 0.73].map((part) => [Math.floor(part * recording.entries.length), Buffer.of()]));

  test("replaying the log from its beginning gives the recorded digest after each entry, and the recorded records", () => {
    const stops = [...taken.keys(), ...recording.snapshots.keys(), recording.entries.length].sort((a, b) => a - b);
    for (const index of stops) {
      expect(replay(whole, { ...recording, entries: recording.entries.slice(0, index) })).toBeUndefined();
      if (taken.has(index)) taken.set(index, Buffer.concat([...encodeSnapshot(whole)]));
      const bytes = recording.snapshots.get(index);
      if (bytes === undefined || SPARSE_SNAPSHOTS.includes(commit)) continue;
      // Digests cover which objects were written, but few of their fields.
      const [replayed, recorded] = [recordsOf(whole), recordsOf(decodeSnapshot(bytes))];
      for (const [n, record] of recorded.entries()) deepStrictEqual(replayed[n], record);
    }
    expect(whole.index).toBe(recording.entries.length);
  });

  test.each([...recording.snapshots.keys()])(
    "snapshot %i and the entries after it give the same state as the whole log",
    (index) => {
      const restored = decodeSnapshot(recording.snapshots.get(index) as Uint8Array);
      expect(restored.index).toBe(index);
      expect(replay(restored, recording)).toBeUndefined();
      expect(tableDigests(restored)).toEqual(tableDigests(whole));
      const again = decodeSnapshot(Buffer.concat([...encodeSnapshot(restored)]));
      expect(tableDigests(again)).toEqual(tableDigests(whole));
    },
  );

  test.each([...taken.keys()])("a snapshot that this version takes at %i replays to the same digests", (index) => {
    expect(replay(decodeSnapshot(taken.get(index) as Uint8Array), recording)).toBeUndefined();
  });
});
