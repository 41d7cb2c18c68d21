// An attempt to mix this version with 0.4.0. Catches: a refusal that is missing or unclear, or that costs data or a task.
import { readFileSync } from "node:fs";
import { steppeCommand } from "@steppe/cluster/internal";
import { startNats } from "@steppe/log/internal";
import { eventually } from "@steppe/runtime/internal";
import { expect, test } from "vitest";
import { call, type Json } from "../support/api.ts";
import { mockTaskJob } from "../support/jobs.ts";
import type { Process } from "../support/process.ts";
import { bundledRelease } from "./releases.ts";
import { Site } from "./site.ts";
import { api, readBack, untilRunning, write } from "./written.ts";

const TOO_OLD = "runs Steppe 0.4.0, and this release works only with 0.5.0 or later";

function logged(process: Process, text: string): Promise<unknown> {
  return process.line((line) => JSON.stringify(line).includes(text));
}

test("a server, a worker, a node agent and a region of 0.4.0 are refused, and nothing is lost", async () => {
  const [old, current] = [bundledRelease("dd68c69a"), await steppeCommand()];
  await using store = await startNats();
  await using site = new Site();
  const nats = { servers: [store.url], replicas: 1 };
  const config = { nats, server: { enabled: true, bootstrap_expect: 1 } };
  const [, oldWorker] = [await site.start("a", old, config), await site.start("worker", old, { nats }, "worker")];
  const node = (server: string) => ({ client: { enabled: true, servers: [site.rpc(server)] } });
  await site.start("node", old, node("a"));
  const pidFile = `${site.folder}/pid`;
  const script = { command: "/bin/sh", args: ["-c", `echo $$ >>${pidFile}; exec sleep 600`] };
  await api(site.http("a"), "jobs", { Job: mockTaskJob("kept", { driver: "raw_exec", config: script }) });
  const { ID } = await untilRunning(site.http("a"), "kept");

  // The new processes wait, and the old region goes on.
  const b = await site.spawn("b", current, config);
  const newWorker = await site.spawn("new-worker", current, { nats }, "worker");
  await logged(b, `not serving: server a.global ${TOO_OLD}`);
  await logged(newWorker, "not scheduling: waiting until the region's servers run Steppe 0.5.0 or later");
  expect((await call("GET", `${site.http("b")}/v1/jobs`)).status).toBe(503);
  const written = await write(site.http("a"), "beside", false);
  await untilRunning(site.http("a"), "beside");

  await site.stop("a");
  await logged(b, "agent started");
  await logged(newWorker, "worker started");
  Object.assign(written, await write(site.http("b"), "raised", false));
  for (const process of [oldWorker, await site.spawn("a", old, config)]) {
    await logged(process, "this version reads up to");
    await process.ended;
    expect(process.child.exitCode).toBe(1);
  }

  // A node agent is refused when it registers.
  await logged(await site.spawn("node", old, node("b")), `node \\"node\\" ${TOO_OLD}`);
  await Promise.all([site.start("node", current, node("b")), site.start("a", current, config)]);
  await untilRunning(site.http("a"), "raised");
  for (const name of ["a", "b"]) await readBack(site.http(name), written);
  const allocations: Json[] = await api(site.http("a"), "job/kept/allocations");
  expect(allocations).toMatchObject([{ ID, ClientStatus: "running" }]);
  const pids = readFileSync(pidFile, "utf8").trim().split("\n");
  expect(pids.map((pid) => readFileSync(`/proc/${pid}/comm`, "utf8"))).toEqual(["sleep\n"]);

  await site.start("eu", old, { region: "eu", server: { enabled: true, join: [site.rpc("b")] } });
  await eventually("the region is refused", async () => {
    const { text } = await call("PUT", `${site.http("b")}/v1/var/far?region=eu`, { Items: { a: "b" } });
    expect(text).toContain(`region "eu" ${TOO_OLD}`);
  });
  expect(await api(site.http("eu"), "vars")).toEqual([]);
});
