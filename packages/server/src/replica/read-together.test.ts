// Concurrent reads share one catch-up request to the log, without losing freshness.
import { type Clock, SteppeError } from "@steppe/model";
import { QueryOptions } from "@steppe/proto";
import { DigestMismatchError, State } from "@steppe/state";
import { describe, expect, it } from "vitest";
import { Watches } from "../watch/watches.ts";
import { createReader, type ReadReplica } from "./read.ts";

const CONSISTENT = QueryOptions.create({ Consistent: true });

/** A reader on a replica of a remote log. The test ends each event loop turn by hand. */
function world({ isCutOff = false, failure }: { isCutOff?: boolean; failure?: Error } = {}) {
  const questions: { kind: "default" | "consistent"; answer: (index: number) => void; fail: (error: Error) => void }[] =
    [];
  const ask = (kind: "default" | "consistent") => {
    const { promise, resolve, reject } = Promise.withResolvers<number>();
    questions.push({ kind, answer: resolve, fail: reject });
    return promise;
  };
  const waitedFor: number[] = [];
  const replica: ReadReplica = {
    view: new State(),
    watches: new Watches(),
    log: { lastIndexHere: undefined, silenceMs: () => (isCutOff ? Number.POSITIVE_INFINITY : 0) },
    freshness: { lastIndex: () => ask("default") },
    proposer: { latencyMs: () => 0, barrier: () => ask("consistent") },
    applier: { durableIndex: 7, failure, waitFor: async (index) => void waitedFor.push(index), hold: (work) => work() },
  };
  const turns: (() => void)[] = [];
  const clock: Clock = {
    monotonicMs: () => 0,
    wallNs: () => 0,
    // Timers never fire: a wait ends only through its signal.
    after: (_ms, signal) =>
      new Promise((_, reject) => signal?.addEventListener("abort", () => reject(signal.reason), { once: true })),
    afterTurn: (work) => void turns.push(work),
  };
  const reader = createReader(replica, clock, () => 0);
  const found = () => ({ changedAt: 1, index: 1, value: "found" });
  const read = (query = QueryOptions.create(), timeoutMs = 1_000, signal = new AbortController().signal) =>
    reader.read(query, { signal, timeoutMs }, { kind: "job", id: "" }, found);
  const endTurn = () => {
    for (const work of turns.splice(0)) work();
  };
  return { read, endTurn, questions, waitedFor };
}

it("a replica whose digest differs refuses even stale reads", async () => {
  const stale = QueryOptions.create({ AllowStale: true });
  expect((await world().read(stale)).value).toBe("found");
  await expect(world({ failure: new DigestMismatchError("differs") }).read(stale)).rejects.toThrow("No cluster leader");
});

describe("concurrent reads", () => {
  it("reads of one event loop turn share one request to the log, sent at the end of the turn", async () => {
    const { read, endTurn, questions, waitedFor } = world();
    const reads = [read(), read(), read()];
    expect(questions).toHaveLength(0);
    endTurn();
    expect(questions.map(({ kind }) => kind)).toEqual(["default"]);
    questions[0]?.answer(7);
    expect((await Promise.all(reads)).map(({ value }) => value)).toEqual(["found", "found", "found"]);
    expect(waitedFor).toEqual([7]);
  });

  it("a read that is cancelled ends at once, and the others get the answer", async () => {
    const { read, endTurn, questions } = world();
    const leaving = new AbortController();
    const [cancelled, other] = [read(undefined, undefined, leaving.signal), read()];
    endTurn();
    leaving.abort(new Error("left"));
    await expect(cancelled).rejects.toThrow("left");
    questions[0]?.answer(7);
    expect((await other).value).toBe("found");
  });

  it("a read in a later turn does not share a request that is already in flight", async () => {
    const { read, endTurn, questions } = world();
    const first = read();
    endTurn();
    const second = read();
    questions[0]?.answer(7);
    await first;
    endTurn();
    expect(questions).toHaveLength(2);
    questions[1]?.answer(8);
    expect((await second).value).toBe("found");
  });

  it("reads with different consistency or timeouts send separate requests", () => {
    const { read, endTurn, questions } = world();
    for (const reading of [read(), read(CONSISTENT), read(CONSISTENT), read(QueryOptions.create(), 500)]) {
      reading.catch(() => undefined);
    }
    endTurn();
    expect(questions.map(({ kind }) => kind)).toEqual(["default", "consistent", "default"]);
  });

  it("all reads that share a failed request are refused", async () => {
    const { read, endTurn, questions } = world();
    const reads = [read(), read()];
    endTurn();
    questions[0]?.fail(new Error("no responders"));
    const results = await Promise.allSettled(reads);
    for (const result of results) {
      const reason: unknown = result.status === "rejected" ? result.reason : undefined;
      expect(reason).toBeInstanceOf(SteppeError);
      expect((reason as SteppeError).code).toBe("no-quorum");
    }
  });

  it("a server that is cut off from the log refuses a read without sending a request", async () => {
    const { read, endTurn, questions } = world({ isCutOff: true });
    const reading = read();
    endTurn();
    await expect(reading).rejects.toMatchObject({ code: "no-quorum" });
    expect(questions).toHaveLength(0);
  });
});
