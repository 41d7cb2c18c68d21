// A test file's cluster, and the job "web", which has failover and whose tasks can be broken in each region.
import { rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { Cluster, type ClusterOptions } from "@steppe/cluster";
import { eventually } from "@steppe/runtime/internal";
import { afterAll, afterEach, beforeAll, expect } from "vitest";
import type { Json } from "../support/api.ts";
import { mockTaskJob } from "../support/jobs.ts";
import { NO_READ_REPLICAS } from "../support/no-read-replicas.ts";

export const REGIONS = ["us", "eu", "ap"];
const FAST_HEARTBEATS = { min_heartbeat_ttl: "1s" };
/** A broken task runs for a second, as if it could not reach its database. That is under `min_healthy_time`. */
const SCRIPT = 'while [ "$VERSION" != bad ] && [ ! -e "$BROKEN-$NOMAD_REGION" ]; do sleep 1; done; sleep 1; exit 1';

export let cluster: Cluster;

export async function start(options: ClusterOptions = {}) {
  const config = ({ role, id }: { role: string; id: string }) => {
    if (role === "server") return { ...NO_READ_REPLICAS, server: FAST_HEARTBEATS };
    // A second node has room for one instance.
    return id.endsWith("client-2") ? { client: { memory_total_mb: 30 } } : {};
  };
  cluster = await Cluster.start({ regions: REGIONS, natsNodes: 0, config, ...options });
}

export async function api(region: string, method: string, path: string, body?: object): Promise<Json> {
  const response = await cluster.region(region).requestDirect<Json>(method, `/v1/${path}`, body);
  expect(response.status, response.text).toBe(200);
  return response.body;
}

/** The region comes back with an empty log. */
export async function wipe(region: string): Promise<void> {
  await cluster.crash(region);
  for (const part of ["server-1", "client-1"])
    await rm(join(cluster.folder, region, part, "data"), { recursive: true });
  await cluster.restart(region);
}

const brokenFile = (region: string) => join(cluster.folder, `broken-${region}`);
export const breakIn = (region: string) => writeFile(brokenFile(region), "");
export const mendIn = (region: string) => rm(brokenFile(region), { force: true });

interface Web {
  version?: string;
  group?: string;
  counts?: Record<string, number>;
  meta?: Record<string, string>;
  maxParallel?: number;
  memoryMb?: number;
  update?: object;
}

function webJob({ version = "1", counts = { us: 2, eu: 2, ap: 2 }, ...web }: Web) {
  const Job = mockTaskJob("web", {
    count: 0,
    driver: "raw_exec",
    config: { command: "/bin/sh", args: ["-c", SCRIPT] },
    group: {
      RestartPolicy: { Attempts: 1000, Interval: 3600e9, Delay: 5e8, Mode: "delay" },
      Name: web.group ?? "group",
      Update: { MaxParallel: 2, MinHealthyTime: 2e9, ...web.update },
    },
    job: {
      Meta: { steppe_failover_after: "3s", steppe_failback_after: "2s", ...web.meta },
      Multiregion: {
        Strategy: { MaxParallel: web.maxParallel ?? 0 },
        Regions: Object.entries(counts).map(([Name, Count]) => ({ Name, Count })),
      },
    },
  });
  Object.assign(Job.TaskGroups[0]?.Tasks[0] ?? {}, {
    Env: { VERSION: version, BROKEN: join(cluster.folder, "broken") },
    ...(web.memoryMb && { Resources: { MemoryMB: web.memoryMb } }),
  });
  return Job;
}

export const register = (region: string, web: Web = {}) => api(region, "PUT", "jobs", { Job: webJob(web) });

/** Scales the job in eu, and waits until us has polled the count. A count that no region has polled is lost with eu. */
export async function scaleEu(Count: number): Promise<void> {
  await api("eu", "PUT", "job/web/scale", { Target: { Group: "group" }, Count });
  const Job = webJob({ counts: { us: 1, eu: 1, ap: 1 } });
  await eventually(async () =>
    expect((await api("us", "PUT", "job/web/plan", { Job })).Warnings).toContain(`scaled group "group" to ${Count}`),
  );
}

/** Allocations that are meant to run, oldest first. */
async function placed(region: string): Promise<Json[]> {
  const all: Json[] = await api(region, "GET", "job/web/allocations");
  return all
    .filter((it) => it.DesiredStatus === "run" && ["pending", "running"].includes(it.ClientStatus))
    .sort((a, b) => a.CreateIndex - b.CreateIndex);
}

export const placedIds = async (region: string) => (await placed(region)).map(({ ID }) => ID).sort();
export const versions = async (region: string) => (await placed(region)).map(({ JobVersion }) => JobVersion).join("");

/** Waits until the operating system shows the wanted number of tasks in each region. */
export function untilLive(wanted: Record<string, number>) {
  const countIn = async (name: string) => [name, (await cluster.liveAllocations(name)).length];
  return eventually(async () =>
    expect(Object.fromEntries(await Promise.all(Object.keys(wanted).map(countIn)))).toEqual(wanted),
  );
}

export function untilDeployment(region: string, JobVersion: number, Status: string, text = "") {
  const expected = { JobVersion, Status, StatusDescription: expect.stringContaining(text) };
  return eventually(async () => expect(await api(region, "GET", "job/web/deployment")).toMatchObject(expected));
}

export async function deploy(web: Web = {}): Promise<void> {
  await register("us", web);
  for (const name of Object.keys(web.counts ?? { us: 2, eu: 2, ap: 2 })) await untilDeployment(name, 0, "successful");
}

/** Waits until an allocation has restarted `count` times. Each restart takes over 1.5 s, so this outlasts timers. */
export function untilRestarts(region: string, count: number) {
  const restarts = async () => Math.max(...(await placed(region)).map((it) => it.TaskStates?.task.Restarts ?? 0));
  return eventually(async () => expect(await restarts()).toBeGreaterThanOrEqual(count));
}

export const regionStatus = async (name: string, from = "us") =>
  (await api(from, "GET", `operator/region/${name}`)).Status;

/** The tests of the calling suite share one cluster, and each finds it without faults or jobs. */
export function shareThreeRegions(): void {
  beforeAll(() => start());
  afterAll(() => cluster?.close());
  afterEach(async () => {
    for (const { id } of cluster.faults.toReversed()) await cluster.undo(id);
    await cluster.ready();
    for (const name of REGIONS) await api(name, "DELETE", "job/web?purge=true&global=true");
    await untilLive({ us: 0, eu: 0, ap: 0 });
    for (const name of REGIONS) await mendIn(name);
  });
}

export async function failDeployment(region: string): Promise<void> {
  await api(region, "PUT", `deployment/fail/${(await api(region, "GET", "job/web/deployment")).ID}`);
}
