// deploy/compose.yaml with plain Compose.
import { execFile } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import { steppeCommand } from "@steppe/cluster/internal";
import { until } from "@steppe/runtime/internal";
import { afterAll, beforeAll, expect, test } from "vitest";
import { call, watchUntil } from "../support/api.ts";
import { mockTaskJob } from "../support/jobs.ts";
import { composeCommand } from "./compose.ts";
import { buildImages, findEngine, ROOT } from "./engine.ts";

const run = promisify(execFile);
// The Compose file's ports are fixed, so this test uses a loopback address of its own.
const ADDRESS = `127.78.${(process.pid >> 8) & 255}.${process.pid & 255}`;
const API = `http://${ADDRESS}:4646`;
const folder = mkdtempSync(join(tmpdir(), "steppe-compose-"));

function compose(...args: string[]) {
  const [command = "", ...first] = composeCommand();
  const env = { ...process.env, STEPPE_PUBLISH: ADDRESS, STEPPE_CERTIFICATES: folder };
  return run(command, [...first, "-p", `deploy-${process.pid}`, "-f", join(ROOT, "deploy/compose.yaml"), ...args], {
    env,
  });
}

async function finish(id: string, script: string, task = {}) {
  const group = { RestartPolicy: { Attempts: 0 }, ReschedulePolicy: { Attempts: 0, Unlimited: false } };
  const config = { command: "/bin/sh", args: ["-c", script] };
  await call("PUT", `${API}/v1/jobs`, {
    Job: mockTaskJob(id, { type: "batch", driver: "raw_exec", config, task, group }),
  });
  const url = `${API}/v1/job/${id}/allocations`;
  return (await watchUntil(url, ([it]) => ["complete", "failed"].includes(it?.ClientStatus))).body[0];
}

beforeAll(async () => {
  process.env.DOCKER_HOST = findEngine();
  buildImages();
  await compose("up", "-d", "us-nats-1", "us-server-1", "us-worker-1", "us-client-1");
  await until("the node is there", async () => (await call("GET", `${API}/v1/nodes`)).body[0]?.ID);
});
afterAll(async () => {
  await compose("down", "-v");
  rmSync(folder, { recursive: true });
});

test("a task writes to its directories, and cannot read its node's key, configuration or data", async () => {
  const secrets = "/certs/key.pem /tmp/local.json /data/client/secret-id /proc/1/environ";
  await compose("exec", "-T", "us-client-1", "cat", ...secrets.split(" "));
  const script = `touch own local/own secrets/own ../alloc/data/own && id -un; cat ${secrets}; env | grep LOCAL_CONFIG`;
  const { ID, TaskStates } = await finish("look", script);
  const query = `task=${Object.keys(TaskStates)[0]}&type=stdout&plain=true`;
  expect((await call("GET", `${API}/v1/client/fs/logs/${ID}?${query}`)).text).toBe("nobody\n");
});

test.each(["root", "node"])("a task cannot run as %s", async (User) => {
  expect(JSON.stringify(await finish(User, "true", { User }))).toContain("is disallowed");
});

test("a foreign web page cannot call the API", async () => {
  const headers = ["-H", "Host: evil.example:4646", "-H", "Origin: http://evil.example:4646"];
  const { stdout } = await run("curl", ["-so/dev/null", "-w%{http_code}", "-XPUT", ...headers, `${API}/v1/system/gc`]);
  expect(stdout).toBe("403");
});

test("a fault command says why it cannot act on these regions, and what to do", async () => {
  const [command = "", ...first] = await steppeCommand();
  const failure = await run(command, [...first, "cluster", "partition", "eu", "-dir", join(folder, "none")]).catch(
    (it) => it,
  );

  expect(failure).toMatchObject({ code: 2, stderr: expect.stringContaining("were started by `docker compose`") });
  expect(failure.stderr).toContain(
    `\`docker compose -p deploy-${process.pid} down\`, and start a cluster with \`steppe cluster up -docker\``,
  );
});
