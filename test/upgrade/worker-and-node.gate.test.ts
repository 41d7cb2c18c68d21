// A rolling upgrade with a worker process, which needs an outside NATS.
import { rmSync } from "node:fs";
import { join } from "node:path";
import { steppeCommand } from "@steppe/cluster/internal";
import { startNats } from "@steppe/log/internal";
import { LOG_VERSION } from "@steppe/state";
import { expect, test } from "vitest";
import type { Json } from "../support/api.ts";
import { mockTaskJob } from "../support/jobs.ts";
import type { Process } from "../support/process.ts";
import { bundledRelease, PREVIOUS } from "./releases.ts";
import { SteadyWrites } from "./rolling-upgrade.ts";
import { Site } from "./site.ts";
import { api, bootstrap, MANAGEMENT, readBack, saveSnapshot, untilKeys, untilRunning, write } from "./written.ts";

const SERVERS = ["a", "b", "c"];

test("three servers, a worker and a node agent are upgraded from the previous release one by one, under writes", async () => {
  const [old, current] = [bundledRelease(PREVIOUS), await steppeCommand()];
  await using store = await startNats();
  await using site = new Site();
  const nats = { servers: [store.url], replicas: 1 };
  const config = { nats, server: { enabled: true, bootstrap_expect: 1, num_schedulers: 0 }, acl: { enabled: true } };
  for (const name of SERVERS) await site.start(name, old, config);
  const node = { client: { enabled: true, servers: SERVERS.map((name) => site.rpc(name)) } };
  const [worker] = await Promise.all([site.start("worker", old, { nats }, "worker"), site.start("node", old, node)]);
  const a = site.http("a");
  await bootstrap(a);
  await untilKeys(a);
  await api(a, "jobs", {
    Job: mockTaskJob("kept", { driver: "raw_exec", config: { command: "sleep", args: ["600"] } }),
  });
  const task = ({ ID, TaskStates }: Json) => [ID, TaskStates.task.StartedAt, TaskStates.task.Restarts];
  const before = task(await untilRunning(a, "kept"));

  await using writes = new SteadyWrites(
    SERVERS.map((name) => site.http(name)),
    MANAGEMENT,
  );
  const written = {};
  /** A job that is written through that server gets to run. */
  async function expectWorks(server: string, job: string): Promise<void> {
    Object.assign(written, await write(site.http(server), job, true));
    await untilRunning(site.http(server), job);
    await writes.more();
  }
  const upgraded: Process[] = [];
  const logged = (match: Parameters<Process["line"]>[0]) => Promise.any(upgraded.map((it) => it.line(match)));

  for (const name of ["a", "b"]) {
    upgraded.push(await site.start(name, current, config));
    await expectWorks(name, `by-${name}`);
  }
  // The old release starts from a snapshot of the new one.
  await site.stop("c");
  await logged(({ msg }) => msg === "leading");
  for (const name of ["a", "b"]) await saveSnapshot(site.http(name));
  rmSync(join(site.folder, "c"), { recursive: true });
  await site.start("c", old, config);
  await expectWorks("c", "by-old");

  upgraded.push(await site.start("c", current, config));
  await logged(({ waitsFor }) => waitsFor === "workers");
  await expectWorks("c", "old-worker");
  expect(worker.isOver).toBe(false);

  await site.start("worker", current, { nats }, "worker");
  await logged(({ msg, version }) => msg === "raised the log version" && version === LOG_VERSION);
  await expectWorks("a", "old-node");
  await site.start("node", current, node);
  await expectWorks("a", "all-new");

  const paths = await writes.finish();
  for (const name of SERVERS) {
    await readBack(site.http(name), written);
    const variables: Json[] = await api(site.http(name), "vars?prefix=during/");
    expect(variables.map(({ Path }) => Path).sort()).toEqual(paths.sort());
  }
  expect((await api(a, "job/kept/allocations")).map(task)).toEqual([before]);
  expect(JSON.stringify(upgraded.map(({ lines }) => lines))).not.toContain("state digest");
});
