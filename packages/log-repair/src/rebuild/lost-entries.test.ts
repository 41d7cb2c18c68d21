// What a server reports and keeps when the log's snapshot replaces its own data.
import { mkdtempSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { LogIdentity, RegionLog } from "@steppe/log";
import { silentLogger } from "@steppe/model";
import { Command, Entry } from "@steppe/proto";
import { createFiles } from "@steppe/runtime";
import { cutLog, FIRST, FOLLOW, type LocalStore, openLocalStore } from "@steppe/server/internal";
import { encodeSnapshot, State } from "@steppe/state";
import { expect, onTestFinished, test } from "vitest";
import { LostEntries } from "./lost-entries.ts";

const REBUILT: LogIdentity = { epoch: 1, id: "b", base: 10 };

/** Each letter is an entry that creates the namespace of that name, and `.` is a no-op entry. */
async function serverWith(entries: string, log = FIRST) {
  const folder = mkdtempSync(join(tmpdir(), "steppe-store-"));
  const store = await openLocalStore({ files: createFiles(), folder, region: "eu", logger: silentLogger });
  onTestFinished(async () => {
    await store.journal.close();
    rmSync(folder, { recursive: true });
  });
  await store.journal.restart(log, log.base);
  await store.journal.append([...entries].map((name, n) => ({ index: log.base + n + 1, payload: entryOf(name) })));
  return { store, folder };
}

function entryOf(Name: string): Uint8Array {
  const command =
    Name === "."
      ? Command.create({ Kind: { $case: "Barrier", value: {} } })
      : Command.create({ RequestID: Name, Kind: { $case: "UpsertNamespaces", value: { Namespaces: [{ Name }] } } });
  return Entry.encode({ Time: 1, Commands: [{ ...command, IDSeed: new Uint8Array(16) }] }).finish();
}

async function adopt(store: LocalStore, state: State, { identity = REBUILT, orphans = 0 } = {}) {
  const log: Partial<RegionLog> = {
    identity,
    firstIndex: async () => identity.base + 1,
    loadSnapshot: async () => ({ index: identity.base, data: Buffer.concat([...encodeSnapshot(state)]) }),
  };
  await store.follow(log as RegionLog, { identity, verdict: { kind: "adopt", orphans } });
}

async function outcomeOf({ store, folder }: Awaited<ReturnType<typeof serverWith>>) {
  const losses = await store.lostEntries.unacknowledged();
  const lines = losses.flatMap(({ path }) => readFileSync(path, "utf8").split("\n").filter(Boolean));
  return {
    lost: losses.map(({ from, to }) => `${from}-${to}`).join(),
    listed: lines.map((line) => JSON.parse(line).Command.Namespaces[0].Name).join(""),
    isKept: readdirSync(join(folder, "journal")).some((name) => name.endsWith(".orphaned")),
  };
}

const NO_LOSS = { lost: "", listed: "", isKept: false };

test.each([
  ["is the same", "abcde", NO_LOSS],
  ["is behind", "abc", NO_LOSS],
  ["is ahead", "abcdexy", { lost: "6-7", listed: "xy", isKept: true }],
  ["has diverged and is shorter", "abxy", { lost: "3-4", listed: "xy", isKept: true }],
  ["has diverged and is longer", "abx.yzw", { lost: "3-7", listed: "xyzw", isKept: true }],
  ["has diverged in no-op entries only", "ab..", NO_LOSS],
  ["has diverged in a write that was retried", "abd", NO_LOSS],
])("loss detection for a journal that, compared with the source of the rebuild, %s", async (_, entries, expected) => {
  const [source, server] = [await serverWith("abcde"), await serverWith(entries)];
  await adopt(server.store, await source.store.loadForRebuild(REBUILT.base));
  expect(await outcomeOf(server)).toEqual(expected);
});

test("a server that has missed two rebuilds still finds its lost entries", async () => {
  const [source, server] = [await serverWith("abc"), await serverWith("ax")];
  await adopt(source.store, await source.store.loadForRebuild(REBUILT.base));
  await adopt(server.store, await source.store.loadForRebuild(20), { identity: { epoch: 2, id: "c", base: 20 } });
  expect(await outcomeOf(server)).toEqual({ lost: "2-2", listed: "x", isKept: true });
});

test("a rebuild from an older log loses all entries of a newer one", async () => {
  const [source, server] = [await serverWith("abc"), await serverWith("xy", REBUILT)];
  await adopt(server.store, await source.store.loadForRebuild(20), { identity: { epoch: 2, id: "c", base: 20 } });
  expect(await outcomeOf(server)).toEqual({ lost: "11-12", listed: "xy", isKept: true });
});

test.each([
  ["a restore is no loss, but the journal is kept", 0, { ...NO_LOSS, isKept: true }],
  [
    "after a rebuild by an earlier release, the entries beyond its end are lost",
    2,
    { lost: "2-3", listed: "bc", isKept: true },
  ],
])("%s", async (_, orphans, expected) => {
  const [server, state] = [await serverWith("abc"), new State()];
  state.continueAt(REBUILT.base);
  await adopt(server.store, state, { orphans });
  expect(await outcomeOf(server)).toEqual(expected);
});

test.each([true, false])("a journal that is too old to compare is kept unless the log syncs (%s)", async (isSynced) => {
  const server = await serverWith("abc");
  await server.store.follow(cutLog(100), FOLLOW, isSynced);
  expect(await outcomeOf(server)).toEqual({ ...NO_LOSS, isKept: !isSynced });
});

test("another process can acknowledge a loss, and the list of lost commands is kept", async () => {
  const [source, server] = [await serverWith("a"), await serverWith("x")];
  await adopt(server.store, await source.store.loadForRebuild(REBUILT.base));
  expect(await server.store.lostEntries.unacknowledged()).toHaveLength(1);
  const [loss] = await new LostEntries(createFiles(), server.folder).acknowledge();
  expect(readFileSync(loss?.path ?? "", "utf8")).toContain('"Name":"x"');
  expect(await server.store.lostEntries.unacknowledged()).toEqual([]);
});
