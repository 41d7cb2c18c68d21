// The data of 5c748c9 opens intact: a data directory on the embedded log, a journal with and without its NATS store,
// and an operator's snapshot. Catches: a format that is no longer read, or is read with a loss.
import { execFileSync } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { gunzipSync } from "node:zlib";
import { startNats } from "@steppe/log/internal";
import { eventually } from "@steppe/runtime/internal";
import { afterEach, beforeEach, expect, test } from "vitest";
import { call } from "../support/api.ts";
import { mockTaskJob } from "../support/jobs.ts";
import { type Agent, startAgent } from "../support/steppe.ts";

const WRITTEN = join(import.meta.dirname, "fixtures/5c748c9-data");

let folder = "";
let agent: Agent | undefined;

beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), "steppe-earlier-"));
});
afterEach(async () => {
  await agent?.process.stop();
  rmSync(folder, { recursive: true, force: true });
});

/** Unpacks the recorded directory of that name, and returns its path. */
function unpacked(name: string): string {
  execFileSync("tar", ["-xzf", join(WRITTEN, `${name}.tar.gz`), "-C", folder]);
  return join(folder, name);
}

async function serve(dataDir: string, ...args: string[]): Promise<string> {
  agent = await startAgent("-server", "-data-dir", dataDir, ...args);
  return agent.http;
}

/** Checks that all recorded objects read back, and that a new write succeeds. */
async function expectWhole(http: string): Promise<void> {
  const get = async (path: string) => {
    const { status, text, body } = await call("GET", `${http}/v1/${path}`);
    if (status !== 200) throw new Error(`${path}: ${text}`);
    return body;
  };
  const web = await eventually("it serves", () => get("job/web"));
  expect(web).toMatchObject({ Version: 1, Meta: { kept: "version 1" }, TaskGroups: [{ Count: 2 }] });
  expect((await get("job/web/versions")).Versions).toMatchObject([
    { Version: 1 },
    { Version: 0, Meta: { kept: "yes" } },
  ]);
  expect((await get("job/web/evaluations")).length).toBeGreaterThan(0);
  expect(await get("job/batch?namespace=apps")).toMatchObject({ Type: "batch" });
  expect(await get("job/nightly")).toMatchObject({ Periodic: { Spec: "0 0 * * *" }, Status: "running" });
  expect(await get("namespace/apps")).toMatchObject({ Description: "of ours" });
  expect(await get("var/db")).toMatchObject({ Items: { password: "secret" } });
  const put = await call("PUT", `${http}/v1/jobs`, { Job: mockTaskJob("later") });
  expect([put.status, put.body.EvalID]).toEqual([200, expect.stringMatching(/^[0-9a-f-]{36}$/)]);
}

test("a data directory on the embedded log opens intact, with a snapshot and later entries", async () => {
  const http = await serve(unpacked("embedded"));
  await expectWhole(http);
  expect((await call("GET", `${http}/v1/job/after-snapshot`)).status).toBe(200);
});

test("an operator's snapshot restores into a new region", async () => {
  const http = await serve(join(folder, "new"));
  const body = gunzipSync(readFileSync(join(WRITTEN, "operator-snapshot.gz")));
  const restored = await fetch(`${http}/v1/operator/snapshot`, { method: "PUT", body });
  expect([restored.status, await restored.text()]).toEqual([200, expect.anything()]);
  await expectWhole(http);
});

test("a journal opens intact with the region's log in NATS", async () => {
  await using nats = await startNats({ storeDir: unpacked("nats") });
  await expectWhole(await serve(unpacked("journal"), "-nats", nats.url));
});

test("a journal opens intact when its log in NATS is lost", async () => {
  await using nats = await startNats();
  const config = join(folder, "agent.hcl");
  writeFileSync(config, "server { bootstrap_expect = 1 }");
  await expectWhole(await serve(unpacked("journal"), "-nats", nats.url, "-config", config));
});
