// A node agent whose wall clock is wrong, in virtual time. The step clock has the region's time.
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { HOUR, MILLISECOND, SECOND } from "@steppe/model";
import { type Job, RestartPolicy, UpdateStrategy } from "@steppe/proto";
import { createRandom } from "@steppe/runtime";
import { describe, expect, onTestFinished, test } from "vitest";
import { assignedTo, jobOf, silent } from "../testing/fixtures.ts";
import { createRegionData } from "../testing/region-data.ts";
import { createServerDouble } from "../testing/server-double.ts";
import { createStepClock, settle } from "../testing/step-clock.ts";
import { createAgent, type NodeAgent } from "./agent.ts";

const YEAR = 365 * 24 * HOUR;

function world() {
  const [clock, server] = [createStepClock(), createServerDouble()];
  const dataDir = mkdtempSync(join(tmpdir(), "steppe-clock-"));
  const machine = { skewNs: 0, bootMs: 0, seenSkewNs: 0 };
  const startNs = clock.wallNs();
  let agent: NodeAgent | undefined;
  server.time = clock.wallNs;
  onTestFinished(async () => {
    await Promise.all([agent?.stop(), clock.advance(5000)]);
    rmSync(dataDir, { recursive: true });
  });
  const stop = () => Promise.all([agent?.stop(), clock.advance(0)]);
  async function start() {
    agent = createAgent({
      config: { servers: ["a"], dataDir, hostEnv: {}, drivers: ["mock_driver"] },
      connect: server.connect,
      reads: createRegionData().reads,
      clock: { ...clock, wallNs: () => clock.wallNs() + machine.skewNs },
      uptimeMs: () => clock.monotonicMs() - machine.bootMs,
      onSkew: (skewMs) => Object.assign(machine, { seenSkewNs: skewMs * MILLISECOND }),
      random: createRandom(),
      logger: silent,
    });
    void agent.start();
    await settle();
  }
  async function run(job: Job) {
    await start();
    server.assign(job, [{ ...assignedTo(job), DeploymentID: "d" }]);
    await settle();
  }
  function reboot() {
    const file = join(dataDir, "client/clock.json");
    writeFileSync(file, JSON.stringify({ ...JSON.parse(readFileSync(file, "utf8")), bootId: "earlier" }));
    machine.bootMs = clock.monotonicMs();
  }
  const report = () => [...server.updates.values()][0];
  const secondsAt = (ns = 0) => Math.round((ns - startNs) / SECOND);
  return { clock, server, machine, start, stop, run, reboot, report, secondsAt };
}

function job(Config: object, group: Partial<Job["TaskGroups"][number]>): Job {
  const given = jobOf([{ Config: { run_for: "1h", ...Config } }]);
  return { ...given, TaskGroups: given.TaskGroups.map((it) => ({ ...it, ...group })) };
}

const Update = UpdateStrategy.create({ MinHealthyTime: 10 * SECOND, HealthyDeadline: 30 * SECOND });

describe.each([3 * HOUR, -3 * HOUR, YEAR, -YEAR])("a clock that is off by %i ns", (skewNs) => {
  test.each([
    ["goes wrong", 0, skewNs],
    ["is corrected", skewNs, 0],
    ["stays wrong", skewNs, skewNs],
  ])("and %s: health comes after min_healthy_time, and is reported in the region's time", async (_, first, then) => {
    const { clock, machine, run, report, secondsAt } = world();
    machine.skewNs = first;
    await run(job({}, { Update }));
    await clock.advance(3000);
    machine.skewNs = then;
    await clock.advance(8000);
    const { DeploymentStatus: health, TaskStates } = report() ?? expect.unreachable();
    expect([health?.Healthy, secondsAt(health?.Timestamp), secondsAt(TaskStates.main?.StartedAt)]).toEqual([
      true,
      10,
      0,
    ]);
    expect(machine.seenSkewNs).toBe(then);
  });

  test("for a moment gives a failing task no further attempts", async () => {
    const { clock, machine, run, report, secondsAt } = world();
    const policy = RestartPolicy.create({ Attempts: 1, Interval: HOUR, Delay: MILLISECOND, Mode: "fail" });
    await run(job({ run_for: "2s", exit_code: 1 }, { RestartPolicy: policy }));
    await clock.advance(3000);
    machine.skewNs = skewNs;
    await clock.advance(2000);
    const task = report()?.TaskStates.main;
    expect([task?.Failed, task?.Restarts, secondsAt(task?.FinishedAt)]).toEqual([true, 1, 4]);
  });

  test.each(["restart", "reboot"])("after a %s: max_run_duration ends on time, and old times stay", async (what) => {
    const { clock, server, machine, run, start, stop, reboot, report, secondsAt } = world();
    await run(job({}, { MaxRunDuration: 20 * SECOND }));
    await clock.advance(5000);
    await stop();
    await clock.advance(4000);
    machine.skewNs = skewNs;
    if (what === "reboot") reboot();
    // Without a reboot, the node needs no server to know how long it was away.
    else server.intercept = (method) => (method === "updateAllocations" ? undefined : expect.unreachable());
    await start();
    await clock.advance(12_000);
    const task = report()?.TaskStates.main;
    expect([secondsAt(task?.StartedAt), secondsAt(task?.FinishedAt)]).toEqual([0, 20]);
  });
});

test("when the region's time is set back, durations go on, and reports follow it", async () => {
  const { clock, server, run, report, secondsAt } = world();
  server.time = () => clock.wallNs() + YEAR;
  await run(job({}, { Update }));
  server.time = clock.wallNs;
  await clock.advance(11_000);
  expect(secondsAt(report()?.DeploymentStatus?.Timestamp)).toBe(10);
});

test("a slow response is no skew, and moves no reported time", async () => {
  const { clock, server, machine, run, report, secondsAt } = world();
  const connect = server.connect;
  Object.assign(server, {
    connect: (address: string) => {
      const real = connect(address);
      const heartbeat: typeof real.heartbeat = async (...given) =>
        (await Promise.all([real.heartbeat(...given), clock.after(4000)]))[0];
      return { ...real, heartbeat };
    },
  });
  await run(job({}, { Update }));
  await clock.advance(11_000);
  expect([machine.seenSkewNs, secondsAt(report()?.TaskStates.main?.StartedAt)]).toEqual([0, 0]);
});
