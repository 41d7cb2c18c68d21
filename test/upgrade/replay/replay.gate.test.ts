// The log of an earlier version has the same effect in this version: each recorded log is replayed from its
// beginning and from each of its snapshots. Catches: a command whose effect changed, a field that moved, and a
// snapshot format that is no longer read or is read with a loss.
import { Entry } from "@steppe/proto";
import { apply, decodeSnapshot, encodeSnapshot, State, tableDigests } from "@steppe/state";
import { describe, expect, test } from "vitest";
import { type Recording, read, recordedCommits } from "./recording.ts";

/** Applies the remaining entries. Returns the index of the first whose digest differs from the recorded one. */
function replay(state: State, { entries }: Recording): number | undefined {
  for (const { payload, digest } of entries.slice(state.index)) {
    apply(state, state.index + 1, Entry.decode(payload));
    if (state.digest.value !== digest) return state.index;
  }
  return undefined;
}

describe.each(recordedCommits())("written by %s", (commit) => {
  const recording = read(commit);
  const whole = new State();

  test("replaying the log from its beginning gives the recorded digest after each entry", () => {
    expect(replay(whole, recording)).toBeUndefined();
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

  // c6656a3's own snapshots lost the order of system jobs at 0.73 of the log.
  test.each([0.35, 0.73])("a snapshot that this version takes at %d of the log replays to the same digests", (part) => {
    const entries = recording.entries.slice(0, Math.floor(part * recording.entries.length));
    const state = new State();
    replay(state, { ...recording, entries });
    const restored = decodeSnapshot(Buffer.concat([...encodeSnapshot(state)]));
    expect(replay(restored, recording)).toBeUndefined();
  });
});
