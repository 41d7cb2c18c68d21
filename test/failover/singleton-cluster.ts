// A test file's cluster, and singletons whose tasks write down when they ran.
import { readFile, rm } from "node:fs/promises";
import { join } from "node:path";
import { Cluster, type ClusterOptions } from "@steppe/cluster";
import { eventually } from "@steppe/runtime/internal";
import { expect } from "vitest";
import type { Json } from "../support/api.ts";
import { mockTaskJob } from "../support/jobs.ts";
import { NO_READ_REPLICAS } from "../support/no-read-replicas.ts";
import { votersAreReady } from "../support/voters.ts";

export const REGIONS = ["us", "eu", "ap"];
export const BEAT = 'echo "$NOMAD_REGION $STEPPE_EPOCH $NOMAD_ALLOC_ID $NOMAD_JOB_ID $VERSION" >> "$BEATS"';
export const LOOP = `while :; do ${BEAT}; sleep 0.1; done`;

export let cluster: Cluster;

export async function start(options: ClusterOptions = {}) {
  const config = ({ role }: { role: string }) => (role === "server" ? NO_READ_REPLICAS : {});
  cluster = await Cluster.start({ regions: REGIONS, natsNodes: 0, config, ...options });
  await votersAreReady({ regions: REGIONS.map((name) => cluster.region(name)) });
}

export const request = (region: string, method: string, path: string, body?: object) =>
  cluster.region(region).requestDirect<Json>(method, `/v1/${path}`, body);

export async function api(region: string, method: string, path: string, body?: object): Promise<Json> {
  const response = await request(region, method, path, body);
  expect(response.status, response.text).toBe(200);
  return response.body;
}

export interface Parts {
  script?: string;
  version?: string;
  regions?: string[];
  meta?: Record<string, string>;
  job?: object;
}

export function singletonJob(id: string, { script = LOOP, version = "1", regions = REGIONS, meta, job }: Parts = {}) {
  const Job = mockTaskJob(id, {
    driver: "raw_exec",
    config: { command: "/bin/sh", args: ["-c", script] },
    job: {
      // The shortest TTL. A task is stopped only after 12 s without a renewal, which no stall of a busy machine reaches.
      Meta: { steppe_singleton: "true", steppe_failover_after: "15s", ...meta },
      Multiregion: { Regions: regions.map((Name) => ({ Name })) },
      ...(job ?? { Update: { MaxParallel: 1, MinHealthyTime: 5e8 } }),
    },
  });
  Object.assign(Job.TaskGroups[0]?.Tasks[0] ?? {}, {
    Env: { VERSION: version, BEATS: beatsFile() },
    KillTimeout: 20e9,
  });
  return { Job };
}

export const beatsFile = () => join(cluster.folder, "beats");

/** Consecutive beats of one allocation. Two tasks that overlap show as many short runs. */
export async function runs() {
  const lines = (await readFile(beatsFile(), "utf8").catch(() => "")).split("\n").slice(0, -1);
  return lines
    .filter((line, at) => line !== lines[at - 1])
    .map((line) => line.split(" "))
    .map(([region, epoch, alloc, job, version]) => ({ region, epoch: Number(epoch), alloc, job, version }));
}

export const untilRanIn = (...regions: string[]) =>
  eventually(async () => expect((await runs()).map(({ region }) => region)).toEqual(regions));

export async function undoAll() {
  for (const fault of cluster.faults.toReversed()) await cluster.undo(fault.id);
  await cluster.ready();
}

/** Leaves the cluster without faults, and without that job. */
export async function cleanUp(id: string) {
  await undoAll();
  await api("us", "DELETE", `job/${id}?purge=true&global=true`);
  for (const { name } of cluster.regions) {
    await api(name, "PUT", `operator/region/${name}/undrain`);
    await eventually(async () => expect(await cluster.liveAllocations(name)).toEqual([]));
  }
  await rm(beatsFile(), { force: true });
}

/** Registers the singleton, and waits until it is stable in every region. */
export async function deployStable(id: string, parts?: Parts): Promise<void> {
  await api("us", "PUT", "jobs", singletonJob(id, parts));
  for (const name of REGIONS)
    await eventually(async () => expect((await api(name, "GET", `job/${id}`)).Stable).toBe(true));
}
