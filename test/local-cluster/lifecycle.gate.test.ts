// The lifecycle of a background cluster: it survives its daemon, is stopped and resumed, and leaves nothing behind.
import { existsSync } from "node:fs";
import { join } from "node:path";
import { Cluster, request } from "@steppe/cluster";
import { isRunning } from "@steppe/cluster/internal";
import { until } from "@steppe/runtime/internal";
import { expect, test } from "vitest";
import { mockTaskJob } from "../support/jobs.ts";
import {
  apply,
  dir,
  folder,
  interruptUp,
  json,
  processIn,
  SMALL,
  signalHolder,
  steppe,
  useFolders,
} from "./background-cluster.ts";

useFolders();

test("a cluster survives its daemon, and is resumed with its addresses, token and job", async () => {
  const first = await json("up", ...SMALL, "-acl");
  const manager = { headers: { "X-Nomad-Token": first.token } };
  const pidFile = join(dir, "task");
  const config = { command: "/bin/sh", args: ["-c", `echo $$ > ${pidFile}; exec sleep 600`] };
  const body = { Job: mockTaskJob("web", { driver: "raw_exec", config }) };
  expect((await request("PUT", `${first.http}/v1/jobs`, body)).status).toBe(403);
  expect((await request("PUT", `${first.http}/v1/jobs`, body, manager)).status).toBe(200);
  const task = await processIn(pidFile);
  await apply({ kind: "api-delay", target: "us", latencyMs: 1 });
  expect(await steppe("status")).toMatchObject({ code: 3, stdout: expect.stringContaining("1  api-delay us") });
  await apply({ kind: "pause", target: "us/client-1" });

  await signalHolder("SIGKILL");
  await until("the watchdog restores the API", () => request("GET", `${first.http}/v1/regions`));
  const adopted = await json("status");
  expect(adopted.parts).toEqual([first.parts[0], { ...first.parts[1], state: "paused" }]);
  expect(adopted.faults.map(({ id }) => id)).toEqual([1, 2]);
  expect(isRunning(task)).toBe(true);

  expect(await steppe("down", "-keep")).toMatchObject({ code: 0 });
  expect(isRunning(task)).toBe(false);
  expect(await steppe("status")).toMatchObject({ code: 2, stderr: expect.stringContaining("it is stopped") });
  expect(await steppe("down", "-regions", "eu")).toMatchObject({
    code: 1,
    stderr: expect.stringContaining("unknown option -regions"),
  });
  expect(await steppe("logs", "us/server-1")).toMatchObject({ stdout: expect.stringContaining("agent started") });
  expect(await steppe("up", "-clients", "2")).toMatchObject({
    code: 1,
    stderr: expect.stringContaining("-clients is 1, not 2"),
  });
  await expect(Cluster.start({ folder })).rejects.toThrow("contains a stopped cluster");

  const resumed = await steppe("up");
  expect(resumed).toMatchObject({ code: 0, stdout: expect.stringContaining(first.token) });
  // A test that runs beside this one may have taken a port meanwhile.
  const kept = first.parts.filter(({ id }) => !resumed.stderr.includes(`${id} has a new address`));
  for (const { http } of kept)
    expect((await request("GET", `${http}/v1/job/web`, undefined, manager)).status).toBe(200);
  const restarted = await processIn(pidFile);
  expect(await steppe("down")).toMatchObject({ code: 0 });
  expect([isRunning(restarted), existsSync(folder)]).toEqual([false, false]);
});

test("Ctrl-C during up leaves nothing", async () => {
  expect(await interruptUp("SIGINT")).toBe(130);
  expect(existsSync(folder)).toBe(false);
});
