// What a real server keeps of work that has ended, and what it does when the state outgrows its heap.
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { call, eventually, watchUntil } from "../kit/api.ts";
import { HeapProbes } from "../kit/heap.ts";
import { largeJob, mockTaskJob } from "../kit/jobs.ts";
import { startAgentWith } from "../kit/steppe.ts";

const TIMEOUT_MS = 60_000;
/** The event buffer's limit. Its estimate counts these texts twice, which leaves room for the other buffers. */
const KEPT_MB_MAX = 64;

async function startServer(nodeOptions = "") {
  const probes = new HeapProbes();
  const dataDir = mkdtempSync(join(tmpdir(), "steppe-memory-"));
  const env = { ...probes.env, NODE_OPTIONS: `${probes.env.NODE_OPTIONS} ${nodeOptions}` };
  const { process, http } = await startAgentWith(env, "-server", "-bootstrap-expect", "1", "-data-dir", dataDir);
  onTestFinished(async () => {
    await process.kill();
    probes[Symbol.dispose]();
    rmSync(dataDir, { recursive: true, force: true, maxRetries: 3 });
  });
  return { process, http, heapMb: () => probes.liveMb(process.pid) };
}

async function write(method: string, url: string, body?: object) {
  const answer = await call(method, url, body, { timeoutMs: TIMEOUT_MS });
  expect(answer.status, JSON.stringify(answer.body)).toBe(200);
  return answer.body;
}

test("purged jobs leave the heap, whatever was written beside them or asked of the scheduler", async () => {
  const { http, heapMb } = await startServer();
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
    await watchUntil(`${http}/v1/evaluation/${EvalID}`, ({ Status }) => Status === "complete", TIMEOUT_MS);
    await write("DELETE", `${http}/v1/job/${id}?purge=true`);
  }
  expect((await heapMb()) - atRest).toBeLessThan(KEPT_MB_MAX);
});

test("a server whose heap is nearly full refuses new jobs, and takes them again after a purge", async () => {
  const { process, http } = await startServer("--max-old-space-size=160");
  const register = (id: string) => call("PUT", `${http}/v1/jobs`, { Job: largeJob(id) }, { timeoutMs: TIMEOUT_MS });
  let stored = 0;
  let answer = await register("large-0");
  while (answer.status === 200) answer = await register(`large-${++stored}`);
  expect(answer).toMatchObject({
    status: 500,
    body: expect.stringMatching(/nearly out of memory.*max-old-space-size/),
  });
  expect(stored).toBeGreaterThan(100);
  await process.line(({ level, msg }) => level === "error" && msg.includes("nearly out of memory"), TIMEOUT_MS);
  // A list must not keep its jobs either.
  expect((await call("GET", `${http}/v1/jobs?namespace=*`)).body).toHaveLength(stored);
  for (let n = 0; n < stored; n++) await write("DELETE", `${http}/v1/job/large-${n}?purge=true`);
  await eventually("a job is taken", TIMEOUT_MS, () => write("PUT", `${http}/v1/jobs`, { Job: largeJob("again") }));
});
