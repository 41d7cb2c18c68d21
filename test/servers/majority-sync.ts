// Seeded power losses of one, two and all three servers under writes. After each, some majority must serve every
// acknowledged write before the third server returns, without any repair.
import { setTimeout as sleep } from "node:timers/promises";
import { eventually, seededRandom, until } from "@steppe/runtime/internal";
import { expect } from "vitest";
import type { Impairment } from "../../packages/cluster/src/disks/disks.ts";
import { call, type Json } from "../support/api.ts";
import type { Machine } from "../support/machines.ts";
import { LossyRegion } from "./lossy-region.ts";
import { put, recentWarnings, untilHealthy } from "./replicated.ts";

/** Snapshots, and the truncation of the log behind them, are then under way at some of the power losses. */
const CONFIG = "server { snapshot_entries = 1500 }";
const WRITE_TIMEOUT_MS = 3000;
const PAUSE_MS = 20;
const REPAIR = /^(rebuil|resetting|restarting nats-server$)/;

export interface PowerLoss {
  readonly seed: number;
  /** How many servers lost power. */
  readonly servers: number;
  /** From the start of the majority's missing servers until both of its servers have served a write and a read. */
  readonly outageMs: number;
  /** The same for the third server, afterwards. */
  readonly rejoinMs: number;
  /** Writes that were acknowledged so far. */
  readonly acknowledged: number;
}

interface Play {
  readonly onLoss?: (loss: PowerLoss) => void;
  /** The pause between a client's writes while servers start. Each power loss still meets the full load. */
  readonly returnPauseMs?: number;
}

/** Plays the seeds in turn on one region. Rejects at the first lost write. */
export async function playPowerLosses(
  seeds: readonly number[],
  { onLoss, returnPauseMs = PAUSE_MS }: Play = {},
): Promise<void> {
  await using region = await LossyRegion.start(CONFIG);
  await using writers = new Writers(region.servers);
  for (const seed of seeds) {
    const loss = await play(region, writers, seed, returnPauseMs).catch((cause: Error) => {
      throw new Error(`seed ${seed}: ${cause.message}\n${recentWarnings(region.servers)}`, { cause });
    });
    onLoss?.(loss);
  }
  await untilHealthy(region.servers);
}

/** Impairs the disk of one server, and then those of all. A power loss of all follows, to show what the disks really have. */
export async function playImpairment(impairment: Impairment): Promise<void> {
  await using region = await LossyRegion.start(CONFIG);
  const { servers } = region;
  await using writers = new Writers(servers);
  for (const victims of [servers.slice(0, 1), servers]) {
    await region.impair(victims, impairment);
    await Promise.all(servers.map((it) => returnAndServe(it, writers)));
    await writers.untilAcknowledged(30);
  }
  await region.cutPower(servers);
  await Promise.all(servers.map((it) => returnAndServe(it, writers)));
}

async function play(region: LossyRegion, writers: Writers, seed: number, returnPauseMs: number): Promise<PowerLoss> {
  const random = seededRandom(seed);
  const below = (limit: number) => Math.floor(random.fraction() * limit);
  const shuffled = () => {
    const left = [...region.servers];
    return region.servers.flatMap(() => left.splice(below(left.length), 1));
  };
  const victims = shuffled().slice(0, 1 + (seed % 3));
  const survivors = region.servers.filter((it) => !victims.includes(it));
  const paused = shuffled().slice(0, below(3));
  // Any majority may return first, but a server that keeps its power is part of it.
  const [first, second, last] = [...survivors, ...victims] as [Machine, Machine, Machine];

  writers.pauseMs = PAUSE_MS;
  await writers.untilAcknowledged(below(60));
  for (const { process } of paused) process.signal("SIGSTOP");
  await writers.untilAcknowledged(1 + below(30));
  await region.cutPower(victims, below(2) === 0 ? undefined : seed);
  for (const { process } of survivors) process.signal("SIGCONT");
  writers.pauseMs = returnPauseMs;

  const sinceMs = performance.now();
  await Promise.all([first, second].map((it) => returnAndServe(it, writers)));
  const outageMs = performance.now() - sinceMs;
  await returnAndServe(last, writers);
  const rejoinMs = performance.now() - sinceMs - outageMs;
  const lines = region.servers.flatMap(({ process }) => process.lines);
  expect(lines.filter(({ msg }) => REPAIR.test(msg))).toEqual([]);
  return { seed, servers: victims.length, outageMs, rejoinMs, acknowledged: writers.acknowledged.length };
}

async function returnAndServe(server: Machine, writers: Writers): Promise<void> {
  const expected = [...writers.acknowledged];
  if (!server.isRunning) await server.launch();
  await put(server, `returned/${server.name}`, String(expected.length));
  const found = await eventually(`${server.name} lists the variables`, async () => {
    const { status, text, body } = await call<Json[]>("GET", `${server.http}/v1/vars?consistent`);
    expect(status, text).toBe(200);
    return new Set(body.map(({ Path }) => Path));
  });
  expect(
    expected.filter((path) => !found.has(path)),
    `acknowledged writes that ${server.name} lacks`,
  ).toEqual([]);
}

/** A client for each server, which writes new variables without retries. */
class Writers implements AsyncDisposable {
  readonly acknowledged: string[] = [];
  pauseMs: number = PAUSE_MS;
  readonly #loops: Promise<void>[];
  #isStopped = false;

  constructor(servers: readonly Machine[]) {
    this.#loops = servers.map((it) => this.#write(it));
  }

  async untilAcknowledged(more: number): Promise<void> {
    const wanted = this.acknowledged.length + more;
    await until(`${more} more writes are acknowledged`, () => this.acknowledged.length >= wanted);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#isStopped = true;
    await Promise.all(this.#loops);
  }

  async #write({ name, http }: Machine): Promise<void> {
    for (let n = 0; !this.#isStopped; n++) {
      const path = `${name}/${n}`;
      const sent = call("PUT", `${http}/v1/var/${path}`, { Items: { n: String(n) } }, { timeoutMs: WRITE_TIMEOUT_MS });
      if ((await sent.catch(() => undefined))?.status === 200) this.acknowledged.push(path);
      await sleep(this.pauseMs);
    }
  }
}
