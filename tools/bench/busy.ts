// Whether machines that are busy, or stall for a moment, are taken for lost.
import { spawn } from "node:child_process";
import { availableParallelism } from "node:os";
import { setTimeout as sleep } from "node:timers/promises";
import { call } from "../../test/support/api.ts";
import { NEW_LOG_LEADER, replicated } from "../../test/support/leader.ts";
import { type Machine, Machines } from "../../test/support/machines.ts";
import { figure, type Scenario } from "./scenario.ts";

const MINUTES = Number(process.env.BENCH_MINUTES ?? 60);
const STALL_MS = 1000;
const PAUSE_MS = 100;
const EARLY_ELECTION = /starting an election/;
const NEW_METADATA_LEADER = /Self is new/;

export const busy: Scenario = {
  name: "busy",
  summary: "three machines with all cores loaded and a stall every minute: elections in BENCH_MINUTES, by default 60",
  async run() {
    await using machines = new Machines();
    const servers = await machines.three();
    await Promise.all(servers.map((it) => it.start()));
    await replicated(servers);
    // Longer than the servers stay alert after their start.
    await sleep(10_000);
    const sinceMs = Date.now();
    const logged = (pattern: RegExp) =>
      servers
        .flatMap(({ process }) => process.lines)
        .filter(({ time, msg }) => pattern.test(msg) && Date.parse(String(time)) >= sinceMs).length;
    using _ = loadAllCores();
    let writes = 0;
    for (let minute = 1; minute <= MINUTES; minute++) {
      writes += await writeFor(servers, 60_000 - STALL_MS);
      using _stalled = servers[minute % servers.length]?.hang();
      await sleep(STALL_MS);
      console.error(`minute ${minute} of ${MINUTES}: ${writes} writes, ${logged(EARLY_ELECTION)} early elections`);
    }
    writes += await writeFor(servers, 5000);
    const counts = [MINUTES, writes, ...[EARLY_ELECTION, NEW_LOG_LEADER, NEW_METADATA_LEADER].map(logged)];
    const columns = ["minutes", "writes", "early elections", "new leaders of the log", "of the metadata group"];
    return [{ title: `Busy machines, of which one stalls for ${STALL_MS} ms`, columns, rows: [counts.map(figure)] }];
  },
};

export function loadAllCores(): Disposable {
  const loops = Array.from({ length: availableParallelism() }, () => spawn(process.execPath, ["-e", "for (;;);"]));
  return {
    [Symbol.dispose]() {
      for (const loop of loops) loop.kill();
    },
  };
}

/** To each server in turn. Resolves with how many were acknowledged. */
async function writeFor(servers: readonly Machine[], ms: number): Promise<number> {
  let acknowledged = 0;
  for (let n = 0, endMs = performance.now() + ms; performance.now() < endMs; n++) {
    const { status } = await call("PUT", `${servers[n % servers.length]?.http}/v1/var/busy`, { Items: { n: `${n}` } });
    if (status === 200) acknowledged++;
    await sleep(PAUSE_MS);
  }
  return acknowledged;
}
