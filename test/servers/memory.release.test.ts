// Real agents free the memory of finished work, and cope with more data than fits in memory or in one message.
import { once } from "node:events";
import { mkdtempSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { DEADLINE_MS, eventually } from "@steppe/runtime/internal";
import { removeTreeSync } from "@steppe/runtime/remove-tree";
import { expect, onTestFinished, test } from "vitest";
import { WebSocket } from "ws";
import { call, type Json, watchUntil } from "../support/api.ts";
import { HeapProbes } from "../support/heap.ts";
import { largeJob, mockTaskJob, TEST_DRIVERS } from "../support/jobs.ts";
import { startAgentWith } from "../support/steppe.ts";

/** The event buffer's limit. Its estimate counts these texts twice, which leaves room for the other buffers. */
const KEPT_MB_MAX = 64;
const SERVER = `server {
  enabled           = true
  bootstrap_expect  = 1
  min_heartbeat_ttl = "10m"
}`;

function temporaryFolder() {
  const folder = mkdtempSync(join(tmpdir(), "steppe-memory-"));
  onTestFinished(() => void removeTreeSync(folder));
  return folder;
}

async function start(hcl: string, { dataDir = temporaryFolder(), nodeOptions = "" } = {}) {
  const probes = new HeapProbes();
  const env = { ...probes.env, NODE_OPTIONS: `${probes.env.NODE_OPTIONS} ${nodeOptions}` };
  const config = join(temporaryFolder(), "agent.hcl");
  writeFileSync(config, `bind_addr = "127.0.0.1"\n${hcl}${TEST_DRIVERS}`);
  const { process, http } = await startAgentWith(env, "-config", config, "-data-dir", dataDir);
  onTestFinished(async () => {
    await process.kill();
    probes[Symbol.dispose]();
  });
  return { process, http, dataDir, heapMb: () => probes.liveMb(process.pid) };
}

const isRunning = (allocation: Json) => allocation?.ClientStatus === "running";

async function write(method: string, url: string, body?: object) {
  const answer = await call(method, url, body);
  expect(answer.status, JSON.stringify(answer.body)).toBe(200);
  return answer.body;
}

test("purged jobs are freed from the heap, even after they shared a log entry and were scheduled", async () => {
  const { http, heapMb } = await start(SERVER);
  const ParameterizedJob = { Payload: "required" };
  await write("PUT", `${http}/v1/jobs`, { Job: mockTaskJob("batch", { type: "batch", job: { ParameterizedJob } }) });
  const atRest = await heapMb();
  for (let n = 0; n < 100; n++) {
    const id = `large-${n}`;
    const Constraints = [{ LTarget: "rack", Operand: "=", RTarget: id.padEnd(300_000, "y") }];
    // Concurrent writes share a log entry, and the dispatched job and the namespace stay.
    const [{ EvalID }] = await Promise.all([
      write("PUT", `${http}/v1/jobs`, { Job: largeJob(id, { Constraints }) }),
      write("PUT", `${http}/v1/job/batch/dispatch`, { Payload: btoa("payload ".repeat(20)) }),
      write("PUT", `${http}/v1/namespace/team-${n}`, { Name: `team-${n}` }),
    ]);
    await watchUntil(`${http}/v1/evaluation/${EvalID}`, ({ Status }) => Status === "complete");
    await write("DELETE", `${http}/v1/job/${id}?purge=true`);
  }
  expect((await heapMb()) - atRest).toBeLessThan(KEPT_MB_MAX);
});

test("a server whose heap is nearly full rejects new jobs, and accepts them again after a purge", async () => {
  const { process, http } = await start(SERVER, { nodeOptions: "--max-old-space-size=160" });
  const register = (id: string) => call("PUT", `${http}/v1/jobs`, { Job: largeJob(id) });
  let stored = 0;
  let answer = await register("large-0");
  while (answer.status === 200) answer = await register(`large-${++stored}`);
  expect(answer).toMatchObject({
    status: 500,
    body: expect.stringMatching(/nearly out of memory.*max-old-space-size/),
  });
  expect(stored).toBeGreaterThan(100);
  await process.line(({ level, msg }) => level === "error" && msg.includes("nearly out of memory"));
  // A list must not keep its jobs either.
  expect((await call("GET", `${http}/v1/jobs?namespace=*`)).body).toHaveLength(stored);
  for (let n = 0; n < stored; n++) await write("DELETE", `${http}/v1/job/large-${n}?purge=true`);
  await eventually("a job is taken", () => write("PUT", `${http}/v1/jobs`, { Job: largeJob("again") }));
});

test("a returning node agent runs all jobs placed on it meanwhile, although they exceed one message", async () => {
  const server = await start(SERVER);
  const { rpc } = await server.process.line(({ msg }) => msg === "agent started");
  const client = `client {\n enabled = true\n servers = ["${rpc}"]\n}`;
  const node = await start(client);
  await watchUntil(`${server.http}/v1/nodes`, ([it]) => it?.Status === "ready");
  await node.process.kill();
  // 15 jobs of 4.5 MB, nearly all of it in a group that does not run.
  const task = { Templates: [{ DestPath: "local/large", EmbeddedTmpl: "€".repeat(1_500_000) }] };
  const [idle] = mockTaskJob("", { count: 0, task, group: { Name: "idle" } }).TaskGroups;
  for (let n = 0; n < 15; n++) {
    const job = mockTaskJob(`large-${n}`);
    await write("PUT", `${server.http}/v1/jobs`, { Job: { ...job, TaskGroups: [...job.TaskGroups, idle] } });
  }
  const allocations = `${server.http}/v1/allocations`;
  await watchUntil(allocations, (all) => all.length === 15);
  await start(client, { dataDir: node.dataDir });
  const { body } = await watchUntil(allocations, (all) => all.every(isRunning));
  expect(body).toHaveLength(15);
});

test("exec: input waits at the client until the command reads it", async () => {
  const { http, dataDir, heapMb } = await start(`${SERVER}\nclient { enabled = true }`);
  const config = { command: "/bin/sleep", args: ["600"] };
  await write("PUT", `${http}/v1/jobs`, { Job: mockTaskJob("sleeper", { driver: "raw_exec", config }) });
  const { body } = await watchUntil(`${http}/v1/allocations`, ([it]) => isRunning(it));
  const go = join(dataDir, "go");
  const command = JSON.stringify(["/bin/sh", "-c", `until [ -e ${go} ]; do sleep 0.1; done; wc -c`]);
  const query = new URLSearchParams({ task: "task", command, tty: "false" });
  const socket = new WebSocket(`${http.replace("http", "ws")}/v1/client/allocation/${body[0].ID}/exec?${query}`);
  onTestFinished(() => socket.terminate());
  let stdout = "";
  socket.on("message", (data) => (stdout += atob(JSON.parse(String(data)).stdout?.data ?? "")));
  await once(socket, "open");
  const atRest = await heapMb();
  const message = JSON.stringify({ stdin: { data: Buffer.alloc(2 ** 19).toString("base64") } });
  for (let n = 0; n < 128; n++) socket.send(message);
  socket.send(JSON.stringify({ stdin: { close: true } }));
  // The agent pings a client that it holds back.
  await once(socket, "ping", { signal: AbortSignal.timeout(DEADLINE_MS) });
  expect((await heapMb()) - atRest).toBeLessThan(24);
  writeFileSync(go, "");
  const [code] = await once(socket, "close");
  expect([code, stdout.trim()]).toEqual([1000, String(64 * 2 ** 20)]);
  await write("DELETE", `${http}/v1/job/sleeper`);
  await watchUntil(`${http}/v1/allocations`, ([it]) => it.ClientStatus === "complete");
});
