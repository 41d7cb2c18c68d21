import { closeSync, fsyncSync, openSync } from "node:fs";
import { join } from "node:path";
import { SEED } from "@steppe/runtime/internal";
import { expect, test } from "vitest";
import { runSteppe } from "../support/steppe.ts";
import { filesOf } from "./disk-faults.ts";
import { LossyRegion } from "./lossy-region.ts";
import { playImpairment, playPowerLosses } from "./majority-sync.ts";
import { expectVariables, put, startAll, untilHealthy } from "./replicated.ts";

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
    for (const path of servers.flatMap((it) => filesOf(it, "nats/jetstream/*/streams/STEPPE_global/meta.*"))) {
      const file = openSync(path, "r");
      fsyncSync(file);
      closeSync(file);
    }
    await region.cutPower(servers);
    await startAll(servers);
    await untilHealthy(servers);
    await expectVariables(servers[0], ["before", ...servers.map(({ name }) => `restored/${name}`)]);
    const lines = servers.flatMap(({ process }) => process.lines);
    expect(lines.filter(({ msg }) => /can not unseal|^resetting|^restarting nats-server$/.test(msg))).toEqual([]);
  },
);
