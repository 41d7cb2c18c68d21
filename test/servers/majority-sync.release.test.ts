import { closeSync, fsyncSync, openSync } from "node:fs";
import { join } from "node:path";
import { SEED } from "@steppe/runtime/internal";
import { expect, test } from "vitest";
import type { Machine } from "../support/machines.ts";
import { runSteppe } from "../support/steppe.ts";
import { filesOf } from "./disk-faults.ts";
import { LossyRegion } from "./lossy-region.ts";
import { playImpairment, playPowerLosses } from "./majority-sync.ts";
import { expectVariables, logged, put, putMany, startAll, untilHealthy } from "./replicated.ts";

function syncFiles(machine: Machine, pattern: string): void {
  for (const path of filesOf(machine, pattern)) {
    const file = openSync(path, "r");
    fsyncSync(file);
    closeSync(file);
  }
}

/** Without syncs, a power loss can make a node miss the creation of a stream, and only a repair gets it that replica. */
function needlessRepairs(servers: readonly Machine[], durability: string) {
  return servers
    .flatMap(({ process }) => process.lines)
    .filter(({ msg }) => /^resetting|^restarting nats-server$/.test(msg))
    .filter(({ why }) => durability !== "journal" || !/the replica of \S+ is missing$/.test(String(why)));
}

test("a majority serves every acknowledged write after each of twelve power losses", () =>
  playPowerLosses(Array.from({ length: 12 }, (_, n) => 1000 * SEED + n)));

test.for([
  ["slow", { calls: ["sync"], latencyMs: 200 }],
  ["full", { calls: ["allocate"] }],
  ["failing", { calls: ["sync"] }],
] as const)("three servers keep every acknowledged write on %s disks", ([, impairment]) => playImpairment(impairment));

test.each(["majority", "journal"])(
  "with durability %s, a power loss just after the log was replaced does not leave NATS stuck",
  async (durability) => {
    await using region = await LossyRegion.start(`server { durability = "${durability}" }`);
    const { servers } = region;
    await region.sync();
    const snapshot = join(servers[0].dataDir, "../region.snapshot");
    for (const verb of ["save", "restore"]) {
      const { code, output } = await runSteppe(["operator", "snapshot", verb, `-address=${servers[0].http}`, snapshot]);
      expect(code, output).toBe(0);
    }
    for (const it of servers) await put(it, `restored/${it.name}`);
    // ext4 writes a file that replaces another early. That is how a stream's seal outlives the metadata that ordered it.
    for (const it of servers) syncFiles(it, "nats/jetstream/*/streams/STEPPE_global/meta.*");
    await region.cutPower(servers);
    await startAll(servers);
    await untilHealthy(servers);
    await expectVariables(servers[0], ["before", ...servers.map(({ name }) => `restored/${name}`)]);
    const lines = servers.flatMap(({ process }) => process.lines);
    expect(lines.filter(({ msg }) => /can not unseal/.test(msg))).toEqual([]);
    expect(needlessRepairs(servers, durability)).toEqual([]);
  },
);

test("unequal replicas of a log that was rebuilt cause no repair of NATS", async () => {
  await using region = await LossyRegion.start('server { durability = "journal" }');
  const { servers } = region;
  const [first, second, longest] = servers;
  await region.sync();
  const written = await putMany(longest, 20);
  syncFiles(longest, "nats/jetstream/*/streams/STEPPE_global/**");
  await region.cutPower(servers);
  // The two short replicas elect the log's leader, so the log lacks the writes.
  await Promise.all([first.launch(), second.launch()]);
  await logged(first, "2 of 3 servers have reported their journals");
  await longest.start();
  await untilHealthy(servers);
  await expectVariables(first, written);
  expect(needlessRepairs(servers, "journal")).toEqual([]);
});
