// These tests use real processes and the real clock, so they wait for conditions.
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { AllocationUpdate, Job } from "@steppe/proto";
import { createClock, createRandom } from "@steppe/runtime";
import { eventually } from "@steppe/runtime/internal";
import { processStart } from "@steppe/runtime/process-stat";
import { afterEach, beforeEach, expect, test } from "vitest";
import { assignedTo, jobOf, silent } from "../testing/fixtures.ts";
import { createRegionData } from "../testing/region-data.ts";
import { createServerDouble, type ServerDouble } from "../testing/server-double.ts";
import { createAgent, type NodeAgent } from "./agent.ts";

let server: ServerDouble;
let dir: string;
let agents: NodeAgent[];

beforeEach(() => {
  server = createServerDouble();
  dir = mkdtempSync(join(tmpdir(), "steppe-agent-"));
  agents = [];
});
afterEach(async () => {
  await Promise.all(agents.map((agent) => agent.stop({ drain: true })));
  rmSync(dir, { recursive: true });
});

async function startAgent(): Promise<NodeAgent> {
  const agent = createAgent({
    config: { servers: ["a"], dataDir: dir, hostEnv: { PATH: process.env.PATH ?? "" } },
    connect: server.connect,
    reads: createRegionData().reads,
    clock: createClock(),
    random: createRandom(),
    logger: silent,
  });
  agents.push(agent);
  await agent.start();
  return agent;
}

const update = (n: number) => server.updates.get(assignedTo(rawJob(""), n).ID) as AllocationUpdate | undefined;
const status = (n: number) => update(n)?.ClientStatus;
const until = (check: () => void) => eventually(check);

function rawJob(script: string): Job {
  return jobOf([{ Driver: "raw_exec", Config: { command: "/bin/sh", args: ["-c", script] } }], { Type: "batch" });
}

test("a restarted agent recovers a running process, and the exit code of one that ended meanwhile", async () => {
  const first = await startAgent();
  const job = rawJob(
    `echo $$ > "$NOMAD_TASK_DIR/pid"; [ "$NOMAD_ALLOC_INDEX" = 0 ] && exec sleep 300
    until [ -e "${dir}/exit" ]; do sleep 0.05; done; exit 6`,
  );
  server.assign(job, [assignedTo(job, 0), assignedTo(job, 1)]);
  const pidOf = (n: number) =>
    Number(readFileSync(join(dir, "alloc", assignedTo(job, n).ID, "main/local/pid"), "utf8"));
  await until(() =>
    expect([status(0), status(1), pidOf(0) > 0, pidOf(1) > 0]).toEqual(["running", "running", true, true]),
  );
  await first.stop();
  writeFileSync(join(dir, "exit"), "");
  const pid = pidOf(0);
  await until(() => expect(processStart(pidOf(1))).toBeUndefined());
  expect(processStart(pid)).toBeDefined();

  server.updates.clear();
  const second = await startAgent();
  await until(() => expect([status(0), status(1)]).toEqual(["running", "failed"]));
  expect(update(1)?.TaskStates.main?.Events.map((event) => event.DisplayMessage)).toContain("Exit Code: 6");
  await second.stop({ drain: true });
  expect(processStart(pid)).toBeUndefined();
});
