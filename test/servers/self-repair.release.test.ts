// The faults of a replicated region that `self-repair.gate.test.ts` leaves out.
import { cpSync, readFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import { eventually } from "@steppe/runtime/internal";
import { expect, test } from "vitest";
import { call, type Json } from "../support/api.ts";
import { dropPackets, type Machine, Machines } from "../support/machines.ts";
import { runSteppe } from "../support/steppe.ts";
import { filesOf, fillDisk, flipBit, freeDisk, LOG_BLOCKS, mountDisk } from "./disk-faults.ts";
import { expectVariables, health, logged, put, putMany, startAll, untilHealthy, untilReplicas } from "./replicated.ts";

const LARGE = "x".repeat(60_000);

const untilUnhealthy = ({ name, http }: Machine, why: string) =>
  eventually(`${name} is unhealthy`, async () => {
    expect(await call("GET", `${http}/v1/agent/health`)).toMatchObject({
      status: 500,
      text: expect.stringContaining(why),
    });
  });
const rebuild = ({ dataDir }: Machine) => runSteppe(["operator", "log", "rebuild", "-data-dir", dataDir]);
const crashAll = (machines: readonly Machine[]) => Promise.all(machines.map((it) => it.crash()));

/** As after a power cut: the old stream is sealed on disk, while NATS's metadata, which it does not sync, is older. */
async function loseTheSeal(three: readonly [Machine, Machine, Machine], folder: string): Promise<void> {
  const metadata = ({ dataDir }: Machine) => join(dataDir, "server/nats/jetstream/SYSTEM/_js_/_meta_");
  const snapshot = join(folder, "region.snapshot");
  await crashAll(three);
  for (const it of three) cpSync(metadata(it), join(folder, `${it.name}.metadata`), { recursive: true });
  await startAll(three);
  await untilHealthy(three);
  for (const verb of ["save", "restore"]) {
    expect(await runSteppe(["operator", "snapshot", verb, `-address=${three[0].http}`, snapshot])).toMatchObject({
      code: 0,
    });
  }
  for (const it of three) await put(it, `restored/${it.name}`);
  await crashAll(three);
  for (const it of three) {
    rmSync(metadata(it), { recursive: true });
    cpSync(join(folder, `${it.name}.metadata`), metadata(it), { recursive: true });
  }
  await Promise.all(three.map((it) => it.launch()));
}

test("the log is rebuilt when NATS's metadata has lost the seal of the old log", async () => {
  await using machines = new Machines();
  const three = await machines.three();
  await startAll(three);
  await put(three[0], "before");
  await loseTheSeal(three, machines.folder);
  // Whether a restart of nats-server is enough, or it takes a reset of the cluster, is up to NATS.
  await untilHealthy(three);
  for (const it of three) await expectVariables(it, ["before", ...three.map(({ name }) => `restored/${name}`)]);

  // The repaired cluster is as good as the first.
  await crashAll(three);
  await startAll([three[0], three[1]]);
  await put(three[0], "after");
});

test("a region starts on nearly full disks, and recovers from two disks that fill up in turn", async () => {
  await using machines = new Machines();
  await using disks = new AsyncDisposableStack();
  const three = await machines.three();
  const [first, second, third] = three;
  for (const it of three) mountDisk(it, disks);
  for (const it of three) fillDisk(it, 3_000_000);
  await startAll(three);
  for (const it of three) freeDisk(it);
  const written = await putMany(first, 60, LARGE);

  for (const full of [second, third]) {
    fillDisk(full);
    await put(first, `full/${full.name}`, LARGE);
    await untilUnhealthy(full, "the disk is full");
    await eventually("health names the server", async () => {
      const { FailureTolerance, Servers } = await health(first);
      const problems = Servers.flatMap(({ Name, Problem }: Json) => (Problem ? `${Name}: ${Problem}` : []));
      expect([FailureTolerance, problems]).toEqual([0, [`${full.name}.global: the disk is full`]]);
    });
    freeDisk(full);
    await untilHealthy(three);
  }
  await first.crash();
  await put(second, "after");
  await expectVariables(third, [...written, "after"]);
});

test("a server with a flipped bit in its log waits for a lost server's replacement, then repairs itself", async () => {
  await using machines = new Machines();
  const three = await machines.three();
  await startAll(three);
  const written = await putMany(three[0], 20);
  const damaged = await untilReplicas(three);
  const [whole, replaced] = three.filter((it) => it !== damaged) as [Machine, Machine];
  await replaced.crash();
  flipBit(filesOf(damaged, LOG_BLOCKS)[0]);
  await untilUnhealthy(damaged, "is damaged at byte");
  // The damaged server must keep its log replica for now, because there would be no majority without it.
  await put(whole, "meanwhile");
  expect(filesOf(damaged, "nats/node.json")).toEqual([]);

  rmSync(replaced.dataDir, { recursive: true });
  await replaced.start();
  await expectVariables(replaced, [...written, "meanwhile"]);
  await logged(damaged, "resetting this server's NATS node");
  await untilHealthy(three);
});

test.each([
  ["NATS's snapshot of its metadata", "nats/jetstream/SYSTEM/_js_/_meta_/snapshots/*", 0.5],
  ["NATS's snapshot of the log's group", "nats/jetstream/SYSTEM/_js_/S-*/snapshots/*", 0.5],
  ["the region's snapshot in NATS", "nats/jetstream/STEPPE/streams/OBJ_*/msgs/*.blk", 0.5],
  ["the stream's configuration", "nats/jetstream/STEPPE/streams/STEPPE_global/meta.inf", 0.5],
  ["the header of the server's snapshots", "snapshots/*.snapshot", { byte: 20 }],
  ["the format number of the server's snapshots and journal", "{snapshots/*.snapshot,journal/*}", { byte: 5 }],
  ["the journal", "journal/*", 0.5],
])("a server starts with a flipped bit in %s", async (_, pattern, where) => {
  await using machines = new Machines();
  const three = await machines.three("global", "server { snapshot_entries = 20 }");
  const [damaged, ...others] = three;
  await startAll(three);
  const written = await putMany(damaged, 30);
  await Promise.all(three.map((it) => logged(it, "saved snapshot")));
  await untilHealthy(three);
  await damaged.stop();
  expect(filesOf(damaged, pattern)).not.toEqual([]);
  for (const file of filesOf(damaged, pattern)) flipBit(file, where);
  await damaged.launch();
  await untilHealthy(three);
  await others[0].crash();
  await put(damaged, "after");
  await expectVariables(damaged, written);
});

test("a nats-server that cannot start because of a damaged sequence number gets an empty store", async () => {
  await using machines = new Machines();
  const three = await machines.three();
  const [damaged] = three;
  await startAll(three);
  const written = await putMany(damaged, 5);
  await untilHealthy(three);
  await damaged.stop();
  const [block = ""] = filesOf(damaged, LOG_BLOCKS);
  // The highest byte of the second record's sequence number.
  flipBit(block, { byte: readFileSync(block).readUInt16LE(0) + 11 });
  await damaged.launch();
  await logged(damaged, "nats-server cannot use its store");
  await untilHealthy(three);
  await expectVariables(damaged, written);
});

test("a running server whose own snapshot is damaged saves the next from memory", async () => {
  await using machines = new Machines();
  const three = await machines.three("global", "server { snapshot_entries = 20 }");
  await startAll(three);
  await putMany(three[0], 30);
  await logged(three[0], "saved snapshot");
  for (const file of filesOf(three[0], "snapshots/*.snapshot")) flipBit(file);
  const written = await putMany(three[0], 60);
  await logged(three[0], "saving a snapshot from memory");
  await three[0].stop();
  await three[0].start();
  await expectVariables(three[0], written);
});

test("two damaged logs cause a reset of the NATS cluster, and a spare that was down rejoins", async () => {
  await using machines = new Machines();
  const three = await machines.three();
  await startAll(three);
  const written = await putMany(three[0], 20);
  const spare = await machines.add("spare");
  spare.configure("global", 3, three);
  await spare.start();
  await untilHealthy([...three, spare]);
  await spare.crash();
  await untilHealthy(three);

  await Promise.all(three.map((it) => it.stop()));
  for (const it of three.slice(1)) flipBit(filesOf(it, LOG_BLOCKS)[0]);
  await Promise.all(three.map((it) => it.launch()));
  await logged(three[0], "NATS cluster was reset");
  await untilHealthy(three);
  await spare.launch();
  await untilHealthy([...three, spare]);
  await expectVariables(spare, written);
});

test("an operator's rebuild works on a log that elects no leader", async () => {
  await using machines = new Machines();
  const three = await machines.three();
  await startAll(three);
  await loseTheSeal(three, machines.folder);
  await logged(three[0], "has no leader");
  expect(await rebuild(three[0])).toEqual({ code: 0, output: expect.stringContaining("rebuilt the region's log") });
  await untilHealthy(three);
  await expectVariables(three[1], [`restored/${three[0].name}`]);
});

test("a server that starts on a full disk waits for free space", async () => {
  await using machines = new Machines();
  await using disks = new AsyncDisposableStack();
  const three = await machines.three();
  mountDisk(three[0], disks);
  await startAll(three);
  await three[0].stop();
  fillDisk(three[0]);
  await three[0].launch();
  await logged(three[0], "the disk is full");
  freeDisk(three[0]);
  await untilHealthy(three);
});

test("log rebuild explains each refusal, and works after two machines were replaced under other names", async () => {
  await using machines = new Machines();
  const three = await machines.three();
  const [survivor, ...lost] = three;
  await startAll(three);
  await put(survivor, "before");
  const refusal = (why: string) => ({ code: 1, output: expect.stringContaining(why) });
  expect(await rebuild(survivor)).toEqual(refusal("has not found its log lost"));
  await crashAll(three);
  expect(await rebuild(survivor)).toEqual(refusal("not running"));
  await survivor.launch();
  await logged(survivor, "NATS cluster does not answer");
  expect(await rebuild(survivor)).toEqual(refusal("nothing was deleted: a new log needs 3 running servers"));

  const fresh = await Promise.all(lost.map(({ name }) => machines.add(`new-${name}`)));
  for (const it of fresh) it.configure("global", 3, [survivor]);
  await Promise.all(fresh.map((it) => it.launch()));
  expect(await rebuild(survivor)).toEqual({ code: 0, output: expect.stringContaining("its epoch is 1") });
  await untilHealthy([survivor, ...fresh]);
  for (const it of fresh) await expectVariables(it, ["before"]);
});

test("routes that drop packets are closed, instead of waiting for TCP's backoff", async () => {
  await using machines = new Machines();
  const three = await machines.three("global", 'log_level = "debug"');
  await startAll(three);
  {
    using _ = dropPackets(three);
    // NATS's own default takes a minute or more.
    await logged(three[0], "Stale Connection");
  }
  await put(three[0], "after");
});

test("the log is rebuilt from the remaining journals when a machine is lost and a second replica is damaged", async () => {
  await using machines = new Machines();
  const three = await machines.three();
  const [whole, damaged, lost] = three;
  await startAll(three);
  await untilHealthy(three);
  // Only the journal of the server that acknowledges a write is sure to have it.
  const written = await putMany(lost, 20);
  await lost.crash();
  // The machine may have died with a write on its way to the journals, and may or may not have acknowledged it.
  await put(damaged, "last");
  await damaged.stop();
  flipBit(filesOf(damaged, "nats/jetstream/SYSTEM/_js_/S-*/snapshots/*")[0]);

  const fresh = await machines.add("fresh");
  fresh.configure("global", 3, [whole, damaged]);
  const region = [whole, damaged, fresh];
  await Promise.all([damaged.launch(), fresh.launch()]);
  await Promise.any(region.map((it) => logged(it, "rebuilt the region's log")));
  await untilHealthy(region);
  for (const it of region) await expectVariables(it, [...written, "last"]);
  await put(fresh, "after");
});
