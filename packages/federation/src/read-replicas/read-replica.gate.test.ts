// A region with an embedded log, and a read replica of it over a link that the test cuts.

import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { devConfig } from "@steppe/agent";
import { serveFromReplica } from "@steppe/api";
import { type Call, type Clock, SteppeError, silentLogger } from "@steppe/model";
import { mockJob } from "@steppe/model/internal";
import {
  ChangeAcl,
  ClaimLease,
  type Command,
  CopyRequest,
  JobListRequest,
  JobListResponse,
  RegisterJob,
  RegisterNode,
} from "@steppe/proto";
import { createClock, createRandom } from "@steppe/runtime";
import { createStepClock, DEADLINE_MS, eventually, recordingLogger, until } from "@steppe/runtime/internal";
import { createReader, createWriter, HeapGuard, keepSnapshots, openRegion, openReplica } from "@steppe/server";
import { apply, encodeSnapshot, LOG_VERSION, type State, tableDigests } from "@steppe/state";
import { expect, onTestFinished, test, vi } from "vitest";
import { createFeed, type Feed } from "./feed.ts";
import { ReadReplica, type ReadReplicaDeps } from "./read-replica.ts";
import { Recorder } from "./recorder.ts";
import type { Recording } from "./remote-log.ts";

const deps = { clock: createClock(), random: createRandom(), logger: silentLogger };
const call: Call = { signal: new AbortController().signal, timeoutMs: DEADLINE_MS };

async function openWorld(Version: number = LOG_VERSION) {
  const dataDir = await mkdtemp(join(tmpdir(), "steppe-copy-"));
  onTestFinished(async () => await rm(dataDir, { recursive: true }));
  const config = { ...devConfig().config, dataDir };
  const opened = await openReplica({ ...deps, config, openRegion, apply, onFatal: () => undefined });
  const { replica, local } = opened;
  onTestFinished(replica.close);
  /** The digest of the region's state at each index. */
  const digests = new Map<number, number>();
  replica.applier.onApplied(({ index }) => digests.set(index, replica.state.digest.value));
  const snapshots = keepSnapshots({ ...deps, config, replica, local, leads: () => true });
  const feed = createFeed({ ...deps, replica, local, createdMs: () => 1, takeSnapshot: () => snapshots.take() });
  const writer = createWriter(replica, deps.clock);
  await writer.write(undefined, call, { $case: "RaiseLogVersion", value: { Version } });
  const link = { isCut: false, asked: 0 };
  const pass = () => {
    link.asked += 1;
    if (link.isCut) throw new SteppeError("no-leader", "No known server is reachable");
  };
  const federation: Feed = {
    async *snapshot(request, held) {
      pass();
      yield* feed.snapshot(request, held);
    },
    async entries(request, held) {
      pass();
      const response = await feed.entries(request, held);
      // The link may be cut while the response is in transit.
      pass();
      return response;
    },
  };
  const readReplica = new ReadReplica({ ...deps, config, region: config.region, federation });
  const stopping = new AbortController();
  const running = readReplica.run(stopping.signal);
  onTestFinished(async () => {
    stopping.abort();
    await running;
  });
  const register = async (ID: string, Meta = {}) => {
    const value = RegisterJob.create({ Job: mockJob({ ID, Meta }) });
    return (await writer.write(undefined, call, { $case: "RegisterJob", value })).Index;
  };
  const write = async (kind: NonNullable<Command["Kind"]>) => (await writer.write(undefined, call, kind)).Index;
  const replicated = () => readReplica.serving?.replica.state;
  const follows = (index: number) => eventually(() => expect(replicated()?.index).toBeGreaterThanOrEqual(index));
  const ofRegion = { ...deps, config, region: config.region, federation };
  const record = (clock: Clock = deps.clock) => {
    const recorder = new Recorder({ ...ofRegion, clock });
    return { recorder, gaveUp: recorder.run(stopping.signal) };
  };
  const restore = async (recording: Recording, own: Partial<ReadReplicaDeps> = {}) => {
    const restored = new ReadReplica({ ...ofRegion, ...own });
    await restored.restore({ ...recording, askedMs: deps.clock.monotonicMs() });
    const following = restored.run(stopping.signal);
    onTestFinished(async () => {
      stopping.abort();
      await following;
    });
    return restored;
  };
  return {
    replica,
    feed,
    local,
    snapshots,
    link,
    digests,
    readReplica,
    register,
    write,
    replicated,
    follows,
    record,
    restore,
  };
}

test("over a flapping link, the replica never regresses and matches the region's digest at each index", async () => {
  const { register, link, replicated, digests, follows } = await openWorld();
  await follows(await register("first"));
  let [seen, compared] = [0, 0];
  for (let n = 0; n < 120; n++) {
    if (n % 10 === 0) link.isCut = n % 20 === 0;
    const written = await register(`job-${n}`);
    if (n % 20 === 19) await follows(written);
    const { index = 0, digest } = replicated() ?? {};
    expect(index).toBeGreaterThanOrEqual(seen);
    expect(digest?.value).toBe(digests.get(index));
    compared += index > seen ? 1 : 0;
    seen = index;
  }
  expect(compared).toBeGreaterThan(5);
  link.isCut = false;
  await follows(await register("last"));
  expect(replicated()?.digest.value).toBe(digests.get(replicated()?.index ?? 0));
});

test("the replica's age grows while the link is cut, and reads report it", async () => {
  const { register, link, readReplica, follows } = await openWorld();
  await follows(await register("web"));
  link.isCut = true;
  const before = link.asked;
  await eventually(() => expect(link.asked).toBeGreaterThan(before + 2));
  expect(readReplica.ageMs).toBeGreaterThan(100);
  const request = JobListRequest.create({ Query: { AllowStale: true } });
  const reader = readReplica.serving && createReader(readReplica.serving.replica, createClock(), () => 0);
  const asked = { region: "eu", method: "jobs.list", request, rights: undefined, ageMaxMs: 0, timeoutMs: DEADLINE_MS };
  const bytes = reader && (await serveFromReplica(reader, asked, call.signal));
  const response = bytes && JobListResponse.decode(bytes);
  expect(response?.Jobs.map(({ ID }) => ID)).toEqual(["web"]);
  expect(response?.Meta?.LastContact).toBeGreaterThan(100e6);
});

test("a server that is cut off sends the entries that it has, and then sends the replica to another server", async () => {
  const { replica, feed, register } = await openWorld();
  let head: Partial<CopyRequest> | undefined;
  for await (const piece of feed.snapshot(CopyRequest.create(), call)) head ??= piece;
  const last = await register("web");
  vi.spyOn(replica.log, "silenceMs").mockReturnValue(60_000);
  const poll = (After: number) => feed.entries(CopyRequest.create({ ...head, After }), call);
  expect(await poll(last - 1)).toMatchObject({ Last: last, SilentMs: 60_000 });
  await expect(poll(last)).rejects.toMatchObject({ code: "no-quorum" });
});

test("a replica behind a truncated log stays readable, and is rebuilt from the snapshot", async () => {
  const { replica, snapshots, register, link, replicated, follows, digests } = await openWorld();
  await follows(await register("old"));
  link.isCut = true;
  for (let n = 0; n < 10; n++) await register(`job-${n}`);
  const index = await snapshots.take();
  await replica.log.truncate(index);
  expect(replicated()?.jobs.byKey.size).toBe(1);
  link.isCut = false;
  await follows(index);
  expect(replicated()?.digest.value).toBe(digests.get(replicated()?.index ?? 0));
});

test("the replica catches up on a backlog larger than one log read and one response", async () => {
  const { register, link, replicated, follows, digests } = await openWorld();
  await follows(await register("first"));
  link.isCut = true;
  for (let n = 0; n < 50; n++) await register(`job-${n}`, { filling: String(n).repeat(60_000) });
  link.isCut = false;
  await follows(await register("last"));
  expect(replicated()?.digest.value).toBe(digests.get(replicated()?.index ?? 0));
});

test("a replica holds no secret of a token or node, from a snapshot or the log, also after an upgrade", async () => {
  const { replica, write, snapshots, replicated, follows, digests, record } = await openWorld(18);
  const secrets: string[] = [];
  const secret = () => secrets[secrets.push(deps.random.id()) - 1] as string;
  const changeAcl = (value: ChangeAcl) => write({ $case: "ChangeAcl", value });
  const Node = { ID: "stays", SecretID: secret() };
  const writeSecrets = async (ID: string) => {
    const OneTimeTokens = [secret(), secret()].map((it) => ({ OneTimeSecretID: it, ExpiresAt: 4e18 }));
    await changeAcl(ChangeAcl.create({ Put: { Tokens: [{ AccessorID: ID, SecretID: secret() }], OneTimeTokens } }));
    await changeAcl(ChangeAcl.create({ Remove: { OneTimeTokens: [OneTimeTokens[0]?.OneTimeSecretID ?? ""] } }));
    await write({ $case: "RegisterNode", value: RegisterNode.create({ Node }) });
    await write({ $case: "RegisterNode", value: RegisterNode.create({ Node: { ID, SecretID: secret() } }) });
    return await write({ $case: "DeregisterNodes", value: { NodeIDs: [ID] } });
  };
  const secretsIn = (...parts: Uint8Array[]) => secrets.filter((it) => Buffer.concat(parts).includes(it));
  const held = () => secretsIn(...encodeSnapshot(replicated() as State));

  await follows(await writeSecrets("before"));
  await snapshots.take();
  expect(held()).toEqual(secrets.slice(0, 4));
  await follows(await write({ $case: "RaiseLogVersion", value: { Version: LOG_VERSION } }));
  const index = await writeSecrets("after");
  await follows(index);
  expect(held()).toEqual([]);
  expect(replicated()?.digest.value).toBe(digests.get(index));
  expect(tableDigests(replicated() as State)).toEqual(tableDigests(replica.state));

  const { snapshot, records } = await recordingOf(record().recorder);
  expect(secretsIn(snapshot?.data ?? Buffer.from(secrets.join()), records)).toEqual([]);
});

const recordingOf = (recorder: Recorder) => until("a recording", () => recorder.recording);
const FILLING = { filling: "x".repeat(800_000) };

test("a replica is built from a recording while the link is cut, keeps its age, and resumes later", async () => {
  const { register, snapshots, link, digests, record, restore } = await openWorld();
  await register("in-snapshot");
  await snapshots.take();
  const index = await register("in-log");
  const recording = await recordingOf(record().recorder);
  link.isCut = true;
  const later = await register("later");
  const restored = await restore({ ...recording, ageMs: 60_000 });
  const state = restored.serving?.replica.state;
  expect([state?.index, state?.digest.value]).toEqual([index, digests.get(index)]);
  expect(restored.ageMs).toBeGreaterThanOrEqual(60_000);
  link.isCut = false;
  await eventually(() => expect(state?.index).toBe(later));
});

test("a replica serves nothing until its region has reached log version 18", async () => {
  const { write, record, restore, link } = await openWorld(17);
  const recording = await recordingOf(record().recorder);
  link.isCut = true;
  const restored = await restore(recording);
  expect(restored.serving).toBeUndefined();
  await write({ $case: "RaiseLogVersion", value: { Version: 18 } });
  link.isCut = false;
  await eventually(() => expect(restored.serving?.replica.view.logVersion).toBe(18));
});

test("the replica is built from the region if its recording cannot be applied", async () => {
  const { register, record, restore } = await openWorld();
  const index = await register("web");
  const recording = await recordingOf(record().recorder);
  const restored = await restore({ ...recording, snapshot: { index: 1, data: Uint8Array.of(1, 2, 3) } });
  await eventually(() => expect(restored.serving?.replica.state.index).toBe(index));
});

test("a recorder gives up on a snapshot that is too large", async () => {
  const { register, snapshots, record } = await openWorld();
  for (const id of ["a", "b", "c"]) await register(id, { filling: id + FILLING.filling });
  await snapshots.take();
  const { recorder, gaveUp } = record();
  await gaveUp;
  expect(recorder.recording).toBeUndefined();
});

test("a recording that fills up after an hour restarts from the newest snapshot", async () => {
  const { register, snapshots, link, record } = await openWorld();
  let aheadMs = 0;
  const { recorder } = record({ ...deps.clock, monotonicMs: () => deps.clock.monotonicMs() + aheadMs });
  await recordingOf(recorder);
  aheadMs = 3_600_000;
  link.isCut = true;
  // The same job each time, so the log grows and the state does not.
  for (let n = 0; n < 3; n++) await register("web", FILLING);
  const index = await snapshots.take();
  link.isCut = false;
  await eventually(() => expect(recorder.recording?.snapshot?.index).toBe(index));
});

test("a long poll waits through a renewal of the lease, and ends with the next write", async () => {
  const { replica, local, write, register } = await openWorld();
  const parts = { replica, local, createdMs: () => 1, takeSnapshot: async () => 0 };
  const feed = createFeed({ ...parts, clock: createStepClock() });
  const { value: head } = await feed.snapshot(CopyRequest.create(), call)[Symbol.asyncIterator]().next();
  const poll = feed.entries(CopyRequest.create({ ...head, After: replica.applier.durableIndex, WaitMs: 5000 }), call);
  await write({ $case: "ClaimLease", value: ClaimLease.create({ Holder: "a", TTL: 3e9 }) });
  const index = await register("web");
  expect((await poll).Last).toBe(index);
});

test("a replica is dropped when the heap is full, is not built from a snapshot meanwhile, and then returns", async () => {
  const { register, snapshots, record, restore } = await openWorld();
  await register("first");
  const { recorder } = record();
  const recording = await until("a recording", () => recorder.recording);
  const heap = { limitBytes: 100, bytes: 0, usedBytes: () => heap.bytes, collect: () => undefined };
  const logger = recordingLogger();
  // The pauses between attempts are cut short.
  const clock = {
    ...deps.clock,
    after: (ms: number, signal?: AbortSignal) => deps.clock.after(Math.min(ms, 20), signal),
  };
  const guarded = await restore(recording, { heap: new HeapGuard(heap, clock, silentLogger), clock, logger });
  expect(guarded.serving).toBeDefined();

  heap.bytes = 95;
  const index = await register("too much");
  await snapshots.take();
  await until("three drops", () => logger.lines.filter(({ level }) => level === "warn").length >= 3);
  expect(await guarded.serve(call.signal, async () => "served")).toBeUndefined();
  heap.bytes = 50;
  await eventually(() => expect(guarded.serving?.replica.state.index).toBeGreaterThanOrEqual(index));
});
