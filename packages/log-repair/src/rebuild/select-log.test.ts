// Log selection preserves the most advanced server's entries, even if another server noticed no loss.

import {
  createLocalBus,
  type FoundLog,
  INDEX_GAP,
  type LogIdentity,
  markOf,
  type Position,
  type RecordMark,
  type RegionLogs,
  type Report,
} from "@steppe/log/internal";
import { silentLogger } from "@steppe/model";
import { createStepClock } from "@steppe/runtime/internal";
import { describe, expect, onTestFinished, test } from "vitest";
import { type SelectedLog, type SelectLogDeps, selectLog } from "./select-log.ts";

const FIRST: LogIdentity = { epoch: 0, id: "", base: 0 };
const logger = silentLogger;

const mark = (index: number): RecordMark => markOf({ index, payload: Buffer.from(`record ${index}`) });
const held = (last: number): Position => ({ identity: FIRST, last, mark: mark(last) });

/** An in-memory fake of the region's logs. */
class Logs implements RegionLogs {
  found: FoundLog[];

  constructor(last: number) {
    this.found = [{ identity: FIRST, first: 1, last, sealed: false }];
  }

  list = async () => [...this.found];
  markAt = async (_: LogIdentity, index: number) => mark(index);
  snapshots = () => {
    throw new Error("not asked for");
  };
  close = () => undefined;

  create = async (identity: LogIdentity, skipped?: number) => {
    if (this.found.some((log) => log.identity.epoch === identity.epoch)) return false;
    this.found.push({ identity, first: identity.base + 1, last: identity.base, sealed: false, skipped });
    return true;
  };

  seal = async ({ epoch }: LogIdentity) => {
    this.found = this.found.map((log) => (log.identity.epoch === epoch ? { ...log, sealed: true } : log));
  };
}

function world(last: number) {
  const clock = createStepClock();
  const bus = createLocalBus(clock, logger);
  const logs = new Logs(last);
  const stopping = new AbortController();
  onTestFinished(() => stopping.abort());
  const server = (
    name: string,
    position: Position,
    { isAsked = false, ...more }: Partial<SelectLogDeps> & { isAsked?: boolean } = {},
  ) => {
    const it = {
      name,
      said: [] as string[],
      settled: undefined as SelectedLog | undefined,
      saved: false,
      refusal: undefined as string | undefined,
      discarded: [] as number[][],
    };
    const deps: SelectLogDeps = {
      name,
      quorum: 3,
      logs,
      bus,
      clock,
      logger,
      random: { id: () => `${name}-rebuilt`, bytes: () => new Uint8Array(16), fraction: () => 0.5 },
      position: () => position,
      saveState: async () => {
        it.saved = true;
      },
      snapshotIndex: async () => 0,
      obstacle: async () => undefined,
      isRebuildAsked: async () => isAsked,
      takeRequest: async (refusal) => {
        isAsked = false;
        it.refusal = refusal;
      },
      discarding: async (from, to) => void it.discarded.push([from, to]),
      waiting: (text) => it.said.push(text),
      ...more,
    };
    selectLog(deps, stopping.signal).then(
      (settled) => {
        it.settled = settled;
      },
      () => undefined,
    );
    return it;
  };
  return { clock, logs, server };
}

const evidence: Report = { name: "a", position: held(100) };

describe("log selection when the log matches one server's journal, but lacks entries of another", () => {
  test("with all servers present, the log is rebuilt from the most advanced journal", async () => {
    const { clock, logs, server } = world(90);
    const a = server("a", held(100));
    const b = server("b", held(97));
    const c = server("c", held(85), { evidence });
    await clock.advance(12_000);
    expect([a, b, c].map(({ saved }) => saved)).toEqual([true, false, false]);
    expect(logs.found.at(-1)?.identity).toEqual({ epoch: 1, id: "a-rebuil", base: 100 });
    expect([a, b, c].map(({ settled }) => settled?.verdict.kind)).toEqual(["adopt", "adopt", "adopt"]);
  });

  test("servers wait for the absent, most advanced server, and name it and the rebuild command", async () => {
    const { clock, server } = world(90);
    const b = server("b", held(97), { quorum: 2, evidence });
    const c = server("c", held(85), { quorum: 2, evidence });
    await clock.advance(60_000);
    expect([b, c].map(({ settled }) => settled?.verdict.kind)).toEqual([undefined, undefined]);
    expect(c.said.at(-1)).toMatch(
      /the log ends at 90; a applied 100; a is absent, and its journal reaches index 100, .*steppe operator log rebuild/,
    );
  });

  test("an operator's rebuild reuses no index that an absent server has reported", async () => {
    const { clock, logs, server } = world(90);
    const c = server("c", held(85), { evidence, isAsked: true });
    await clock.advance(12_000);
    expect([c.saved, c.settled?.verdict.kind, c.discarded]).toEqual([true, "adopt", [[86, 100]]]);
    expect(logs.found.at(-1)?.identity.base).toBe(100 + INDEX_GAP);
  });

  test("an operator's rebuild skips the indexes of an unknown server, which later counts its orphans", async () => {
    const { clock, logs, server } = world(80);
    server("c", held(85), { isAsked: true });
    await clock.advance(12_000);
    expect(logs.found.at(-1)?.identity.base).toBeGreaterThan(100);
    const a = server("a", held(100));
    await clock.advance(1000);
    expect(a.settled?.verdict).toEqual({ kind: "adopt", orphans: 15 });
  });

  test("without the nodes for a new log, a request gets the reason at once and is then refused, and nothing is sealed", async () => {
    const { clock, logs, server } = world(90);
    let obstacle: string | undefined = "a node is missing";
    const a = server("a", held(100), { quorum: 1, isAsked: true, obstacle: async () => obstacle });
    await clock.advance(1);
    expect([a.said, a.refusal]).toEqual([["a node is missing"], undefined]);
    await clock.advance(16_000);
    expect(a.refusal).toBe("a node is missing");
    await clock.advance(60_000);
    expect([a.said.at(-1), logs.found.map(({ sealed }) => sealed)]).toEqual([
      expect.stringContaining("a node is missing"),
      [false],
    ]);
    obstacle = undefined;
    await clock.advance(1000);
    expect(logs.found.at(-1)?.identity.base).toBe(100);
  });

  test("a request that directly follows a refused one also waits 15 s for the missing nodes", async () => {
    const { clock, server } = world(90);
    let refusals = 0;
    server("a", held(100), {
      obstacle: async () => "a node is missing",
      isRebuildAsked: async () => true,
      takeRequest: async () => void refusals++,
    });
    await clock.advance(29_000);
    expect(refusals).toBe(1);
    await clock.advance(3000);
    expect(refusals).toBe(2);
  });

  test("the server follows the log once the missing entries appear in it", async () => {
    const { clock, logs, server } = world(90);
    const c = server("c", held(85), { evidence });
    await clock.advance(3000);
    expect(c.settled).toBeUndefined();
    logs.found = [{ identity: FIRST, first: 1, last: 104, sealed: false }];
    await clock.advance(1000);
    expect(c.settled?.verdict.kind).toBe("follow");
  });
});
