// A simulated node must reach the same results as the real allocation runner.
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { JOB_TYPES } from "@steppe/model";
import { type AllocationUpdate, type Job, Node, type Task, type TaskGroup } from "@steppe/proto";
import { describe, expect, onTestFinished, test } from "vitest";
import { AllocRunner } from "../alloc/runner.ts";
import { AllocationStore } from "../alloc/store.ts";
import { createMockDriver } from "../drivers/mock-driver.ts";
import { assignedTo, fixedJitter, jobOf, noLeases, silent } from "../testing/fixtures.ts";
import { createRegionData } from "../testing/region-data.ts";
import { createStepClock } from "../testing/step-clock.ts";
import { groupBehaviour, updateOf } from "./behaviour.ts";

async function reallyRun(job: Job, DeploymentID: string, forMs: number): Promise<AllocationUpdate> {
  const clock = createStepClock();
  const dir = mkdtempSync(join(tmpdir(), "steppe-behaviour-"));
  const unused = () => Promise.reject(new Error("not used"));
  const runner = new AllocRunner(assignedTo(job, 0, { DeploymentID }), job, {
    node: Node.create({ ID: "n" }),
    region: "global",
    allocDir: join(dir, "alloc"),
    hostEnv: {},
    networks: { own: undefined, cni: undefined },
    maxKillTimeoutMs: 30_000,
    ...noLeases,
    drivers: new Map([["mock_driver", createMockDriver(clock)]]),
    probe: unused,
    store: new AllocationStore(dir, silent),
    reads: createRegionData().reads,
    sign: unused,
    report: () => {},
    clock,
    random: fixedJitter(),
    logger: silent,
  });
  onTestFinished(() => {
    runner.detach();
    rmSync(dir, { recursive: true });
  });
  await runner.start();
  await clock.advance(0);
  await clock.advance(forMs - 1);
  expect(runner.terminal).toBe(false);
  await clock.advance(1);
  return runner.currentUpdate();
}

function outcome({ ClientStatus, ClientDescription, TaskStates }: AllocationUpdate): object {
  const tasks = Object.entries(TaskStates).map(([name, it]) => [name, it.State, it.Failed, it.StartedAt !== 0]);
  return { ClientStatus, ClientDescription, tasks };
}

const task = (Name: string, run_for: string, exit_code = 0): Partial<Task> => ({
  Name,
  Config: { run_for, exit_code },
});
const hook = (Hook: string, of: Partial<Task>, Sidecar = false): Partial<Task> => ({
  ...of,
  Lifecycle: { Hook, Sidecar },
});
const MAIN = task("main", "1m");

describe.each(JOB_TYPES)("a simulated and a real node agree on a %s job", (Type) => {
  test.each<[name: string, tasks: Partial<Task>[], group?: Partial<TaskGroup>, deployment?: string]>([
    ["that exits with 0", [MAIN]],
    ["that fails before min_healthy_time", [task("main", "5s", 1)]],
    ["with a failing sibling", [MAIN, task("other", "20s", 1)]],
    ["with a leader", [MAIN, { ...task("leader", "20s"), Leader: true }]],
    ["with hooks", [MAIN, hook("prestart", task("before", "2s")), hook("poststop", task("after", "3s"))]],
    ["with a failing prestart task", [MAIN, hook("prestart", task("before", "2s", 1))]],
    ["that misses healthy_deadline", [MAIN, hook("prestart", task("before", "6m"))]],
    ["with a sidecar", [MAIN, hook("prestart", task("proxy", "1h"), true)]],
    ["with manual health", [MAIN], { Update: { HealthCheck: "manual" } }],
    ["that migrates outside a deployment", [MAIN], { Update: { HealthCheck: "manual" }, Migrate: {} }, ""],
  ])("%s", async (_, tasks, group = { Update: {} }, deployment = "d") => {
    const job = jobOf(tasks, { Type }, group);
    const { running, ended, runForMs = 0 } = groupBehaviour(job, "web", deployment !== "");
    const real = await reallyRun(job, deployment, runForMs);
    expect(outcome(updateOf(ended, 1, 2))).toEqual(outcome(real));
    expect(running.healthy).toBe(real.DeploymentStatus?.Healthy);
  });
});
