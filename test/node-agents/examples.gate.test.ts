// The jobs of examples/jobs on a real agent: each does what its first lines say.
import { execFileSync } from "node:child_process";
import { createHash } from "node:crypto";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { fileURLToPath } from "node:url";
import { eventually } from "@steppe/runtime/internal";
import { afterAll, beforeAll, expect, test } from "vitest";
import { call, type Json, watchUntil } from "../support/api.ts";
import { type Agent, startAgent } from "../support/steppe.ts";

const ROOT = join(dirname(fileURLToPath(import.meta.url)), "../..");

let agent: Agent;
let http: string;

beforeAll(async () => {
  agent = await startAgent("-dev");
  http = agent.http;
});
afterAll(async () => agent.process.stop());

async function register(name: string, Variables = ""): Promise<void> {
  const JobHCL = readFileSync(join(ROOT, "examples/jobs", `${name}.nomad.hcl`), "utf8");
  const parsed = await call("POST", `${http}/v1/jobs/parse`, { JobHCL, Variables, Canonicalize: true });
  expect(parsed.text).toContain(`"ID":"${name}"`);
  const registered = await call("PUT", `${http}/v1/jobs`, { Job: parsed.body });
  expect([registered.status, registered.body.Warnings]).toEqual([200, ""]);
}

/** Resolves with an allocation of the job once one has the status. */
async function allocationOf(job: string, status: string): Promise<Json> {
  const url = `${http}/v1/job/${encodeURIComponent(job)}/allocations`;
  const { body } = await watchUntil(url, (list: Json[]) => list.some((it) => it.ClientStatus === status));
  return body.find((it: Json) => it.ClientStatus === status);
}

/** Registers an example and resolves with its allocation once that has the status. */
async function run(name: string, status = "running", variables = ""): Promise<Json> {
  await register(name, variables);
  return allocationOf(name, status);
}

async function output(allocation: Json, task: string): Promise<string> {
  const url = `${http}/v1/client/fs/logs/${allocation.ID}?task=${task}&type=stdout&plain=true`;
  return (await call("GET", url)).text;
}

test("template: variables reach the task in a file and its environment, and so does a change", async () => {
  const variable = (port: string) => ({ Path: "nomad/jobs/template", Items: { greeting: "hello", port } });
  await call("PUT", `${http}/v1/var/nomad/jobs/template`, variable("8080"));
  const allocation = await run("template");
  const first = "listen 8080\ntask   template.app[0]\n";
  await eventually("the first output", async () => {
    expect(await output(allocation, "app")).toBe(`\n${first}hello\n`);
  });
  await call("PUT", `${http}/v1/var/nomad/jobs/template`, variable("9090"));
  await eventually("the new port", async () => {
    expect(await output(allocation, "app")).toBe(`\n${first}hello\n\n${first.replace("8080", "9090")}`);
  });
});

test("artifact: an archive is fetched, checked and run", async () => {
  const folder = mkdtempSync(join(tmpdir(), "steppe-example-"));
  writeFileSync(join(folder, "run.sh"), "#!/bin/sh\necho fetched\n", { mode: 0o755 });
  execFileSync("tar", ["-C", folder, "-czf", join(folder, "app.tar.gz"), "run.sh"]);
  const archive = readFileSync(join(folder, "app.tar.gz"));
  const server = createServer((_, response) => response.end(archive));
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  const source = `http://127.0.0.1:${(server.address() as AddressInfo).port}/app.tar.gz`;
  const checksum = `sha256:${createHash("sha256").update(archive).digest("hex")}`;
  const allocation = await run("artifact", "complete", `source = "${source}"\nchecksum = "${checksum}"\n`);
  expect(await output(allocation, "app")).toBe("fetched\n");
  server.close();
  rmSync(folder, { recursive: true });
});

test("sticky: the allocation of a new version keeps the previous allocation's disk", async () => {
  const first = await run("sticky");
  await eventually("the first start", async () => expect(await output(first, "counter")).toBe("1\n"));
  const { body: job } = await call("GET", `${http}/v1/job/sticky`);
  job.TaskGroups[0].Tasks[0].Env = { VERSION: "2" };
  await call("PUT", `${http}/v1/jobs`, { Job: job });
  const isNext = (it: Json) => it.ID !== first.ID && it.ClientStatus === "running";
  const { body } = await watchUntil(`${http}/v1/job/sticky/allocations`, (list: Json[]) => list.some(isNext));
  await eventually("the second start", async () => expect(await output(body.find(isNext), "counter")).toBe("2\n"));
});

test("dispatch: the payload is a file, which the task reads as its own user", async () => {
  await register("dispatch");
  const { body } = await call("PUT", `${http}/v1/job/dispatch/dispatch`, { Payload: btoa("hello") });
  const allocation = await allocationOf(body.DispatchedJobID, "complete");
  expect(await output(allocation, "work")).toBe("nobody was given hello\n");
});
