// Up to 0.5.0, `raw_exec` was enabled by default.
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { eventually } from "@steppe/runtime/internal";
import { expect, test } from "vitest";
import { call, type Json, watchUntil } from "../support/api.ts";
import { mockTaskJob } from "../support/jobs.ts";
import { CURRENT, releaseCommand } from "./releases.ts";
import { Site } from "./site.ts";

const JOBS = { service: {}, system: { type: "system" } };

test.for(["today's", "0.5.0"])("an upgraded node keeps its raw_exec tasks, with servers of %s", async (servers) => {
  await using site = new Site();
  const release = releaseCommand("f0523dbb");
  const node = (options = {}) => ({ client: { enabled: true, servers: [site.rpc("server")], options } });
  const api = (path: string) => `${site.http("server")}/v1/${path}`;
  const pidOf = (id: string) => eventually(async () => /^\d+/.exec(readFileSync(join(site.folder, id), "utf8"))?.[0]);
  const untilGone = (pid: unknown) => eventually(async () => expect(existsSync(`/proc/${pid}/cwd`)).toBe(false));
  const until = async (id: string, holds: (it: Json) => unknown): Promise<Json> =>
    (await watchUntil(api(`job/${id}/allocations`), (all) => all.some(holds))).body.find(holds);
  async function register(id: string, parts = {}): Promise<string> {
    const config = { command: "/bin/sh", args: ["-c", `echo $$ >${join(site.folder, id)}; exec sleep 600`] };
    const { status, text, body } = await call("PUT", api("jobs"), {
      Job: mockTaskJob(id, { driver: "raw_exec", config, ...parts }),
    });
    expect(status, text).toBe(200);
    return body.EvalID;
  }
  const evaluated = async (id: string): Promise<Json> =>
    (await watchUntil(api(`evaluation/${id}`), (it) => it.Status === "complete")).body;

  await site.start("server", servers === "0.5.0" ? release : CURRENT, { server: { enabled: true } });
  await site.start("node", release, node());
  const running = new Map<string, { ID: string; pid: string | undefined }>();
  for (const [id, parts] of Object.entries(JOBS)) {
    await register(id, parts);
    running.set(id, { ID: (await until(id, (it) => it.ClientStatus === "running")).ID, pid: await pidOf(id) });
  }

  const upgraded = await site.start("node", CURRENT, node());
  for (const [id, { ID, pid }] of running) {
    const { msg } = await upgraded.line(({ alloc, msg }) => alloc === ID && /is disabled/.test(String(msg)));
    expect(msg).toContain('set plugin "raw_exec" { config { enabled = true } }');
    await evaluated((await call("PUT", api(`job/${id}/evaluate`), { JobID: id })).body.EvalID);
    const { body } = await call("GET", api(`job/${id}/allocations`));
    expect(body).toMatchObject([{ ID, DesiredStatus: "run", ClientStatus: "running" }]);
    expect(existsSync(`/proc/${pid}/cwd`), id).toBe(true);
  }
  // Without this, servers would stop the node's singletons.
  const [{ ID: nodeId }] = (await call("GET", api("nodes"))).body;
  expect((await call("GET", api(`node/${nodeId}`))).body.Attributes["steppe.fencing.drivers"]).toContain("raw_exec");

  const { FailedTGAllocs } = await evaluated(await register("new"));
  if (servers === "0.5.0") {
    const { TaskStates } = await until("new", (it) => it.ClientStatus === "failed");
    expect(JSON.stringify(TaskStates)).toContain("driver raw_exec is disabled; to enable it");
  } else expect(FailedTGAllocs.group.ConstraintFiltered).toEqual({ "missing drivers": 1 });
  expect(existsSync(join(site.folder, "new"))).toBe(false);

  await call("PUT", api(`client/allocation/${running.get("service")?.ID}/restart`), {});
  await untilGone(running.get("service")?.pid);
  await until("service", (it) => it.ClientStatus === "running" && Object.values<Json>(it.TaskStates)[0].Restarts === 1);
  await call("DELETE", api("job/service"));
  await until("service", (it) => it.ClientStatus === "complete");

  // An operator who disables the driver leaves no process behind.
  await site.start("node", CURRENT, node({ "driver.raw_exec.enable": "false" }));
  await call("PUT", api("job/system/evaluate"), { JobID: "system" });
  for (const { pid } of running.values()) await untilGone(pid);
});
