// A child process builds each snapshot from the previous snapshot and the later entries. The result must match the
// replica's state, or it is not kept.
import { mkdtempSync, readdirSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { encodeRecord, SnapshotFolder } from "@steppe/log";
import { silentLogger as logger } from "@steppe/model";
import { mockJob, mockNode } from "@steppe/model/internal";
import { RegisterJob } from "@steppe/proto";
import { createFiles } from "@steppe/runtime";
import { watchChildProcesses } from "@steppe/runtime/internal";
import type { State } from "@steppe/state";
import { Ledger } from "@steppe/state/internal";
import { expect, onTestFinished, test } from "vitest";
import { compact } from "./compactor.ts";
import type { EntrySource } from "./entry-source.ts";
import { decodeSnapshotChunks } from "./snapshot-state.ts";

const LOG = { epoch: 0, id: "", base: 0 };

function world() {
  const folder = mkdtempSync(join(tmpdir(), "steppe-snapshots-"));
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }));
  const ledger = new Ledger();
  const snapshots = new SnapshotFolder(createFiles(), folder, logger);
  async function* chunks(from: number, to: number) {
    for (let index = from; index <= to; index++)
      yield encodeRecord({ index, payload: ledger.entries[index - 1] as Uint8Array });
  }
  const source = { kind: "chunks", chunks } as const;
  const stop = new AbortController();
  const { signal } = stop;
  const make = (from: number | undefined, digest = ledger.state.digest.value, given: EntrySource = source) =>
    compact({
      folder,
      urgent: false,
      region: "us",
      log: LOG,
      from,
      index: ledger.state.index,
      digest,
      source: given,
      signal,
    });
  return { folder, ledger, snapshots, make, stop, chunks };
}

function fill(ledger: Ledger, from: number, count: number): void {
  for (let n = from; n < from + count; n++) {
    ledger.run({ $case: "RegisterNode", value: { Node: mockNode({}, n) } });
    const job = mockJob({ ID: `job-${n}` });
    ledger.run({ $case: "RegisterJob", value: { ...RegisterJob.create(), Job: job } });
  }
}

function load(snapshots: SnapshotFolder, index: number): Promise<State> {
  return decodeSnapshotChunks(snapshots.records(index));
}

test("a snapshot built from an earlier snapshot holds the replica's state", async () => {
  const { folder, ledger, snapshots, make } = world();
  fill(ledger, 0, 5);
  await make(undefined);
  fill(ledger, 5, 5);
  await make(10);
  expect(await snapshots.newest()).toMatchObject({
    index: 20,
    region: "us",
    digest: ledger.state.digest.value,
    log: LOG,
  });
  const state = await load(snapshots, 20);
  expect(state.jobs.byKey.size).toBe(10);
  fill(ledger, 10, 1);
  expect(ledger.replay(state).digest.value).toBe(ledger.state.digest.value);
  await snapshots.keepOnly(20);
  expect(readdirSync(folder)).toEqual(["0000000000000020.snapshot"]);
});

test("a snapshot whose digest differs from the replica's is not kept", async () => {
  const { folder, ledger, make } = world();
  fill(ledger, 0, 2);
  await expect(make(undefined, 1)).rejects.toThrow("gives digest");
  expect(readdirSync(folder)).toEqual([]);
});

/** An entry source that yields all entries but the last, and then hangs forever. */
function stalled(chunks: (from: number, to: number) => AsyncIterable<Uint8Array>) {
  const begun = Promise.withResolvers<void>();
  const source: EntrySource = {
    kind: "chunks",
    async *chunks(from, to) {
      yield* chunks(from, to - 1);
      begun.resolve();
      await new Promise(() => undefined);
    },
  };
  return { source, begun: begun.promise };
}

test("an aborted snapshot ends immediately and leaves no files", async () => {
  const { folder, ledger, make, stop, chunks } = world();
  fill(ledger, 0, 2);
  const { source, begun } = stalled(chunks);
  const made = make(undefined, ledger.state.digest.value, source);
  await begun;
  stop.abort(new Error("the server stops"));
  await expect(made).rejects.toThrow("the server stops");
  expect(readdirSync(folder)).toEqual([]);
});

test("a snapshot fails with the signal's name when its process is killed", async () => {
  using children = watchChildProcesses();
  const { folder, ledger, make, chunks } = world();
  fill(ledger, 0, 2);
  const { source, begun } = stalled(chunks);
  const made = make(undefined, ledger.state.digest.value, source);
  const failed = expect(made).rejects.toThrow("process exited with SIGKILL");
  await begun;
  expect(children.running(folder).map((child) => child.kill("SIGKILL"))).toEqual([true]);
  await failed;
});

test("a snapshot fails with the read error when its entries cannot be read", async () => {
  const { ledger, make } = world();
  fill(ledger, 0, 2);
  const source: EntrySource = {
    kind: "chunks",
    // biome-ignore lint/correctness/useYield: it has none to give.
    async *chunks() {
      throw new Error("record 1 was dropped");
    },
  };
  await expect(make(undefined, ledger.state.digest.value, source)).rejects.toThrow("record 1 was dropped");
});
