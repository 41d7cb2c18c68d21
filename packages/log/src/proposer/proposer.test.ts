import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type Random, SteppeError, silentLogger } from "@steppe/model";
import {
  AllocationUpdate,
  ClaimLease,
  Command,
  type CommandPiece,
  Job,
  Outcome,
  Plan,
  RegisterJob,
} from "@steppe/proto";
import { createClock, createRandom } from "@steppe/runtime";
import { createStepClock, settle } from "@steppe/runtime/internal";
import { describe, expect, onTestFinished, test } from "vitest";
import { createApplier } from "../applier/applier.ts";
import { openEmbeddedLog } from "../embedded/embedded-log.ts";
import { type HandAppend, HandLog } from "../testing/hand-log.ts";
import { TallyMachine } from "../testing/tally-machine.ts";
import { encodeCommand, encodeEntry } from "./entry-bytes.ts";
import type { CommandKind } from "./proposals.ts";
import { createProposer, type ProposerOptions } from "./proposer.ts";

const logger = silentLogger;

/** Deterministic randomness: IDs r1, r2, …, seeds from a counter, and no jitter. */
function countedRandom(): Random {
  let count = 0;
  return { bytes: (length) => new Uint8Array(length).fill(count), id: () => `r${++count}`, fraction: () => 0 };
}

function world(options: Partial<ProposerOptions> = {}) {
  const log = new HandLog();
  const clock = createStepClock();
  const machine = new TallyMachine();
  const applier = createApplier({ log, machine, clock, logger });
  const proposer = createProposer({
    log,
    applier,
    clock,
    random: countedRandom(),
    logger,
    options,
  });
  applier.start();
  return { log, clock, machine, applier, proposer };
}

function kind(message = ""): CommandKind {
  return { $case: "UpdateNodeStatus", value: { NodeIDs: [], Status: "ready", Message: message, Term: 0 } };
}

function report(id: string): CommandKind {
  return { $case: "UpdateAllocations", value: { Updates: [AllocationUpdate.create({ ID: id })] } };
}

/** The allocations reported in the appended entry. */
function reports(append: HandAppend | undefined): string[] {
  const commands = append?.entry.Commands ?? [];
  return commands.flatMap(({ Kind }) =>
    Kind?.$case === "UpdateAllocations" ? Kind.value.Updates.map(({ ID }) => ID) : [],
  );
}

function requestIds(append: HandAppend | undefined): string[] {
  return append?.entry.Commands.map(({ RequestID }) => RequestID) ?? [];
}

function failure(code: SteppeError["code"]) {
  return (error: unknown) => error instanceof SteppeError && error.code === code;
}

describe("a slow log", () => {
  async function write({ log, clock, proposer }: ReturnType<typeof world>, ms: number) {
    const outcome = proposer.propose(kind()).then(
      () => "ok",
      ({ code }) => code,
    );
    await clock.advance(ms);
    log.appends.at(-1)?.store();
    await settle();
    return await outcome;
  }

  test("one slow entry, as in an election, does not raise the latency", async () => {
    const it = world();
    for (const ms of [10, 10, 5000, 10]) {
      await write(it, ms);
      expect(it.proposer.latencyMs()).toBeLessThanOrEqual(10);
    }
  });

  test("a lease renewal goes ahead of the commands that wait", async () => {
    const { log, clock, proposer } = world({ commandsMax: 1 });
    void proposer.propose(kind(), { requestId: "first" });
    await clock.advance(300);
    void proposer.propose(kind(), { requestId: "second" });
    void proposer.propose({ $case: "ClaimLease", value: ClaimLease.create({ Term: 1 }) }, { requestId: "renewal" });
    log.appends[0]?.store();
    await settle();
    expect(requestIds(log.appends[1])).toEqual(["renewal"]);
  });

  test("once entries are slow, a write outlasts the usual timeout, until they are fast again", async () => {
    const it = world();
    expect([await write(it, 12_000), await write(it, 12_000)]).toEqual(["outcome-unknown", "outcome-unknown"]);
    expect([await write(it, 12_000), it.proposer.latencyMs()]).toEqual(["ok", 12_000]);
    for (const ms of [10, 10]) await write(it, ms);
    expect(await write(it, 12_000)).toBe("outcome-unknown");
  });
});

describe("proposer", () => {
  test("a command is stamped, and resolves when it is applied locally", async () => {
    const { log, proposer, clock } = world();
    const outcome = proposer.propose(kind("x"), { requestId: "mine" });
    await settle();
    const [append] = log.appends;
    expect(append?.entry.Time).toBe(clock.wallNs());
    expect(append?.entry.Commands).toMatchObject([{ RequestID: "mine", Kind: kind("x") }]);
    expect(append?.entry.Commands[0]?.IDSeed.length).toBe(16);

    append?.store();
    expect((await outcome).Index).toBe(1);
  });

  test("a stored command does not resolve until it is applied locally", async () => {
    const { log, proposer } = world();
    let answered = false;
    const outcome = proposer.propose(kind()).then(() => {
      answered = true;
    });
    await settle();
    log.appends[0]?.store(false);
    await settle();
    expect(answered).toBe(false);
    log.appends[0]?.show();
    await outcome;
  });

  test("the state machine's refusal is returned as the outcome", async () => {
    const { log, proposer, machine } = world();
    const refused = Outcome.create({ Refusal: { Code: "refused", Message: "no" } });
    machine.apply = (index, entry) => {
      machine.index = index;
      return { entry, outcomes: [refused], changes: [] };
    };
    const outcome = proposer.propose(kind());
    await settle();
    log.appends[0]?.store();
    expect((await outcome).Refusal?.Message).toBe("no");
  });

  test("commands of one turn share an entry, as do those that arrive while two entries are in flight", async () => {
    const { log, proposer } = world();
    const outcomes = [proposer.propose(kind()), proposer.propose(kind())];
    await settle();
    outcomes.push(proposer.propose(kind()));
    await settle();
    outcomes.push(proposer.propose(kind()), proposer.propose(kind()));
    await settle();
    expect(log.appends.map(requestIds)).toEqual([["r1", "r2"], ["r3"]]);

    log.appends[0]?.store();
    await settle();
    expect(log.appends.map(requestIds)).toEqual([["r1", "r2"], ["r3"], ["r4", "r5"]]);
    for (const append of log.appends.slice(1)) append.store();
    const indexes = (await Promise.all(outcomes)).map(({ Index }) => Index);
    expect(indexes).toEqual([1, 1, 2, 3, 3]);
  });

  test("a second entry is sent once it has half as many commands as the entry in flight", async () => {
    const { log, proposer } = world();
    for (let i = 0; i < 5; i++) void proposer.propose(kind());
    await settle();
    for (const expected of [1, 1, 2]) {
      void proposer.propose(kind());
      await settle();
      expect(log.appends.length).toBe(expected);
    }
    expect(requestIds(log.appends[1])).toEqual(["r6", "r7", "r8"]);
  });

  test("after a burst, the next entry waits until all the burst's callers have written again", async () => {
    const { log, proposer } = world();
    const answered = Array.from({ length: 8 }, () => proposer.propose(kind()));
    await settle();
    log.appends[0]?.store();
    await Promise.all(answered);
    for (let i = 0; i < 8; i++) {
      expect(log.appends.length).toBe(1);
      void proposer.propose(kind());
      await settle();
    }
    expect(requestIds(log.appends[1]).length).toBe(8);
  });

  test("after a burst whose callers do not write again, a write waits 10 ms", async () => {
    const { log, clock, proposer } = world();
    for (let i = 0; i < 8; i++) void proposer.propose(kind());
    await settle();
    void proposer.propose(kind());
    log.appends[0]?.store();
    await settle();
    await clock.advance(9);
    expect(log.appends.length).toBe(1);
    await clock.advance(1);
    await settle();
    expect(requestIds(log.appends[1])).toEqual(["r9"]);
  });

  test("plans do not count as a burst, so the next write is sent at once", async () => {
    const { log, proposer } = world();
    const plans = Array.from({ length: 8 }, () => proposer.propose({ $case: "ApplyPlan", value: Plan.create() }));
    await settle();
    log.appends[0]?.store();
    await Promise.all(plans);
    void proposer.propose(kind());
    await settle();
    expect(requestIds(log.appends[1])).toEqual(["r9"]);
  });

  test("no second entry is sent while the first is slow", async () => {
    const { log, clock, proposer } = world();
    void proposer.propose(kind());
    await settle();
    await clock.advance(250);
    void proposer.propose(kind());
    await settle();
    expect(log.appends.length).toBe(1);
    log.appends[0]?.store();
    await settle();
    expect(log.appends.length).toBe(2);
  });

  test("no second entry is sent while the first is being resent", async () => {
    const { log, clock, proposer } = world();
    void proposer.propose(kind());
    await settle();
    log.appends[0]?.lose("unknown");
    await settle();
    void proposer.propose(kind());
    await clock.advance(100);
    expect(log.appends.map(requestIds)).toEqual([["r1"], ["r1"]]);
    log.appends[1]?.store();
    await settle();
    expect(requestIds(log.appends[2])).toEqual(["r2"]);
  });

  test("both callers get their outcomes if the second entry is stored before the first", async () => {
    const { log, clock, proposer, machine } = world();
    const first = proposer.propose(kind("1"), { requestId: "1" });
    await settle();
    const later = proposer.propose(kind("2"), { requestId: "2" });
    await settle();
    log.appends[0]?.lose("unknown");
    log.appends[1]?.store();
    expect((await later).Index).toBe(1);
    await clock.advance(100);
    log.appends[2]?.store();
    expect((await first).Index).toBe(2);
    expect(machine.counted).toEqual(["2", "1"]);
  });

  test("two writes of one job go into separate entries, so that each version has its own index", async () => {
    const { log, proposer } = world();
    const register = (id: string): Parameters<typeof proposer.propose>[0] => ({
      $case: "RegisterJob",
      value: RegisterJob.create({ Job: Job.create({ Namespace: "default", ID: id }) }),
    });
    const outcomes = ["a", "b", "a", "c"].map((id) => proposer.propose(register(id)));
    await settle();
    log.appends[0]?.store();
    await settle();
    log.appends[1]?.store();

    expect((await Promise.all(outcomes)).map(({ Index }) => Index)).toEqual([1, 1, 2, 2]);
  });

  test("entries stay within the limits on payload size and command count", async () => {
    const { log, proposer } = world({ commandsMax: 5 });
    log.payloadMax = 3000;
    for (let i = 0; i < 4; i++) proposer.propose(kind("x".repeat(1000))).catch(() => undefined);
    for (let i = 0; i < 7; i++) proposer.propose(kind()).catch(() => undefined);
    for (let i = 0; i < 6; i++) {
      await settle();
      log.appends[i]?.store();
    }
    expect(log.appends.map(({ entry }) => entry.Commands.length)).toEqual([2, 5, 4]);
    for (const { payload } of log.appends) expect(payload.length).toBeLessThanOrEqual(3000);
  });

  test("a deferrable write is sent at once while the log is idle", async () => {
    const { log, proposer } = world();
    void proposer.propose(report("a"));
    await settle();
    expect(log.appends.map(reports)).toEqual([["a"]]);
  });

  test("a deferrable write shortly after an entry waits to share the next entry", async () => {
    const { log, clock, proposer } = world();
    void proposer.propose(kind());
    await settle();
    void proposer.propose(report("a"));
    log.appends[0]?.store();
    await clock.advance(20);
    void proposer.propose(report("b"));
    await clock.advance(20);
    expect(log.appends.length).toBe(1);
    void proposer.propose(kind(), { requestId: "wanted" });
    await settle();
    expect(reports(log.appends[1])).toEqual(["a", "b"]);
    expect(requestIds(log.appends[1])).toContain("wanted");
  });

  test("a deferrable write is sent alone 50 ms after the last entry if no other write arrives", async () => {
    const { log, clock, proposer } = world();
    void proposer.propose(kind());
    await settle();
    log.appends[0]?.store();
    await clock.advance(10);
    const outcome = proposer.propose(report("a"));
    await clock.advance(39);
    expect(log.appends.length).toBe(1);
    await clock.advance(1);
    expect(reports(log.appends[1])).toEqual(["a"]);
    log.appends[1]?.store();
    await outcome;
  });

  test("deferrable writes are sent at once when they exceed gatherBytes", async () => {
    const { log, proposer } = world({ gatherBytes: 1000 });
    void proposer.propose(kind());
    await settle();
    log.appends[0]?.store();
    const reported = ["a", "b", "c"].map((name) => name.repeat(400));
    for (const name of reported) void proposer.propose(report(name));
    await settle();
    expect(reports(log.appends[1])).toEqual(reported);
  });

  test("a deferrable write is retried if the log refuses it", async () => {
    const { log, clock, proposer } = world();
    const outcome = proposer.propose(report("a"));
    await settle();
    log.appends[0]?.lose("refused");
    await clock.advance(60);
    log.appends[1]?.store();
    await outcome;
  });

  test("two calls of close both resolve once the pending write has its outcome", async () => {
    const { log, proposer } = world();
    const outcome = proposer.propose(kind());
    await settle();
    const closed = Promise.all([proposer.close(), proposer.close()]);
    log.appends[0]?.store();
    await Promise.all([outcome, closed]);
  });

  test("a deferrable write is flushed before the proposer closes", async () => {
    const { log, clock, proposer } = world();
    void proposer.propose(kind());
    await settle();
    const outcome = proposer.propose(report("a"));
    log.appends[0]?.store();
    const closed = proposer.close();
    await clock.advance(50);
    log.appends[1]?.store();
    await Promise.all([outcome, closed]);
  });

  test("a command that exceeds one entry is split into chunks, and resolves with the last chunk", async () => {
    const { log, proposer } = world();
    log.payloadMax = 1000;
    const large = proposer.propose(kind("x".repeat(2500)), { requestId: "large" });
    for (let n = 0; n < 3; n++) {
      await settle();
      log.appends[n]?.store();
    }
    expect((await large).Index).toBe(3);
    expect(log.appends.map(requestIds)).toEqual([[""], [""], ["large"]]);
    for (const { payload } of log.appends) expect(payload.length).toBeLessThanOrEqual(1000);
    const chunks = log.appends.map(({ entry }) => entry.Commands[0]?.Kind?.value as CommandPiece);
    expect(chunks.map(({ Number: number, Last }) => [number, Last])).toEqual([
      [0, false],
      [1, false],
      [2, true],
    ]);
    const whole = Command.decode(Buffer.concat(chunks.map(({ Bytes }) => Bytes)));
    expect(whole).toMatchObject({ RequestID: "large", Kind: kind("x".repeat(2500)) });
  });

  test("a split command that times out midway is refused, and its remaining chunks are not sent", async () => {
    const { log, clock, proposer } = world({ timeoutMs: 100 });
    log.payloadMax = 1000;
    const large = expect(proposer.propose(kind("x".repeat(2500)))).rejects.toSatisfy(failure("no-quorum"));
    await clock.advance(200);
    await large;
    log.appends[0]?.store();
    await clock.advance(1000);
    expect(log.appends.length).toBe(1);
  });

  test("an oversized command is refused without affecting other commands", async () => {
    const { log, proposer } = world({ commandBytesMax: 1000 });
    const large = proposer.propose(kind("x".repeat(1000)));
    const small = proposer.propose(kind());
    await expect(large).rejects.toSatisfy(failure("too-large"));
    await settle();
    log.appends[0]?.store();
    await small;
    expect(log.appends.length).toBe(1);
  });

  test("if the payload limit shrinks under a batch, the commands that still fit are resent", async () => {
    const { log, proposer } = world();
    const large = proposer.propose(kind("x".repeat(2000)));
    const small = [proposer.propose(kind(), { requestId: "a" }), proposer.propose(kind(), { requestId: "b" })];
    log.appendMax = 1000;
    await expect(large).rejects.toSatisfy(failure("too-large"));
    for (let i = 0; i < small.length; i++) {
      await settle();
      log.appends[i]?.store();
    }
    await Promise.all(small);
    expect(log.appends.map(requestIds)).toEqual([["a"], ["b"]]);
  });

  test("an aborted command of an oversized batch is not resent", async () => {
    const { log, proposer } = world();
    const large = proposer.propose(kind("x".repeat(2000)));
    const first = proposer.propose(kind());
    const gone = new AbortController();
    const left = proposer.propose(kind(), { signal: gone.signal });
    log.appendMax = 1000;
    await expect(large).rejects.toSatisfy(failure("too-large"));
    await settle();
    gone.abort();
    await expect(left).rejects.toThrow();
    log.appends[0]?.store();
    await first;
    await settle();
    expect(log.appends.map(requestIds)).toEqual([["r2"]]);
  });

  test("a request ID in another server's entry resolves the local caller, and takes effect only once", async () => {
    const { log, proposer, machine } = world();
    const outcome = proposer.propose(kind(), { requestId: "same" });
    const other = proposer.propose(kind());
    await settle();
    const others = log.append(encodeEntry(1, [encodeCommand("same", new Uint8Array(16), kind())]));
    log.appends[1]?.store();
    await others;
    expect((await outcome).Index).toBe(1);
    log.appends[0]?.store();
    expect((await other).Index).toBe(2);
    expect(machine.counted).toEqual(["same", "r1"]);
  });

  test("concurrent proposals with one request ID share one command and its outcome", async () => {
    const { log, proposer } = world();
    const first = proposer.propose(kind(), { requestId: "same" });
    const second = proposer.propose(kind(), { requestId: "same" });
    await settle();
    const third = proposer.propose(kind(), { requestId: "same" });
    await settle();
    log.appends[0]?.store();
    const [a, b, c] = await Promise.all([first, second, third]);
    expect([a, b, c]).toEqual([a, a, a]);
    expect(log.appends.map(requestIds)).toEqual([["same"]]);
  });

  test("after an unknown outcome, the same bytes are resent, and take effect once", async () => {
    const { log, clock, proposer, machine } = world();
    const outcome = proposer.propose(kind());
    await settle();
    log.appends[0]?.lose("unknown");
    await clock.advance(1000);
    expect(log.appends.length).toBe(2);
    expect(
      Buffer.compare(log.appends[1]?.payload ?? new Uint8Array(0), log.appends[0]?.payload ?? new Uint8Array(0)),
    ).toBe(0);

    log.appends[0]?.show();
    log.appends[1]?.store();
    expect((await outcome).Index).toBe(1);
    expect(machine.index).toBe(2);
    expect(machine.counted).toEqual(["r1"]);
  });

  test("an entry with an unknown outcome is not resent once it appears in the log", async () => {
    const { log, clock, proposer } = world();
    const outcome = proposer.propose(kind());
    await settle();
    log.appends[0]?.lose("unknown");
    await settle();
    log.appends[0]?.show();
    expect((await outcome).Index).toBe(1);
    await clock.advance(20_000);
    expect(log.appends.length).toBe(1);

    const next = proposer.propose(kind());
    await settle();
    expect(requestIds(log.appends[1])).toEqual(["r2"]);
    log.appends[1]?.store();
    await next;
  });

  test("an entry that appears in the log without an acknowledgement does not delay the next entry", async () => {
    const { log, proposer } = world();
    const first = proposer.propose(kind());
    await settle();
    const second = proposer.propose(kind());
    log.appends[0]?.show();
    await first;
    await settle();
    expect(requestIds(log.appends[1])).toEqual(["r2"]);
    log.appends[1]?.store();
    await second;
  });

  test("callers get outcome-unknown if the outcome is still unknown at their deadline", async () => {
    const { log, clock, proposer } = world({ timeoutMs: 1000 });
    const end = expect(proposer.propose(kind())).rejects.toSatisfy(failure("outcome-unknown"));
    await settle();
    for (let i = 0; i < 20; i++) {
      log.appends.at(-1)?.lose("unknown");
      await clock.advance(100);
    }
    await end;
    const sent = log.appends.length;
    await clock.advance(10_000);
    expect(log.appends.length).toBe(sent);
  });

  test("after an unknown outcome, a barrier goes first, and commands that expire meanwhile are not sent", async () => {
    const { log, clock, proposer, machine } = world({ timeoutMs: 1000 });
    const lost = expect(proposer.propose(kind(), { requestId: "lost" })).rejects.toSatisfy(failure("outcome-unknown"));
    await settle();
    await clock.advance(1000);
    await lost;
    log.appends[0]?.lose("unknown");

    const late = expect(proposer.propose(kind(), { requestId: "late" })).rejects.toSatisfy(failure("no-quorum"));
    await clock.advance(500);
    const last = log.appends.at(-1);
    expect(last?.entry.Commands.map(({ Kind }) => Kind?.$case)).toEqual(["Barrier"]);
    const patient = proposer.propose(kind(), { requestId: "patient" });
    await clock.advance(600);
    await late;

    last?.store();
    await settle();
    expect(requestIds(log.appends.at(-1))).toEqual(["patient"]);
    log.appends.at(-1)?.store();
    await patient;
    expect(machine.counted).not.toContain("late");
    expect(log.appends.flatMap(requestIds)).not.toContain("late");
  });

  test("commands and barriers are refused unsent while the log is silent, and accepted again afterwards", async () => {
    const { log, proposer } = world();
    log.silence = 60_000;
    await expect(proposer.propose(kind())).rejects.toSatisfy(failure("no-quorum"));
    await expect(proposer.barrier()).rejects.toSatisfy(failure("no-quorum"));
    log.silence = 0;
    const outcome = proposer.propose(kind(), { requestId: "mine" });
    await settle();
    expect(log.appends.map(requestIds)).toEqual([["mine"]]);
    log.appends[0]?.store();
    await outcome;
  });

  test("if the log falls silent, queued commands are refused, but sent commands and their retries wait", async () => {
    const { log, clock, proposer } = world();
    const sent = proposer.propose(kind(), { requestId: "sent" });
    await settle();
    const queued = expect(proposer.propose(kind())).rejects.toSatisfy(failure("no-quorum"));
    log.silence = 60_000;
    log.appends[0]?.lose("unknown");
    await clock.advance(100);
    await queued;
    const retried = proposer.propose(kind(), { requestId: "sent" });
    log.appends[0]?.show();
    expect(await retried).toEqual(await sent);
  });

  test("a command that the log refuses until its deadline gets no-quorum, and later commands are sent", async () => {
    const { log, clock, proposer } = world();
    const short = expect(proposer.propose(kind(), { requestId: "short", timeoutMs: 500 })).rejects.toSatisfy(
      failure("no-quorum"),
    );
    await settle();
    const long = proposer.propose(kind(), { requestId: "long", timeoutMs: 5000 });
    log.appends[0]?.lose("refused");
    log.refusing = true;
    await clock.advance(1000);
    await short;
    log.refusing = false;
    await clock.advance(1000);
    expect(requestIds(log.appends[1])).toEqual(["long"]);
    log.appends[1]?.store();
    await long;
  });

  test("a timeout names the full log as its cause until the log accepts a record again", async () => {
    const { log, clock, proposer } = world({ timeoutMs: 500 });
    log.refusing = true;
    log.obstacle = "no room";
    const full = expect(proposer.propose(kind())).rejects.toThrow(/^No cluster leader: no room$/);
    await clock.advance(1000);
    await full;

    log.refusing = false;
    const taken = proposer.propose(kind());
    await clock.advance(300);
    log.appends[0]?.store();
    await taken;
    log.refusing = true;
    log.obstacle = undefined;
    const refused = expect(proposer.propose(kind())).rejects.toThrow(/^No cluster leader$/);
    await clock.advance(1000);
    await refused;
  });

  test("a command that expires behind others, which the log is taking, is refused as overloaded", async () => {
    const { log, clock, proposer } = world({ commandsMax: 1 });
    for (let n = 0; n < 5; n++) void proposer.propose(kind());
    const last = expect(proposer.propose(kind(), { timeoutMs: 500 })).rejects.toSatisfy(failure("overloaded"));
    await settle();
    log.appends[0]?.store();
    await clock.advance(1000);
    await last;
  });

  test("a caller that has gone takes its command back only while it is unsent, and not from a retry", async () => {
    const { log, clock, proposer } = world();
    const gone = new AbortController();
    const propose = (requestId: string) => proposer.propose(kind(), { requestId, unlessSent: gone.signal });
    const sent = propose("sent");
    await clock.advance(300);
    const left = Promise.allSettled([propose("unsent"), propose("retried")]);
    const retry = proposer.propose(kind(), { requestId: "retried" });
    gone.abort("gone");
    log.appends[0]?.store();
    await settle();
    log.appends[1]?.store();

    expect(log.appends.map(requestIds)).toEqual([["sent"], ["retried"]]);
    expect(await left).toMatchObject([{ reason: "gone" }, { reason: "gone" }]);
    await Promise.all([sent, retry]);
  });

  test("a command that expires in the queue is refused, and never sent", async () => {
    const { log, clock, proposer } = world();
    const first = proposer.propose(kind());
    await settle();
    const second = proposer.propose(kind());
    await settle();
    const queued = expect(proposer.propose(kind(), { requestId: "queued", timeoutMs: 100 })).rejects.toSatisfy(
      failure("no-quorum"),
    );
    await clock.advance(100);
    await queued;
    for (const append of log.appends) append.store();
    await Promise.all([first, second]);
    await settle();
    expect(log.appends.length).toBe(2);
  });

  test("the error for a stored command that times out says that it will take effect", async () => {
    const { log, clock, proposer } = world({ timeoutMs: 100 });
    const outcome = expect(proposer.propose(kind())).rejects.toThrow("is stored and will take effect");
    await settle();
    log.appends[0]?.store(false);
    await clock.advance(100);
    await outcome;
  });

  test("each proposal times out at its own deadline, even if a later proposal is due first", async () => {
    const { clock, proposer } = world();
    const told: string[] = [];
    proposer.propose(kind(), { timeoutMs: 300 }).catch(() => told.push(`long at ${clock.monotonicMs()}`));
    proposer.propose(kind(), { timeoutMs: 100 }).catch(() => told.push(`short at ${clock.monotonicMs()}`));
    await clock.advance(1000);
    expect(told).toEqual(["short at 100", "long at 300"]);
  });

  test("a command that is aborted in the queue is never sent, and the other commands are", async () => {
    const { log, proposer } = world();
    const stop = new AbortController();
    const first = proposer.propose(kind());
    await settle();
    const gone = proposer.propose(kind(), { requestId: "gone", signal: stop.signal });
    const stays = proposer.propose(kind(), { requestId: "stays" });
    stop.abort(new Error("client went away"));
    await expect(gone).rejects.toThrow("client went away");
    log.appends[0]?.store();
    await first;
    await settle();
    expect(requestIds(log.appends[1])).toEqual(["stays"]);
    log.appends[1]?.store();
    await stays;
  });

  test("if one of two callers of a request aborts, the other still gets the outcome", async () => {
    const { log, proposer } = world();
    const stop = new AbortController();
    const gone = proposer.propose(kind(), { requestId: "same", signal: stop.signal });
    const stays = proposer.propose(kind(), { requestId: "same" });
    stop.abort(new Error("gone"));
    await expect(gone).rejects.toThrow("gone");
    await settle();
    log.appends[0]?.store();
    expect((await stays).Index).toBe(1);
  });

  test("callers share a queued barrier, but never a barrier that was already sent", async () => {
    const { log, proposer } = world();
    const first = proposer.barrier();
    await settle();
    const second = proposer.barrier();
    const third = proposer.barrier();
    await settle();
    log.appends[0]?.store();
    expect(await first).toBe(1);
    await settle();
    expect(log.appends[1]?.entry.Commands.length).toBe(1);
    log.appends[1]?.store();
    expect(await Promise.all([second, third])).toEqual([2, 2]);
  });

  test("the next caller gets a new barrier after a queued barrier's only caller has aborted", async () => {
    const { log, proposer } = world();
    const busy = proposer.propose(kind());
    await settle();
    const stop = new AbortController();
    const gone = expect(proposer.barrier(stop.signal)).rejects.toThrow("gone");
    stop.abort(new Error("gone"));
    await gone;
    const stays = proposer.barrier();
    log.appends[0]?.store();
    await busy;
    await settle();
    log.appends[1]?.store();
    expect(await stays).toBe(2);
  });

  test("a barrier has no request ID, and is not confused with another server's barrier", async () => {
    const { log, proposer } = world();
    const barrier = proposer.barrier();
    await settle();
    const [own] = log.appends;
    expect(requestIds(own)).toEqual([""]);
    const others = Command.create({ ...own?.entry.Commands[0], Fingerprint: "another server's" });
    void log.append(encodeEntry(0, [Command.encode(others).finish()]));
    log.appends[1]?.store();
    await settle();
    own?.store();
    expect(await barrier).toBe(2);
  });

  test("a barrier that times out fails with no-quorum instead of outcome-unknown", async () => {
    const { clock, proposer } = world({ timeoutMs: 1000 });
    const refused = expect(proposer.barrier()).rejects.toSatisfy(failure("no-quorum"));
    await settle();
    await clock.advance(1000);
    await refused;
  });

  test("close waits for pending commands, and refuses new commands", async () => {
    const { log, proposer } = world();
    const first = proposer.propose(kind());
    await settle();
    const second = proposer.propose(kind());
    let closed = false;
    const close = proposer.close().then(() => {
      closed = true;
    });
    await expect(proposer.propose(kind())).rejects.toSatisfy(failure("no-quorum"));
    await expect(proposer.barrier()).rejects.toSatisfy(failure("no-quorum"));
    log.appends[0]?.store();
    await first;
    await settle();
    expect(closed).toBe(false);
    log.appends[1]?.store();
    await second;
    await close;
  });

  test("when the replica stops, sent commands get outcome-unknown, and queued commands are refused", async () => {
    const { log, proposer, machine } = world();
    const unknown = () => expect(proposer.propose(kind())).rejects.toSatisfy(failure("outcome-unknown"));
    const sent = [unknown()];
    await settle();
    sent.push(unknown());
    await settle();
    const queued = expect(proposer.propose(kind())).rejects.toSatisfy(failure("no-quorum"));
    machine.apply = () => {
      throw new Error("digest mismatch");
    };
    log.appends[0]?.store();
    await Promise.all(sent);
    await queued;
    await expect(proposer.propose(kind())).rejects.toSatisfy(failure("no-quorum"));
    await settle();
    expect(log.appends.length).toBe(2);
  });
});

describe("proposer over the embedded log", () => {
  async function replica(path: string) {
    const clock = createClock();
    const log = await openEmbeddedLog({ path, logger });
    const machine = new TallyMachine();
    const applier = createApplier({ log, machine, clock, logger });
    const proposer = createProposer({ log, applier, clock, random: createRandom(), logger });
    applier.start();
    const close = async () => {
      await proposer.close();
      await applier.close();
      await log.close();
    };
    return { log, machine, applier, proposer, close };
  }

  test("each request takes effect once across 2,000 proposals with duplicates, and a restart", async () => {
    const folder = await mkdtemp(join(tmpdir(), "steppe-proposer-"));
    onTestFinished(() => rm(folder, { recursive: true, force: true }));
    const before = await replica(join(folder, "log.db"));
    const ids = Array.from({ length: 2000 }, (_, i) => `request ${i % 1500}`);
    const outcomes = await Promise.all(ids.map((requestId) => before.proposer.propose(kind(), { requestId })));
    const barrier = await before.proposer.barrier();
    // The count includes one barrier.
    expect(before.machine.counted.length).toBe(1501);
    expect(new Set(before.machine.counted).size).toBe(1501);
    expect(Math.max(...outcomes.map(({ Index }) => Index))).toBeLessThan(barrier);
    await before.close();

    const after = await replica(join(folder, "log.db"));
    onTestFinished(after.close);
    await after.applier.waitFor(barrier);
    expect(after.machine.counted).toEqual(before.machine.counted);
    const again = await after.proposer.propose(kind(), { requestId: "request 7" });
    expect(again).toEqual(outcomes[7]);
    expect(after.machine.counted.length).toBe(1501);
  });
});
