import type { FileDamage, LastWrite, Operation } from "@steppe/cluster";
import { expect, onTestFinished, test, vi } from "vitest";
import { untestedDisks } from "../expectations/untested-disks.ts";
import type { FaultRecord } from "../schema/result.ts";
import type { RunContext } from "./context.ts";
import { DiskEffects } from "./disk-effects.ts";
import { notesOnPowerLoss } from "./disk-notes.ts";

/** A power loss of one second. Each job has a machine of its name, and `wroteMs` is when its task last wrote there. */
type Loss = readonly [machine: string, atMs: number, wroteMs?: number];

/** A write is acknowledged at 1.1 s, 2.1 s and so on. The job `other` is not under test, and `server` has no task. */
function gapsAfter(losses: readonly Loss[], { reportsWrites = true } = {}): string[] {
  vi.useFakeTimers({ toFake: ["Date"] });
  onTestFinished(() => void vi.useRealTimers());
  const history = [1, 2, 3, 4, 5, 6].map((it) => ({
    call: { op: "write" },
    outcome: "ok",
    start: it * 1000,
    end: it * 1000 + 100,
  }));
  const runner = { workload: { model: "set" }, history };
  const context: unknown = {
    plan: { jobs: [{ ID: "db" }, { ID: "web" }] },
    workloads: [runner],
    now: () => Date.now(),
    note() {},
  };
  const effects = new DiskEffects(context as RunContext);
  const records = losses.map(([machine, startMs, wroteMs]): FaultRecord => {
    vi.setSystemTime(startMs);
    runner.history = history.filter(({ end }) => end < startMs);
    const allocation = { id: machine, name: machine, job: machine, namespace: "default", node: machine, tasks: [] };
    const allocations = machine === "server" ? [] : [allocation];
    const record = { text: machine, startMs, undoMs: startMs + 1000, allocations, hasHit: true };
    const operation = { kind: "power-loss", target: machine } as const;
    const lastWrites: LastWrite[] =
      wroteMs === undefined
        ? []
        : [{ machine, allocation: machine, path: "file", time: new Date(wroteMs).toISOString() }];
    effects.record(record, operation, [
      { fault: { id: 1, operation, parts: [machine] }, damage: [], ...(reportsWrites && { lastWrites }) },
    ]);
    return record;
  });
  return untestedDisks(records);
}

test.for<[string, ...Loss[]]>([
  ["the service wrote nothing", ["db", 2500]],
  ["the service wrote only before the test", ["db", 2500, -10]],
  ["the service wrote only as it started again", ["db", 2500], ["db", 6500, 3700]],
  ["only a job that is not under test wrote", ["db", 2500], ["other", 2500, 2050]],
  ["the only other power loss hit a server", ["db", 2500], ["server", 2500]],
  ["the only other power loss came before any acknowledgement", ["db", 500], ["db", 2500]],
  ["the service wrote only as it started after an early power loss", ["db", 500], ["db", 4500, 1700]],
])("a power loss is no evidence if %s", ([, ...losses]) => {
  expect(gapsAfter(losses)).toEqual([expect.stringMatching(/db wrote nothing.*local\/ or alloc\//)]);
});

test.for<[string, ...Loss[]]>([
  ["the service wrote", ["db", 2500, 2050]],
  ["a second power loss follows at once", ["db", 2500, 2050], ["db", 3600, 2050]],
  ["a stateless task lost power too", ["web", 2500], ["db", 2600, 2050]],
  ["the service wrote before a later power loss", ["db", 2500], ["db", 6500, 6050]],
  ["the service wrote once after an early power loss", ["db", 500], ["db", 2500, 2050]],
  ["no write was acknowledged yet", ["db", 500]],
  ["it hit only a server", ["server", 2500]],
])("a power loss does not prevent a pass if %s", ([, ...losses]) => {
  expect(gapsAfter(losses)).toEqual([]);
});

test("a target that does not report writes does not prevent a pass", () => {
  expect(gapsAfter([["db", 2500]], { reportsWrites: false })).toEqual([]);
});

test.for<[Partial<FileDamage>, RegExp[]]>([
  [{}, [/never synced epoch.*syncfs/]],
  [{ wasEverSynced: true }, []],
  [{ wasEverSynced: true, hasFailedSync: true }, [/data of epoch whose sync had been failed by "fail-disk eu"/]],
  [{ isKeptByExt4: true }, [/of epoch, .*-ext4/, /syncfs/]],
  [{ isKeptByExt4: true, isOfSteppe: true }, []],
  [{ effect: "flipped" }, []],
])("the damage %j adds notes on the disk's limits only to a violated run: %s", ([fields, notes]) => {
  const damage: FileDamage[] = [{ machine: "eu", path: "data/epoch", effect: "lost rename", bytes: 0, ...fields }];
  const diskHits = [{ machine: "eu", path: "data/epoch", calls: 1, syncsWithData: 1 }];
  const faults = [
    { text: "fail-disk eu", startMs: 0, diskHits },
    { text: "power-loss eu", startMs: 0, damage },
  ];
  expect(notesOnPowerLoss(faults, "violated")).toEqual(notes.map((it) => expect.stringMatching(it)));
  expect(notesOnPowerLoss(faults, "passed")).toEqual([]);
});

test.for<[steps: string[], syncsWithData: number | undefined, hasFailedSync: boolean, note?: RegExp]>([
  [["fail-disk db", "power-loss db"], 1, true],
  [["fail-disk db", "power-loss db"], undefined, false],
  [["fail-disk db", "power-loss db"], 0, false, /failed only syncs that had no data/],
  [["fail-disk db", "power-loss db"], 1, false, /took none of the data/],
  [["power-loss db", "fail-disk db"], 1, false, /No power loss of db followed/],
  [["fail-disk db", "power-loss web"], 1, false, /No power loss of db followed/],
])("a pass of %j, with %s failed syncs of data and a loss of it %s, has the note %s", (row) => {
  const [steps, syncsWithData, hasFailedSync, note] = row;
  const effects = new DiskEffects({ note() {} } as unknown as RunContext);
  for (const text of steps) {
    const [kind, machine = ""] = text.split(" ");
    const operation = { kind, target: machine } as Operation;
    const fault = { id: 1, operation, parts: [machine] };
    const diskHits = [{ machine, path: "log", calls: 1, ...(syncsWithData !== undefined && { syncsWithData }) }];
    const damage: FileDamage[] = [{ machine, path: "log", effect: "lost writes", bytes: 1, hasFailedSync }];
    if (kind === "fail-disk") effects.record({ text, startMs: 0, diskHits }, operation, [{ fault }]);
    else effects.record({ text, startMs: 0 }, operation, [{ fault, damage }]);
  }
  expect(effects.notes("passed")).toEqual(note ? [expect.stringMatching(note)] : []);
});
