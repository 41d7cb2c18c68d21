import { mockJob } from "@steppe/model/internal";
import { Command, type Entry, RegisterJob } from "@steppe/proto";
import { expect, test } from "vitest";
import { apply } from "../apply.ts";
import { decodeSnapshot } from "../decode-snapshot.ts";
import { encodeSnapshot } from "../encode-snapshot.ts";
import { State } from "../state.ts";

/** The entries that carry one job registration in `count` chunks. */
function inChunks(job: string, cut: string, count: number): Entry[] {
  const Kind = { $case: "RegisterJob", value: { ...RegisterJob.create(), Job: mockJob({ ID: job }) } } as const;
  const bytes = Command.encode({ RequestID: job, IDSeed: new Uint8Array(16), Fingerprint: "", Kind }).finish();
  const size = Math.ceil(bytes.length / count);
  return Array.from({ length: count }, (_, n) => {
    const value = { Cut: cut, Number: n, Bytes: bytes.slice(n * size, (n + 1) * size), Last: n === count - 1 };
    const RequestID = value.Last ? job : "";
    const chunk = {
      RequestID,
      IDSeed: new Uint8Array(0),
      Fingerprint: "",
      Kind: { $case: "CommandPiece", value } as const,
    };
    return { Time: 1e18 + n, Commands: [chunk] };
  });
}

function applied(state: State, entries: readonly Entry[]) {
  return entries.map((entry) => apply(state, state.index + 1, entry));
}

const jobs = (state: State) => [...state.jobs.byKey.values()].map(({ job }) => job.ID);

test("a chunked command is applied with its last chunk, even if other entries are interleaved", () => {
  const state = new State();
  const [a, b] = [inChunks("a", "1", 3), inChunks("b", "2", 2)] as const;
  const results = applied(state, [a[0], b[0], a[1], a[1], b[1], a[2]] as Entry[]);
  expect(jobs(state)).toEqual(["b", "a"]);
  const last = results.at(-1);
  expect(last?.entry.Commands[0]?.Kind?.$case).toBe("RegisterJob");
  expect(last?.outcomes[0]).toMatchObject({ Index: 6, Refusal: undefined });
  // No chunks stay buffered.
  expect([...state.pieces.entries()]).toEqual([]);
});

test("a chunked command survives a snapshot between its chunks", () => {
  const state = new State();
  const chunks = inChunks("a", "1", 3);
  applied(state, chunks.slice(0, 2));
  const restored = decodeSnapshot(Buffer.concat([...encodeSnapshot(state)]));
  for (const it of [state, restored]) applied(it, chunks.slice(2));
  expect(jobs(restored)).toEqual(["a"]);
  expect(restored.digest.value).toBe(state.digest.value);
});

test("a retried chunked command gets its first outcome, and changes nothing", () => {
  const state = new State();
  const [first] = applied(state, inChunks("a", "1", 2)).slice(-1);
  const again = applied(state, [...inChunks("a", "1", 2).slice(-1), ...inChunks("a", "2", 3)]);
  expect(again.at(0)?.outcomes).toEqual(first?.outcomes);
  expect(again.at(-1)?.outcomes).toEqual(first?.outcomes);
  expect(state.jobs.byKey.size).toBe(1);
});

test("a command with a missing chunk has no effect, and can be retried", () => {
  const state = new State();
  const chunks = inChunks("a", "1", 3);
  const results = applied(state, [chunks[0], chunks[2]] as Entry[]);
  expect(results[1]?.outcomes[0]?.Refusal?.Code).toBe("no-quorum");
  expect(jobs(state)).toEqual([]);
  applied(state, inChunks("a", "2", 2));
  expect(jobs(state)).toEqual(["a"]);
});

test("abandoned chunks are dropped when other chunks arrive 10 minutes later", () => {
  const state = new State();
  applied(state, inChunks("a", "1", 3).slice(0, 2));
  const later = inChunks("b", "2", 2).map((entry) => ({ ...entry, Time: entry.Time + 601e9 }));
  applied(state, later.slice(0, 1));
  expect([...state.pieces.entries()].map(({ Piece }) => Piece.Cut)).toEqual(["2"]);
});
