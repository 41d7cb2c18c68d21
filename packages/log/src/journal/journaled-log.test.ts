// Which records a journaled log delivers before they are durable, and which it holds back.

import { Fence, NO_OTHERS } from "@steppe/log-repair/internal";
import { FileError, silentLogger } from "@steppe/model";
import { createStepClock, settle } from "@steppe/runtime/internal";
import { expect, onTestFinished, test } from "vitest";
import { createLocalBus } from "../bus/local-bus.ts";
import type { LogRecord, RegionLog } from "../log.ts";
import type { Journal } from "./journal.ts";
import { journaledLog } from "./journaled-log.ts";

const IDENTITY = { epoch: 0, id: "", base: 0 };
const logger = silentLogger;
const record = (index: number): LogRecord => ({ index, payload: new Uint8Array([index]) });

/** A fake journal in which the test decides the result of each write. */
class HandJournal implements Pick<Journal, "first" | "last" | "lastMark" | "repair" | "append"> {
  readonly first = 1;
  last = 0;
  readonly lastMark = undefined;
  readonly writes: { readonly indexes: number[]; done(): void; fail(error: Error): void }[] = [];

  async repair(): Promise<void> {}

  append(records: readonly LogRecord[]): Promise<void> {
    const { promise, resolve, reject } = Promise.withResolvers<void>();
    const indexes = records.map(({ index }) => index);
    const done = () => {
      this.last = indexes.at(-1) ?? 0;
      resolve();
    };
    this.writes.push({ indexes, done, fail: reject });
    return promise;
  }
}

/** A journaled log over a fake log whose records the test delivers. */
async function world() {
  const clock = createStepClock();
  const journal = new HandJournal();
  let deliver: (records: readonly LogRecord[]) => void | Promise<void> = () => undefined;
  const real: Pick<RegionLog, "identity" | "span" | "markAt" | "onBreak" | "tail" | "silenceMs"> = {
    identity: IDENTITY,
    span: async () => ({ first: 1, last: 0 }),
    markAt: async () => undefined,
    onBreak: () => () => undefined,
    silenceMs: () => 0,
    tail: (_after, take, signal) =>
      new Promise((resolve, reject) => {
        deliver = (records) => Promise.resolve(take(records)).catch(reject);
        signal.addEventListener("abort", () => resolve());
      }),
  };
  const bus = createLocalBus(clock, logger);
  const own = async () => ({ name: "a", position: { identity: IDENTITY, last: 0, mark: undefined } });
  const fence = new Fence({ name: "a", quorum: 1, bus, clock, logger, others: NO_OTHERS, log: real, own });
  const log = journaledLog({ log: real as RegionLog, journal: journal as unknown as Journal, fence, clock, logger });
  const stop = new AbortController();
  onTestFinished(() => {
    stop.abort();
    fence.close();
  });
  const heard: string[] = [];
  let failure: Error | undefined;
  const ended = log.tail(
    0,
    async (records, durable) => {
      const told = records.map(({ index }) => index).join(",");
      heard.push(`handed on ${told}`);
      if (failure !== undefined) throw failure;
      await durable;
      heard.push(`kept ${told}`);
    },
    stop.signal,
  );
  await settle();
  return {
    clock,
    journal,
    heard,
    ended,
    stop,
    deliver: (...indexes: number[]) => deliver(indexes.map(record)),
    failWith: (error: Error) => {
      failure = error;
    },
  };
}

test("a record is delivered while it is being written, and reported as durable once it is synced", async () => {
  const { journal, heard, deliver } = await world();
  const done = deliver(1, 2);
  await settle();
  expect(heard).toEqual(["handed on 1,2"]);
  expect(journal.writes.map(({ indexes }) => indexes)).toEqual([[1, 2]]);
  journal.writes[0]?.done();
  await done;
  expect(heard).toEqual(["handed on 1,2", "kept 1,2"]);
});

test("a record that is delivered while the disk is full becomes durable once there is space", async () => {
  const { clock, journal, heard, deliver } = await world();
  const done = deliver(1);
  await settle();
  journal.writes[0]?.fail(new FileError("full", "/journal", "no room"));
  await settle();
  await clock.advance(1000);
  await settle();
  expect(heard).toEqual(["handed on 1"]);
  journal.writes[1]?.done();
  await done;
  expect(heard).toEqual(["handed on 1", "kept 1"]);
});

test("if the consumer fails, the tail ends only after the journal's write has finished", async () => {
  const { journal, deliver, ended, failWith } = await world();
  failWith(new Error("does not decode"));
  let isOver = false;
  const end = expect(
    ended.finally(() => {
      isOver = true;
    }),
  ).rejects.toThrow("does not decode");
  void deliver(1);
  await settle();
  expect(isOver).toBe(false);
  journal.writes[0]?.done();
  await end;
});

test("a tail that is stopped while the disk is full reports no record as durable", async () => {
  const { journal, heard, deliver, stop } = await world();
  const done = deliver(1);
  await settle();
  stop.abort();
  journal.writes[0]?.fail(new FileError("full", "/journal", "no room"));
  await done;
  expect(heard).toEqual(["handed on 1"]);
});
