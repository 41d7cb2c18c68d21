// Checks this version on the data of a release against what that release itself serves from it.
import { readFileSync } from "node:fs";
import { isDeepStrictEqual } from "node:util";
import { gunzipSync } from "node:zlib";
import { steppeCommand } from "@steppe/cluster/internal";
import { eventually } from "@steppe/runtime/internal";
import { expect } from "vitest";
import { LOG_VERSIONS, type Release } from "./releases.ts";
import {
  type Form,
  fixture,
  hasAcl,
  launchStored,
  restoreSnapshot,
  type StoredRegion,
  untilStarted,
} from "./stored-region.ts";
import { api, readBack, untilRunning, write } from "./written.ts";

/** What a server logs before it proposes the raise, once it has applied it, and once it has stored the raised state. */
export const RAISE_STEPS = ["raising the log version", "raised the log version", "saved snapshot"] as const;

/** The first two releases serve these empty. Later ones fill in Nomad's defaults, and create a root key. */
const FILLED_IN: Record<string, unknown> = { NetworkStatus: null, NodeIdentityTTL: 0, "operator/keyring/keys": [] };

/** With `killAt`, the first server that logs this line is killed and started again. */
export async function open(release: Release, form: Form, killAt?: (typeof RAISE_STEPS)[number]): Promise<StoredRegion> {
  await using failed = new AsyncDisposableStack();
  const region = failed.use(await launchStored(release, form, await steppeCommand()));
  if (killAt !== undefined) {
    const logging = region.servers.map((it) => it.process.line(({ msg }) => msg === killAt).then(() => it));
    await (await Promise.any(logging)).crash();
  }
  await untilStarted(region);
  failed.move();
  return region;
}

/** Every server has each list and record that the release serves, with the same values. Only new fields may be added. */
export async function expectRecords(region: StoredRegion, release: Release, form: Form | "snapshot"): Promise<void> {
  const forms = JSON.parse(gunzipSync(readFileSync(fixture(release, "served.json.gz"))).toString(), (key, value) =>
    LOG_VERSIONS[release] <= LOG_VERSIONS.cb24cca && isDeepStrictEqual(value, FILLED_IN[key]) ? undefined : value,
  );
  const recorded = forms[form === "journal without its log" ? "journal" : form];
  for (const { http } of region.servers) {
    const served: Record<string, unknown> = {};
    for (const path of Object.keys(recorded)) served[path] = await eventually(path, () => api(http, path));
    expect(served).toMatchObject(recorded);
  }
}

function setWorkers({ servers }: StoredRegion, count: number): Promise<unknown> {
  const config = { num_schedulers: count, enabled_schedulers: ["service", "batch", "_core"] };
  return api(servers[0].http, "agent/schedulers/config", config);
}

/** The region gets a worker, takes a job, a variable and a token, and evaluates the job. */
export async function expectWrites(region: StoredRegion, release: Release): Promise<void> {
  const { servers } = region;
  await setWorkers(region, 1);
  const written = await write(servers[0].http, "later", hasAcl(release));
  for (const { http } of servers) await readBack(http, written);
  await eventually("the job is evaluated", async () => {
    const evaluations = await api(servers[0].http, "job/later/evaluations");
    expect(evaluations).toContainEqual(expect.objectContaining({ TriggeredBy: "job-register", Status: "complete" }));
  });
}

/** After `expectWrites`: the new job runs. If the release's node was recorded, so does a stored job, and the node brings its volume. */
export async function expectTasks(region: StoredRegion, release: Release): Promise<void> {
  const [{ http }] = region.servers;
  const node = await region.startNode();
  await untilRunning(http, "later");
  if (release !== "5c748c9") {
    await untilRunning(http, "after");
    await readBack(http, JSON.parse(readFileSync(fixture(release, "written.json"), "utf8")).volume ?? {});
  }
  await node.kill();
}

/** The operator's snapshot of the release replaces whatever the region holds, whole, and the region takes writes. */
export async function expectRestore(region: StoredRegion, release: Release): Promise<void> {
  await setWorkers(region, 0);
  await restoreSnapshot(release, region.servers[0]);
  await expectRecords(region, release, "snapshot");
  await expectWrites(region, release);
}

/** Three servers kept their log, although their journals alone would also bring the data back, and know of the region `far`. */
export async function expectSameCluster({ servers }: StoredRegion): Promise<void> {
  for (const { http, process } of servers) {
    expect(JSON.stringify(await api(http, "operator/regions"))).toContain('"far"');
    // NATS rebuilds its own index after a kill.
    expect(process.lines.filter(({ msg, nats }) => !nats && /rebuil[dt]/.test(msg))).toEqual([]);
  }
}
