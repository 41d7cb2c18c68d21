import type { Applier } from "@steppe/log";
import { createStepClock, recordingLogger } from "@steppe/runtime/internal";
import { expect, test } from "vitest";
import { logReplayProgress } from "./replay-progress.ts";

type Listener = Parameters<Applier<unknown>["onApplied"]>[0];

/** The messages logged by a server that applies one entry every 2 s, from a snapshot at index 10 up to index 20. */
async function logged(journalEnd: number) {
  const [clock, logger] = [createStepClock(), recordingLogger()];
  const listeners = new Set<Listener>();
  const onApplied = (listener: Listener) => {
    listeners.add(listener);
    return () => void listeners.delete(listener);
  };
  logReplayProgress({ appliedIndex: 10, onApplied }, journalEnd, { clock, logger });
  for (let index = 11; index <= 20; index++) {
    await clock.advance(2_000);
    for (const listener of listeners) listener({ index } as Parameters<Listener>[0]);
  }
  return logger.lines.map(({ message, fields }) => [message, fields]);
}

test("a long replay logs its progress and its completion", async () => {
  expect(await logged(17)).toEqual([
    ["replaying the journal", { from: 11, to: 17 }],
    ["replaying the journal", { from: 14, to: 17 }],
    ["replaying the journal", { from: 17, to: 17 }],
    ["replayed the journal", { index: 17, ms: 14_000 }],
  ]);
});

test("a snapshot that covers the journal leaves nothing to log", async () => {
  expect(await logged(10)).toEqual([]);
});
