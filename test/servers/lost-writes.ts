// With `durability = "journal"`, a write can be on one disk only. A rebuild that discards it must report the loss.
import { readFileSync } from "node:fs";
import { eventually } from "@steppe/runtime/internal";
import { expect } from "vitest";
import { call, type Json } from "../support/api.ts";
import type { Machine } from "../support/machines.ts";
import { runSteppe } from "../support/steppe.ts";
import { LossyRegion } from "./lossy-region.ts";
import { health, logged, put, startAll, untilHealthy } from "./replicated.ts";

export const UNSYNCED = 'server { durability = "journal" }';

export function operatorLog(verb: string, { dataDir }: Machine) {
  return runSteppe(["operator", "log", verb, "-data-dir", dataDir]);
}

/** Resolves with the index of each path. */
async function write(to: Machine, prefix: string, count: number): Promise<Map<string, number>> {
  const indexes = new Map<string, number>();
  for (let n = 0; n < count; n++) {
    const path = `${prefix}/${n}`;
    await put(to, path);
    indexes.set(path, (await call("GET", `${to.http}/v1/var/${path}?stale`)).body.ModifyIndex);
  }
  return indexes;
}

/**
 * One server acknowledges writes while the other agents are paused, and all lose power. The others return first and
 * acknowledge writes of their own. The longer journal then wins.
 */
export async function divergeJournals(counts: { readonly alone: number; readonly majority: number }): Promise<void> {
  await using region = await LossyRegion.start(UNSYNCED);
  const [alone, ...majority] = region.servers;
  expect(await health(alone)).toMatchObject({ LogSync: "interval" });
  await alone.process.line(({ level, msg }) => level === "warn" && msg.includes("NATS does not sync each entry"));
  // Otherwise NATS would lose entries that the majority has too, and the majority would wait for the third server.
  for (const { process } of majority) process.signal("SIGSTOP");
  await put(alone, "before");
  await region.sync();
  const ofAlone = await write(alone, "alone", counts.alone);
  await region.cutPower(region.servers);
  await startAll(majority);
  const ofMajority = await write(majority[0], "majority", counts.majority);
  await alone.launch();

  const isAloneLonger = counts.alone > counts.majority;
  const [losers, lost, kept] = isAloneLonger ? [majority, ofMajority, ofAlone] : [[alone], ofAlone, ofMajority];
  for (const loser of losers) {
    const error = await loser.process.line(({ level, msg }) => level === "error" && msg.includes(" lost when"));
    const { from, to, path } = error as Json;
    expect(error.msg).toContain(`log entries ${from} to ${to} were lost`);
    expect([...lost.values()].filter((index) => index < from || index > to)).toEqual([]);
    const commands = readFileSync(path, "utf8")
      .trim()
      .split("\n")
      .map((line) => JSON.parse(line));
    const variables = commands.filter(({ Kind }) => Kind === "WriteVariable");
    expect(variables.map(({ Index, Command }) => [Command.Variable.Path, Index])).toEqual([...lost]);

    if (losers.length === 1) {
      await loser.stop();
      await loser.start();
      await logged(loser, "were lost, and no operator has acknowledged that");
    }
    await eventually(`the health of ${alone.name} shows the loss of ${loser.name}`, async () => {
      const { Healthy, FailureTolerance, Servers } = await health(alone);
      const { Problem } = Servers.find(({ Name }: Json) => Name === `${loser.name}.global`);
      expect([Healthy, FailureTolerance, Problem]).toEqual([false, 1, `log entries ${from} to ${to} were lost`]);
    });
    await eventually("the region has a leader again, and the agent's health names the loss", async () => {
      expect((await call("GET", `${loser.http}/v1/agent/health`)).text).toContain(`${from} to ${to} were lost`);
    });
    expect((await operatorLog("status", loser)).output).toContain(`${from} to ${to}, listed in ${path}`);
    expect(await operatorLog("acknowledge", loser)).toMatchObject({ code: 0 });
  }
  await untilHealthy(region.servers);
  const { body } = await call<Json[]>("GET", `${alone.http}/v1/vars?consistent`);
  expect(body.map(({ Path }) => Path).sort()).toEqual(["before", ...kept.keys()].sort());
}
