import type { Position, Report } from "@steppe/log/internal";
import { describe, expect, test } from "vitest";
import { judge, mostAdvanced, nextMove, type ObservedLog } from "./decide.ts";

const FIRST = { epoch: 0, id: "", base: 0 };
const SECOND = { epoch: 1, id: "a", base: 50 };

const own = (last: number, crc: number | undefined = 7, identity: Position["identity"] = FIRST): Position => ({
  identity,
  last,
  mark: crc === undefined ? undefined : { index: last, crc },
});
const NOTHING: Position = { identity: undefined, last: 0, mark: undefined };
const log = (last: number, crc: number | undefined = 7, identity = FIRST): ObservedLog => ({
  identity,
  first: identity.base + 1,
  last,
  mark: crc === undefined ? undefined : { index: 0, crc },
});

describe("comparing a server's journal with the log", () => {
  test.each<[string, Position, ObservedLog | undefined, string]>([
    ["no journal and no log", NOTHING, undefined, "new"],
    ["no journal", NOTHING, log(10), "follow"],
    ["the log goes further", own(10), log(20), "follow"],
    ["the log ends where the journal does", own(10), log(10), "follow"],
    ["only a snapshot holds the last entry", own(10, undefined), log(10), "follow"],
    ["the log was truncated past the journal", own(10), { ...log(90, undefined), first: 60 }, "follow"],
    ["the log lost its tail", own(10), log(9, undefined), "lost"],
    ["the log was recreated empty", own(10), log(0, undefined), "lost"],
    ["the log is gone", own(10), undefined, "lost"],
    ["the log holds another record", own(10, 7), log(12, 8), "lost"],
    ["the log was rebuilt", own(50), log(60, undefined, SECOND), "adopt"],
    ["the log has an older epoch", own(60, 7, SECOND), log(99), "lost"],
    ["the log has the same epoch and another ID", own(60, 7, SECOND), log(99, 7, { ...SECOND, id: "b" }), "lost"],
    ["the log has another base", own(10), log(99, 7, { ...FIRST, base: 4 }), "lost"],
  ])("gives the verdict for: %s (journal: %s)", (_, position, sight, kind) => {
    expect(judge(position, sight).kind).toBe(kind);
  });

  test("the verdict on a rebuilt log counts the server's entries that the log lacks", () => {
    expect(judge(own(57), log(60, undefined, SECOND))).toEqual({ kind: "adopt", orphans: 7 });
    expect(judge(own(40), log(60, undefined, SECOND))).toEqual({ kind: "adopt", orphans: 0 });
  });
});

const report = (name: string, position: Position): Report => ({ name, position });

describe("choosing the server that rebuilds the log", () => {
  test("the highest epoch wins, then the highest index, then the first name", () => {
    const reports = [report("c", own(90)), report("b", own(60, 7, SECOND)), report("a", own(60, 7, SECOND))];
    expect(mostAdvanced(reports)?.name).toBe("a");
    expect(mostAdvanced([...reports, report("d", own(61, 7, SECOND))])?.name).toBe("d");
    expect(mostAdvanced([report("x", NOTHING), report("y", own(1))])?.name).toBe("y");
  });

  test("servers with the same reports choose the same server", () => {
    const reports = [report("a", own(9)), report("b", own(12)), report("c", own(12))];
    const moves = reports.map(
      (it) =>
        nextMove(
          it,
          reports.filter((other) => other !== it),
          3,
          false,
        ).kind,
    );
    expect(moves).toEqual(["wait", "rebuild", "wait"]);
  });

  test.each<[string, Position, Position[], number | undefined, string, boolean]>([
    ["waits if too few servers have a journal", own(9), [own(8)], 3, "wait", true],
    ["a server without a journal does not count", own(9), [own(8), NOTHING], 3, "wait", true],
    ["waits if no quorum is configured", own(9), [own(8), own(7)], undefined, "wait", true],
    ["a single server rebuilds alone", own(9), [], 1, "rebuild", false],
    ["creates a log if there is no journal and no configured quorum", NOTHING, [], undefined, "create", false],
    ["empty servers wait until all are present", NOTHING, [NOTHING], 3, "wait", false],
    ["empty servers create a log once all are present", NOTHING, [NOTHING, NOTHING], 3, "create", false],
    ["an empty server waits if another has a journal", NOTHING, [own(9)], 2, "wait", true],
  ])("%s", (_, position, others, quorum, kind, operator) => {
    const rest = others.map((it, n) => report(`other-${n}`, it));
    const move = nextMove(report("first", position), rest, quorum, false);
    expect(move.kind).toBe(kind);
    if (move.kind === "wait") expect(move.operator).toBe(operator);
  });

  test.each<[string, Position[], string, boolean]>([
    ["a server that reported more entries is absent", [own(12)], "wait", true],
    ["a server that reported fewer entries is absent", [own(7)], "rebuild", false],
    ["a server that reported a later epoch is absent", [own(5, 7, SECOND)], "wait", true],
  ])("%s: %s", (_, known, kind, operator) => {
    const rest = [report("other-0", own(8))];
    const heard = known.map((it, n) => report(`known-${n}`, it));
    const move = nextMove(report("first", own(9)), rest, 2, false, heard);
    expect(move.kind).toBe(kind);
    if (move.kind === "wait") expect(move).toMatchObject({ operator, why: expect.stringContaining("known-0") });
    // A server's current report overrides its earlier report.
    expect(nextMove(report("first", own(9)), rest, 2, false, [report("other-0", own(12))]).kind).toBe("rebuild");
  });

  test("an operator's request rebuilds the log without a quorum", () => {
    expect(nextMove(report("a", own(9)), [], 3, true).kind).toBe("rebuild");
  });
});
