// What the tests of early elections do to a region of three servers that run their own NATS.
import { readFileSync, readlinkSync, realpathSync, renameSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { eventually, until } from "@steppe/runtime/internal";
import { findNatsServer } from "@steppe/runtime/nats-binary";
import { afterAll, beforeAll, beforeEach, expect } from "vitest";
import { call, type Json } from "../support/api.ts";
import { FreshReads } from "../support/fresh-reads.ts";
import { type Machine, Machines } from "../support/machines.ts";
import { HUNG, type Loss, type Registration, SteadyWrites } from "../support/steady-writes.ts";
import { entriesPerRead, loggedNext, startAll, untilHealthy, untilReplicas } from "./replicated.ts";

/** From now on, the machines start a copy of the installed nats-server, in which `from` is replaced by `to`. */
export function patchNatsServer({ folder, env }: Machines, from: string, to: string): void {
  const [path, program] = [join(folder, "nats-server"), readFileSync(findNatsServer() ?? "", "latin1")];
  if (!program.includes(from)) throw new Error(`nats-server does not contain ${JSON.stringify(from)}`);
  writeFileSync(`${path}.new`, program.replaceAll(from, to), { encoding: "latin1", mode: 0o755 });
  renameSync(`${path}.new`, path);
  env.NATS_SERVER = path;
}

/**
 * Three servers whose NATS has an election timeout that outlasts the test, so that only the servers can bring about a new
 * leader. NATS has no option for that. A new group may need the timeout, so the nodes are patched once the region has formed.
 */
export async function startWithoutElectionTimeout(machines: Machines): Promise<readonly Machine[]> {
  const three = await machines.three();
  // Agents look for nats-server once, so the link stands where the patched copy will.
  machines.env.NATS_SERVER = join(machines.folder, "nats-server");
  symlinkSync(findNatsServer() ?? "", machines.env.NATS_SERVER);
  await startAll(three);
  // `minElectionTimeout` and `maxElectionTimeout` of `raft.go` are adjacent, in nanoseconds.
  const seconds = (...all: bigint[]) =>
    Buffer.from(BigInt64Array.from(all, (it) => it * 10n ** 9n).buffer).toString("latin1");
  await untilHealthy(three);
  patchNatsServer(machines, seconds(4n, 9n), seconds(40_000n, 90_000n));
  for (const machine of three) {
    const restarted = loggedNext(machine, "nats-server started");
    process.kill(machine.natsPid as number, "SIGTERM");
    await restarted;
    expect(readlinkSync(`/proc/${machine.natsPid}/exe`)).toBe(realpathSync(machines.env.NATS_SERVER));
    await untilHealthy(three);
  }
  await untilLeases(three);
  return three;
}

/** Shares such servers among the tests of a suite. The list is filled before the first, and each finds them healthy. */
export function useServersWithoutElectionTimeout(): readonly Machine[] {
  const three: Machine[] = [];
  let machines: Machines;
  beforeAll(async () => {
    machines = new Machines();
    three.push(...(await startWithoutElectionTimeout(machines)));
  });
  beforeEach(() => untilLeases(three));
  afterAll(() => machines[Symbol.asyncDispose]());
  return three;
}

/** Waits until the region is healthy, and the log's leader holds all read leases: the worst case for reads. */
async function untilLeases(three: readonly Machine[]): Promise<void> {
  await untilHealthy(three);
  // Without them, each default read costs a log entry.
  await eventually(async () => expect(await entriesPerRead(await untilReplicas(three))).toBeLessThan(0.5));
}

/**
 * Writes to `writers` and reads from all three, before and during `fault`. Expects that each of the three answers default reads
 * before and afterwards, none of them stale, and then has every acknowledged write.
 */
export async function underLoad(
  three: readonly Machine[],
  writers: readonly Machine[],
  fault: (writes: SteadyWrites, acknowledged: Registration[]) => Promise<void>,
): Promise<void> {
  const acknowledged: Registration[] = [];
  await using readers = new AsyncDisposableStack();
  const reads = three.map((it) => readers.use(new FreshReads([it], () => acknowledged.at(-1)?.jobId)));
  const untilEachAnswers = async () => {
    const before = reads.map(({ answered }) => answered);
    for (const [n, { name }] of three.entries())
      await until(`${name} answers a default read`, () => reads[n]?.answered !== before[n]);
  };
  {
    await using writes = new SteadyWrites(writers, acknowledged);
    await untilEachAnswers();
    await fault(writes, acknowledged);
  }
  await untilEachAnswers();
  expect(reads.flatMap(({ stale }) => stale)).toEqual([]);
  for (const { name, http } of three) {
    const ids = await eventually(`${name} lists its jobs`, async () =>
      (await call<Json[]>("GET", `${http}/v1/jobs?consistent`)).body.map(({ ID }) => ID),
    );
    expect(acknowledged.filter(({ jobId }) => !ids.includes(jobId))).toEqual([]);
  }
}

/**
 * Loses the machine that leads the log under load, until the others schedule again. `isEarly`: whether a server asked for the
 * election, which is certain only after `startWithoutElectionTimeout`.
 */
export async function loseLeader(three: readonly Machine[], loss: Loss): Promise<{ lost: Machine; isEarly: boolean }> {
  const lost = await untilReplicas(three);
  const survivors = three.filter((it) => it !== lost);
  let isEarly = false;
  await underLoad(three, survivors, async (writes, acknowledged) => {
    const before = new Set(survivors.flatMap(({ process }) => process.lines));
    // The first write under the new leader should come while the old one could still be trusted. These clients give up sooner.
    await using _impatient = new SteadyWrites(survivors, acknowledged, { timeoutMs: loss.clientTimeoutMs });
    let lostRead: Promise<number | undefined>;
    {
      using _ = await loss.inject(lost, three);
      const lostAt = performance.now();
      const { jobId } = await until("a survivor acknowledges a write", () =>
        acknowledged.find(({ start }) => start > lostAt),
      );
      const job = `${lost.http}/v1/job/${jobId}`;
      lostRead = call("GET", job).then(
        ({ status }) => status,
        () => undefined,
      );
      // The control: a machine that is only cut off does serve, and lacks the job.
      if (loss !== HUNG && !lost.process.isOver) expect((await call("GET", `${job}?stale`)).status).toBe(404);
      await writes.resumed();
      const said = survivors.flatMap(({ process }) => process.lines).filter((line) => !before.has(line));
      // In the end, a repair would bring a leader too.
      expect(said.map(({ msg }) => msg)).not.toContain("nats-server started");
      isEarly = said.some(({ msg }) => msg.includes("starting an election"));
    }
    expect(await lostRead, "the old leader's answer to a default read").not.toBe(404);
    if (lost.process.isOver) await lost.start();
  });
  return { lost, isEarly };
}
