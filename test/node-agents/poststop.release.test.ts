// Poststop tasks of an allocation that has failed, on a real agent with ACLs.
import { existsSync, mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { eventually, until } from "@steppe/runtime/internal";
import { afterAll, beforeAll, expect, test } from "vitest";
import { serve } from "../integrations/loopback.ts";
import { call, type Json, watchUntil } from "../support/api.ts";
import { type Agent, startAgent } from "../support/steppe.ts";

const dir = mkdtempSync(join(tmpdir(), "steppe-poststop-"));
let agent: Agent;
let management: string;

beforeAll(async () => {
  agent = await startAgent("-dev", "-acl-enabled");
  management = (await call("PUT", `${agent.http}/v1/acl/bootstrap`)).body.SecretID;
});
afterAll(async () => {
  await agent.process.stop();
  rmSync(dir, { recursive: true });
});

const as = (token: string) => ({ headers: { "X-Nomad-Token": token } });
const api = (method: string, path: string, body?: unknown, token = management) =>
  call(method, `${agent.http}${path}`, body, as(token));
const allocationOf = async (job: string, done: (it: Json) => boolean): Promise<Json> =>
  (await watchUntil(`${agent.http}/v1/job/${job}/allocations`, (all) => all.some(done), as(management))).body[0];
const written = (name: string) => readFileSync(join(dir, name), "utf8").trim();

const shell = (Name: string, script: string) => ({
  Name,
  Driver: "raw_exec",
  Config: { command: "/bin/sh", args: ["-c", script] },
  Identity: { Name: "default", Env: true },
  Resources: { CPU: 50, MemoryMB: 32 },
});

/**
 * Runs a failing job whose poststop task renders the job's variable. Resolves with the allocation once it has failed.
 */
async function runFailing(ID: string, script: string, poststop: object = {}): Promise<Json> {
  const Templates = [{ DestPath: "local/word", EmbeddedTmpl: `{{ (nomadVar "nomad/jobs/${ID}").word }}` }];
  const Tasks = [
    shell("main", `echo $NOMAD_TOKEN > ${dir}/${ID}.main; echo $NOMAD_ALLOC_DIR > ${dir}/${ID}.dir; exit 1`),
    { ...shell("last", script), Lifecycle: { Hook: "poststop" }, Templates, ...poststop },
  ];
  const group = { RestartPolicy: { Attempts: 0, Mode: "fail" }, ReschedulePolicy: { Attempts: 0, Unlimited: false } };
  const Job = { ID, Type: "batch", TaskGroups: [{ Name: "g", Tasks, ...group }] };
  expect(await api("PUT", "/v1/jobs", { Job })).toMatchObject({ status: 200 });
  return await allocationOf(ID, (it) => it.ClientStatus === "failed");
}

test("a poststop task keeps its identity after the allocation has failed, until it has ended itself", async () => {
  const failed = Promise.withResolvers<void>();
  using site = await serve((_, response) => void failed.promise.then(() => response.end("file")));
  await eventually(async () =>
    expect(await api("PUT", "/v1/var/nomad/jobs/app", { Items: { word: "read" } })).toMatchObject({ status: 200 }),
  );
  const script = `cp local/word ${dir}/word; echo $NOMAD_TOKEN > ${dir}/last; exec sleep 600`;
  const { ID } = await runFailing("app", script, { Artifacts: [{ GetterSource: `${site.address}/file` }] });
  failed.resolve();
  const statusWith = async (name: string) =>
    (await api("GET", "/v1/var/nomad/jobs/app", undefined, written(name))).status;

  await eventually(async () => expect(await statusWith("last")).toBe(200));
  expect([written("word"), await statusWith("app.main")]).toEqual(["read", 403]);
  await api("PUT", `/v1/client/allocation/${ID}/signal`, { Task: "last", Signal: "SIGKILL" });
  await allocationOf("app", (it) => it.TaskStates.last.State === "dead");
  expect(await statusWith("last")).toBe(403);
});

test("a poststop task that waits for a variable does not keep the directory of a collected allocation", async () => {
  await runFailing("purged", "true");
  expect(existsSync(written("purged.dir"))).toBe(true);
  await api("DELETE", "/v1/job/purged?purge=true");
  await until("the directory is gone", async () => {
    await api("PUT", "/v1/system/gc");
    return !existsSync(written("purged.dir"));
  });
});
