// After a break, a server trusts the log only once the log contains the other servers' entries.

import {
  createLocalBus,
  LogGapError,
  type Position,
  type RecordMark,
  type RegionBus,
  type Report,
} from "@steppe/log/internal";
import { silentLogger } from "@steppe/model";
import { createStepClock, type StepClock, settle } from "@steppe/runtime/internal";
import { describe, expect, onTestFinished, test } from "vitest";
import { Fence } from "./fence.ts";
import { isPollComplete, NO_OTHERS, type OtherServers, type PollState, respondToPolls } from "./others.ts";

const FIRST = { epoch: 0, id: "", base: 0 };
const logger = silentLogger;

/** `by` numbers the record's writer and serves as its checksum, so records of different writers differ. */
const held = (last: number, by = 1): Position => ({ identity: FIRST, last, mark: { index: last, crc: by } });

class FakeLog {
  readonly identity = FIRST;
  last: number;
  /** The writer, and so the checksum, of the record at an index. */
  by = (_: number) => 1;
  answers = true;
  silentMs = 0;
  #listeners = new Set<(why: string) => void>();

  constructor(last: number) {
    this.last = last;
  }

  async span() {
    if (!this.answers) throw new Error("no leader");
    return { first: 1, last: this.last };
  }

  silenceMs() {
    return this.silentMs;
  }

  async markAt(index: number): Promise<RecordMark | undefined> {
    return { index, crc: this.by(index) };
  }

  onBreak(listener: (why: string) => void) {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  break() {
    for (const listener of this.#listeners) listener("the connection broke");
  }
}

interface World {
  readonly clock: StepClock;
  readonly bus: RegionBus;
  readonly log: FakeLog;
  readonly fence: Fence;
  readonly signal: AbortSignal;
}

function world(log: FakeLog, own: Position, options: { quorum?: number; others?: OtherServers } = {}): World {
  const clock = createStepClock();
  const bus = createLocalBus(clock, logger);
  const { quorum, others = NO_OTHERS } = options;
  const needs = { name: "a", quorum, bus, clock, others, log, logger, own: async () => ({ name: "a", position: own }) };
  const fence = new Fence(needs);
  const stopping = new AbortController();
  onTestFinished(() => {
    stopping.abort();
    fence.close();
  });
  return { clock, bus, log, fence, signal: stopping.signal };
}

function answering({ bus, signal }: World, ...reports: readonly Report[]): void {
  for (const report of reports) respondToPolls({ bus, logger }, async () => report, signal);
}

/** Exposes a promise's current state synchronously. */
function watched<T>(promise: Promise<T>): { state: "open" | "passed" | "failed"; error?: unknown } {
  const watch: ReturnType<typeof watched> = { state: "open" };
  promise.then(
    () => {
      watch.state = "passed";
    },
    (error: unknown) => {
      watch.state = "failed";
      watch.error = error;
    },
  );
  return watch;
}

describe("fence", () => {
  test("comes down as soon as all servers have reported positions that the log contains", async () => {
    const it = world(new FakeLog(12), held(10), { quorum: 3 });
    answering(it, { name: "b", position: held(12) });
    const passed = watched(it.fence.pass(it.signal));
    await it.clock.advance(500);
    expect(passed.state).toBe("open");
    answering(it, { name: "c", position: held(9) });
    await it.clock.advance(200);
    expect(passed.state).toBe("passed");
    expect(it.fence.isUp).toBe(false);
  });

  test.each([
    ["was silent all through the election is not waited for again", 0, "passed"],
    ["was polled only while the bus was down is waited for", 5000, "open"],
  ])("a server that %s", async (_, silentMs, state) => {
    const others = {
      known: () => ({ names: ["b", "dead"], mayBeMore: false }),
      held: () => new Promise<never>(() => {}),
    };
    const it = world(new FakeLog(10), held(10), { quorum: 3, others });
    answering(it, { name: "b", position: held(10) });
    void it.fence.pass(it.signal);
    await it.clock.advance(1100);
    it.log.silentMs = silentMs;
    void it.fence.append(() => new Promise(() => {}));
    await it.clock.advance(4000);
    it.log.break();
    const passed = watched(it.fence.pass(it.signal));
    await it.clock.advance(20);
    expect(passed.state).toBe(state);
  });

  test("comes down after a second if no server responds", async () => {
    const it = world(new FakeLog(10), held(10), { quorum: 3 });
    const passed = watched(it.fence.pass(it.signal));
    await it.clock.advance(990);
    expect(passed.state).toBe("open");
    await it.clock.advance(60);
    expect(passed.state).toBe("passed");
  });

  test.each<[string, number, (index: number) => number, string]>([
    ["ends before", 90, () => 1, "the log ends at 90; b applied 100"],
    ["differs from", 105, (index) => (index > 90 ? 2 : 1), "log entry 100 differs from the one that b applied"],
  ])(
    "reports the log as lost if it %s another server's journal, although it matches the local journal",
    async (_, last, by, why) => {
      const log = new FakeLog(last);
      log.by = by;
      const it = world(log, held(85), { quorum: 2 });
      const report = { name: "b", position: held(100) };
      answering(it, report);
      const passed = watched(it.fence.pass(it.signal));
      await it.clock.advance(4900);
      expect(passed.state).toBe("open");
      await it.clock.advance(500);
      expect(passed.error).toBeInstanceOf(LogGapError);
      expect(passed.error).toMatchObject({ message: why, evidence: report });
      expect(it.fence.isUp).toBe(true);
    },
  );

  test("keeps the report of a more advanced server that has since fallen silent", async () => {
    const it = world(new FakeLog(90), held(85), { quorum: 2 });
    const report = { name: "b", position: held(100) };
    const restarting = new AbortController();
    answering({ ...it, signal: restarting.signal }, report);
    const passed = watched(it.fence.pass(it.signal));
    await it.clock.advance(1000);
    restarting.abort();
    await it.clock.advance(6000);
    expect(passed.error).toMatchObject({ evidence: report });
  });

  test("waits for a newly elected leader to catch up", async () => {
    const it = world(new FakeLog(90), held(95), { quorum: 1 });
    const passed = watched(it.fence.pass(it.signal));
    await it.clock.advance(3000);
    it.log.answers = false;
    await it.clock.advance(4000);
    it.log.answers = true;
    await it.clock.advance(3000);
    expect(passed.state).toBe("open");
    it.log.last = 95;
    await it.clock.advance(100);
    expect(passed.state).toBe("passed");
  });

  test("blocks appends and queries after a break, until the log is verified again", async () => {
    const it = world(new FakeLog(10), held(10), { quorum: 1 });
    const first = await it.fence.pass(it.signal);
    it.log.break();
    expect(first.aborted).toBe(true);
    const sent = watched(it.fence.append(async () => 1));
    const asked = watched(it.fence.query(async () => 10));
    await it.clock.advance(500);
    expect([sent.state, asked.state]).toEqual(["open", "open"]);
    await it.fence.pass(it.signal);
    await settle();
    expect([sent.state, asked.state]).toEqual(["passed", "passed"]);
  });

  test("repeats a query whose response arrives after a break", async () => {
    const it = world(new FakeLog(10), held(10), { quorum: 1 });
    await it.fence.pass(it.signal);
    const answers = [Promise.withResolvers<number>(), Promise.withResolvers<number>()];
    let asked = 0;
    const told = it.fence.query(() => (answers[asked++] as (typeof answers)[number]).promise);
    it.log.break();
    answers[0]?.resolve(4);
    await settle();
    expect(asked).toBe(1);
    await it.fence.pass(it.signal);
    answers[1]?.resolve(12);
    expect(await told).toBe(12);
  });

  test("refuses waiting appends, and later waiting queries, if it stays up", async () => {
    const it = world(new FakeLog(9), held(10), { quorum: 1 });
    const passed = watched(it.fence.pass(it.signal));
    const sent = watched(it.fence.append(async () => 1));
    const asked = watched(it.fence.query(async () => 10));
    await it.clock.advance(1010);
    expect(sent.error).toMatchObject({ name: "AppendError", outcome: "refused" });
    await it.clock.advance(4000);
    expect(asked.error).toMatchObject({ code: "no-quorum" });
    expect(passed.state).not.toBe("passed");
  });

  test("starts over with fresh reports after a break during the verification", async () => {
    const it = world(new FakeLog(10), held(10), { quorum: 2 });
    const passed = watched(it.fence.pass(it.signal));
    await it.clock.advance(900);
    it.log.break();
    await it.clock.advance(200);
    expect(passed.state).toBe("open");
    answering(it, { name: "b", position: held(11) });
    await it.clock.advance(3000);
    expect(passed.state).toBe("open");
    it.log.last = 11;
    await it.clock.advance(100);
    expect(passed.state).toBe("passed");
  });

  test.each([
    ["not on the bus yet", false, 5500],
    ["known and there may be more", true, 6500],
  ])("polls a server directly if it is %s", async (_, mayBeMore, afterMs) => {
    const report = { name: "b", position: held(100) };
    const others: OtherServers = { known: () => ({ names: ["b"], mayBeMore }), held: async () => report };
    const it = world(new FakeLog(90), held(85), { others });
    const passed = watched(it.fence.pass(it.signal));
    await it.clock.advance(afterMs);
    expect(passed.error).toMatchObject({ evidence: report });
  });

  test("gets the report of a server that responds only to a retry", async () => {
    const report = { name: "b", position: held(100) };
    let tries = 0;
    const others: OtherServers = {
      known: () => ({ names: ["b"], mayBeMore: false }),
      held: async () => {
        if (++tries < 3) throw new Error("the connection had ended");
        return report;
      },
    };
    const it = world(new FakeLog(90), held(85), { others });
    const passed = watched(it.fence.pass(it.signal));
    await it.clock.advance(5500);
    expect(passed.error).toMatchObject({ evidence: report });
  });
});

/** `names` lists all other servers. If absent, no server is known yet, and more may exist. */
interface Given extends Partial<Pick<PollState, "waitedMs" | "quorum">> {
  readonly names?: string[];
  readonly answered?: string[];
  readonly refused?: string[];
}

describe("isPollComplete", () => {
  const hearing = (given: Given): PollState => ({
    waitedMs: given.waitedMs ?? 10,
    quorum: given.quorum,
    known: { names: given.names ?? [], mayBeMore: given.names === undefined },
    heard: new Set(given.answered ?? []),
    unreached: new Set(given.refused ?? []),
  });

  test.each<[string, PollState, boolean]>([
    ["nobody is known yet", hearing({}), false],
    ["nobody is known after 1 s", hearing({ waitedMs: 1000 }), true],
    ["nobody is known yet, one server of one", hearing({ quorum: 1 }), true],
    ["nobody is known yet, one of two others answered", hearing({ quorum: 3, answered: ["b"] }), false],
    ["nobody is known yet, both others answered", hearing({ quorum: 3, answered: ["b", "c"] }), true],
    ["alone", hearing({ names: [] }), true],
    ["alone, where three are configured", hearing({ names: [], quorum: 3 }), true],
    ["all known answered", hearing({ names: ["b", "c"], answered: ["c", "b"] }), true],
    ["one server is silent", hearing({ names: ["b", "c"], answered: ["b"], waitedMs: 990 }), false],
    ["one server is silent for 1 s", hearing({ names: ["b", "c"], answered: ["b"], waitedMs: 1000 }), true],
    ["one server is unreachable for 200 ms", hearing({ names: ["b"], refused: ["b"], waitedMs: 200 }), false],
    ["one server is unreachable for 300 ms", hearing({ names: ["b"], refused: ["b"], waitedMs: 300 }), true],
    ["one server is unreachable, another silent", hearing({ names: ["b", "c"], refused: ["b"], waitedMs: 300 }), false],
  ])("decides whether to stop waiting: %s (%s)", (_, given, enough) => {
    expect(isPollComplete(given)).toBe(enough);
  });
});
