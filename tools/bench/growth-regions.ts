// What so many regions cost each other.
import { setTimeout } from "node:timers/promises";
import { eventually } from "@steppe/runtime/internal";
import { mockTaskJob } from "../../test/support/jobs.ts";
import { type Machine, Machines } from "../../test/support/machines.ts";
import { connections, cpuMsOf, idlePercent, mean, ownResidentMb, processesOf, sentBytes } from "./live/footprint.ts";
import { apiAt, inParallel, registerJob } from "./live/requests.ts";

const JOBS = 10;
const READS = 50;
/** V8 has then compiled what runs at rest. */
const WARM_UP_MS = 30_000;

export async function measureRegions(count: number): Promise<Record<string, number>> {
  await using machines = new Machines();
  const servers: Machine[] = [];
  while (servers.length < count) servers.push(await startRegion(machines, `region-${servers.length}`));
  const [first, ...others] = servers as [Machine, ...Machine[]];
  const api = apiAt(first.http);

  const fromMs = performance.now();
  await api.call("PUT /v1/agent/join", { query: { address: others.map(({ ports }) => `127.0.0.1:${ports.rpc}`) } });
  await untilAll(servers, "all regions are known", async ({ http }) => {
    return (await apiAt(http).call("GET /v1/regions")).length === count;
  });
  const knownMs = performance.now() - fromMs;

  await setTimeout(WARM_UP_MS);
  const { server } = processesOf(servers);
  const [sentBefore, idleFromMs] = [sentBytes(), performance.now()];
  const idle = {
    "idle CPU of a server, % of a core": (await idlePercent(server)) / count,
    "idle kB/s that it sends (all of loopback, so run isolated)":
      (sentBytes() - sentBefore) / (performance.now() - idleFromMs) / count,
    "resident MB of a server": mean(server.map(ownResidentMb)),
    "TCP connections of a server": mean(server.map(connections)),
  };

  const readAll = () =>
    inParallel(READS, 1, async () => {
      const jobs = await api.call("GET /v1/jobs", { region: "*" });
      if (jobs.length !== count * JOBS) throw new Error(`region=* listed ${jobs.length} of ${count * JOBS} jobs`);
    });
  await readAll();
  const readsFromMs = performance.now();
  const readsCpuMs = await cpuMsOf([first.process.pid], readAll);
  const readsMs = performance.now() - readsFromMs;

  // One read-replica process is enough: each is like the others, and all together would only load this machine.
  const copiesFromMs = performance.now();
  await untilAll([first], "all regions are copied", async () => {
    const { copied } = await api.reply("GET /v1/jobs", { region: "*", query: { max_stale: "10s" } });
    return copied.length === count - 1;
  });
  const copiedMs = performance.now() - copiesFromMs;
  const { copies } = processesOf([first]);
  return {
    "s from a join until all know all": knownMs / 1000,
    ...idle,
    [`ms of region=* with ${JOBS} jobs in each`]: readsMs / READS,
    "its CPU ms on the server asked": readsCpuMs / READS,
    "s until that server serves it from read replicas": copiedMs / 1000,
    "idle CPU of its read-replica process, % of a core": await idlePercent(copies),
    "resident MB of its read-replica process": mean(copies.map(ownResidentMb)),
  };
}

async function startRegion(machines: Machines, name: string): Promise<Machine> {
  const machine = await machines.add(name);
  machine.configure(name, 1, []);
  await machine.start();
  await inParallel(JOBS, 1, (n) => registerJob(machine.http, mockTaskJob(`job-${n}`, { count: 0 })));
  return machine;
}

/** One after the other, so that asking takes little from what is waited for. */
async function untilAll(servers: readonly Machine[], what: string, holds: (server: Machine) => Promise<boolean>) {
  for (const server of servers) {
    await eventually(what, async () => {
      if (!(await holds(server))) throw new Error(`not on ${server.name}`);
    });
  }
}
