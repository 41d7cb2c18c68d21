// What a replicated region costs with so many jobs.
import { dirname } from "node:path";
import { eventually } from "@steppe/runtime/internal";
import { mockTaskJob } from "../../test/support/jobs.ts";
import { type Machine, Machines } from "../../test/support/machines.ts";
import { startSteppe } from "../../test/support/steppe.ts";
import { cpuMsOf, idlePercent, mean, ownResidentMb, processesOf, untilQuiet } from "./live/footprint.ts";
import { INSPECTED, Inspected } from "./live/inspected.ts";
import { cpuMs } from "./live/processes.ts";
import { apiAt, inParallel, registerJob } from "./live/requests.ts";

const AT_ONCE = 64;
const READS = 3_000;
const PAGES = 200;

/** Spread over the list's order, so that new jobs do not all come at its end. */
const idOf = (n: number) => `job-${[...String(n)].reverse().join("")}`;

export async function measureJobs(jobs: number): Promise<Record<string, number>> {
  await using machines = new Machines((file) =>
    startSteppe(["agent", "-log-json", "-config", file], { ...INSPECTED, XDG_STATE_HOME: dirname(file) }),
  );
  const servers = await machines.three();
  await Promise.all(servers.map((it) => it.start()));
  const [{ http }, , last] = servers;
  const pids = servers.map((it) => it.process.pid);
  const api = apiAt(http);
  await eventually("a leader", () => api.call("GET /v1/status/leader"));

  const register = (n: number) => registerJob(http, mockTaskJob(idOf(n), { count: 0 }));
  const fillMs = await cpuMsOf(pids, async () => {
    await inParallel(jobs, AT_ONCE, register);
    await untilQuiet(pids);
  });
  const idle = await idlePercent(pids);
  const resident = processesOf(servers);
  const [serverMb, natsMb] = [mean(resident.server.map(ownResidentMb)), mean(resident.NATS.map(ownResidentMb))];

  // The first pass is for V8's compiler.
  const eachMs = async (count: number, atOnce: number, work: (n: number) => Promise<unknown>) => {
    await inParallel(count, atOnce, work);
    return (await cpuMsOf(pids, () => inParallel(count, atOnce, (n) => work(count + n)))) / count;
  };
  const somewhere = (n: number) => idOf((n * 7919) % jobs);
  const page = (n: number) =>
    api.call("GET /v1/jobs", { query: { per_page: 100, next_token: `default.${somewhere(n)}` } });
  return {
    "CPU ms a registration, with its evaluation and snapshots": fillMs / jobs,
    "idle CPU, % of a core": idle,
    "resident MB of a server": serverMb,
    "resident MB of a nats-server": natsMb,
    "CPU ms a read": await eachMs(READS, 8, (n) => api.call("GET /v1/job/{id}", { id: somewhere(n) })),
    "CPU ms a page of 100": await eachMs(PAGES, 1, page),
    "CPU ms a new job and then a page": await eachMs(PAGES, 1, (n) => register(jobs + n).then(() => page(n))),
    ...(await snapshot(last)),
    ...(await restart(last)),
    "live heap MB": await liveMb(last),
  };
}

async function snapshot({ http, process }: Machine): Promise<Record<string, number>> {
  const fromMs = performance.now();
  let bytes = 0;
  const cpu = await cpuMsOf([process.pid], async () => {
    for await (const piece of await apiAt(http).stream("GET /v1/operator/snapshot")) bytes += piece.length;
  });
  const seconds = (performance.now() - fromMs) / 1000;
  return { "snapshot MB": bytes / 2 ** 20, "snapshot, s": seconds, "snapshot, CPU s of one server": cpu / 1000 };
}

async function restart(server: Machine): Promise<Record<string, number>> {
  await server.stop();
  const fromMs = performance.now();
  await server.start();
  await eventually("it serves", () => apiAt(server.http).call("GET /v1/job/{id}", { id: idOf(0) }));
  const { pid } = server.process;
  return {
    "restart to a read, s": (performance.now() - fromMs) / 1000,
    "restart, CPU s of one server": cpuMs([pid]) / 1000,
    "resident MB after it": ownResidentMb(pid),
  };
}

async function liveMb({ process }: Machine): Promise<number> {
  using inspected = await Inspected.open(process);
  return (await inspected.liveBytes()) / 2 ** 20;
}
