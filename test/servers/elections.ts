import { setTimeout as sleep } from "node:timers/promises";
import { expect } from "vitest";
import { FreshReads } from "../support/fresh-reads.ts";
import type { Machine } from "../support/machines.ts";
import { LEASES_MS, type Loss, loseUnderLoad, type Registration, SteadyWrites } from "../support/steady-writes.ts";
import { untilReplicas } from "./replicated.ts";

/**
 * Loses the machine that leads the log, until the others schedule again, and expects no stale default read on any of the three.
 * Resolves with whether a server started the election.
 */
export async function loseLeader(three: readonly Machine[], loss: Loss): Promise<{ lost: Machine; isEarly: boolean }> {
  await untilReplicas(three);
  await sleep(LEASES_MS);
  const lost = await untilReplicas(three);
  const acknowledged: Registration[] = [];
  await using reads = new FreshReads(three, () => acknowledged.at(-1)?.jobId);
  // The loss's own clients may give up so soon that a busy machine acknowledges none of their writes. These wait.
  const survivors = three.filter((it) => it !== lost);
  await using _patient = new SteadyWrites(survivors, acknowledged);
  const { lostAt } = await loseUnderLoad(loss, three, lost, acknowledged);
  expect(reads.answered).toBeGreaterThan(0);
  expect(reads.stale).toEqual([]);
  const since = three.flatMap(({ process }) => process.lines).filter(({ time }) => Date.parse(String(time)) >= lostAt);
  return { lost, isEarly: since.some(({ msg }) => msg.includes("starting an election")) };
}
