// Singletons on real servers, node agents and task processes. The tasks write down when they ran, and are judged by that.
import { eventually } from "@steppe/runtime/internal";
import { afterAll, afterEach, beforeAll, describe, expect, test } from "vitest";
import type { Json } from "../support/api.ts";
import {
  api,
  BEAT,
  cleanUp,
  cluster,
  deployStable,
  LOOP,
  type Parts,
  REGIONS,
  request,
  runs,
  singletonJob,
  start,
  undoAll,
  untilRanIn,
} from "./singleton-cluster.ts";

let id = "";

const jobOf = (parts?: Parts) => singletonJob(id, parts);
const statusIn = async (region: string) => (await api(region, "GET", `job/${id}/regions`)).Singleton;
const untilStatus = (region: string, status: object) =>
  eventually(async () => expect(await statusIn(region)).toMatchObject(status));

async function expectRisingEpochs() {
  const epochs = (await runs()).map(({ epoch }) => epoch);
  expect(epochs).toEqual([...new Set(epochs)].sort((a, b) => a - b));
}

describe("three regions and a witness", () => {
  beforeAll(() => start({ regions: [...REGIONS, { name: "sa", clients: 0 }] }));
  afterAll(() => cluster?.close());
  afterEach(() => cleanUp(id));

  test("a singleton starts in its first region, and a handover or drain stops it before it starts elsewhere", async () => {
    id = "moved";
    await api("ap", "PUT", "jobs", jobOf());
    await untilRanIn("us");
    await untilStatus("sa", { Status: "held", Holder: "us", Epoch: (await runs())[0]?.epoch });

    await api("eu", "PUT", `job/${id}/handover`, { To: "ap" });
    await untilRanIn("us", "ap");
    await untilStatus("us", { Holder: "ap", Reason: expect.stringContaining("an operator") });
    expect((await request("us", "PUT", `job/${id}/handover`, { To: "sa" })).text).toContain("not in its multiregion");

    await api("ap", "PUT", "operator/region/ap/drain");
    await untilRanIn("us", "ap", "us");
    await eventually(async () => expect((await api("ap", "GET", "operator/region/ap")).Status).toBe("drained"));
    await eventually(async () =>
      expect(await api("eu", "GET", `job/${id}/regions`)).toMatchObject({ Status: "healthy", Total: 1 }),
    );
    await expectRisingEpochs();
  });

  test("a first version that crashes is not stable in any region", async () => {
    id = "broken";
    const { Job } = jobOf({ script: `${BEAT}; exit 1` });
    Object.assign(Job.TaskGroups[0] ?? {}, { RestartPolicy: { Attempts: 0, Mode: "fail" } });
    await api("eu", "PUT", "jobs", { Job });
    const allocations = () => api("us", "GET", `job/${id}/allocations`);
    await eventually(async () => expect(await allocations()).toMatchObject([{ DeploymentStatus: { Healthy: false } }]));
    for (const name of REGIONS) expect(await api(name, "GET", `job/${id}`), name).toMatchObject({ Stable: false });
    expect(await api("us", "GET", `job/${id}/deployment`)).toMatchObject({ Status: "running" });
  });

  test("an update and a stop do not overlap, and a job that starts again begins in its first region", async () => {
    id = "updated";
    const script = `trap 'for i in 1 2 3 4 5; do ${BEAT}; sleep 0.2; done; exit' INT TERM; ${LOOP}`;
    await api("us", "PUT", "jobs", jobOf({ script }));
    await untilRanIn("us");
    await api("us", "PUT", `job/${id}/handover`, {});
    await untilRanIn("us", "eu");
    await api("us", "PUT", "jobs", jobOf({ script, version: "2" }));
    await untilRanIn("us", "eu", "eu");
    for (const name of REGIONS)
      await eventually(async () =>
        expect(await api(name, "GET", `job/${id}`)).toMatchObject({ Version: 1, Stable: true }),
      );

    await api("ap", "DELETE", `job/${id}?global=true&purge=true`);
    await eventually(async () => expect(await cluster.liveAllocations("eu")).toEqual([]));
    await api("ap", "PUT", "jobs", jobOf({ script, version: "3" }));
    await untilRanIn("us", "eu", "eu", "us");
    expect((await runs()).map(({ version }) => version)).toEqual(["1", "1", "2", "3"]);
  });

  test("a partitioned holder that ignores signals is killed before the next starts, and nothing moves back", async () => {
    id = "partitioned";
    const parts = { script: `trap '' INT TERM; ${LOOP}`, regions: ["us", "eu"] };
    await api("us", "PUT", "jobs", jobOf({ ...parts, meta: { steppe_failover_voters: "us,eu,sa" } }));
    await untilRanIn("us");
    // The status lasts only until the lease expires, however long the fault takes to be reported.
    await Promise.all([cluster.apply("cut us"), untilStatus("eu", { Status: "unreachable", Holder: "us" })]);
    await untilRanIn("us", "eu");
    await untilStatus("sa", { Status: "held", Holder: "eu", Reason: 'the lease of region "us" expired' });

    await undoAll();
    await untilStatus("us", { Voters: Array(3).fill({ Status: "granted", Holder: "eu" }) });
    await untilRanIn("us", "eu");
    await expectRisingEpochs();
  });

  test("a lost voter disturbs nothing, and without a majority nothing runs until it is back", async () => {
    id = "outvoted";
    await api("us", "PUT", "jobs", jobOf());
    await untilRanIn("us");
    await cluster.apply("cut eu");
    await untilStatus("eu", { Status: "unknown" });
    await cluster.apply("cut ap");
    await eventually(async () => expect(await cluster.liveAllocations("us")).toEqual([]));
    await untilStatus("us", { Status: "unknown", Reason: "only 1 of 3 voters respond" });
    await untilRanIn("us");

    await undoAll();
    await eventually(async () => expect((await runs()).length).toBe(2));
    await expectRisingEpochs();
  });

  test("a periodic singleton launches once per scheduled time, and reports launches missed in an outage", async () => {
    id = "periodic";
    const job = { Type: "batch", Periodic: { Enabled: true, SpecType: "cron", Spec: "*/3 * * * * * *" } };
    await api("eu", "PUT", "jobs", jobOf({ script: BEAT, job }));
    await eventually(async () => expect((await runs()).length).toBeGreaterThan(1));
    expect((await request("eu", "PUT", `job/${id}/periodic/force`)).text).toContain('granted to region "us"');
    await cluster.apply("cut us");
    await eventually(async () =>
      expect((await runs()).filter(({ region }) => region === "eu").length).toBeGreaterThan(1),
    );
    await undoAll();

    const launches = async () => (await runs()).map(({ job }) => Number(job?.split("-").at(-1)));
    const lastTime = Math.max(...(await launches()));
    // A launch may start after a later one.
    const times = await eventually(async () => {
      const times = await launches();
      const { Missed } = await statusIn("eu");
      const isMissed = (time: number) =>
        Missed.some(({ From, To }: Json) => From <= time * 1e9 + 1e6 && time * 1e9 - 1e6 <= To);
      for (let time = Math.min(...times); time < lastTime; time += 3)
        expect(times.includes(time) || isMissed(time), `${time} in ${JSON.stringify(Missed)}`).toBe(true);
      return times;
    });
    expect(times).toEqual([...new Set(times)]);
  });

  test("a launch that a node drain stops is reported as missed", async () => {
    id = "drained";
    const Periodic = { Enabled: true, SpecType: "cron", Spec: "0 0 1 1 *" };
    await api("us", "PUT", "jobs", jobOf({ job: { Type: "batch", Periodic } }));
    await untilStatus("us", { Status: "held" });
    await api("us", "PUT", `job/${id}/periodic/force`);
    await untilRanIn("us");
    const [{ NodeID }] = await api("us", "GET", `allocations?prefix=${(await runs())[0]?.alloc}`);
    await api("us", "PUT", `node/${NodeID}/drain`, { DrainSpec: { Deadline: -1 } });
    await untilStatus("us", { Missed: [{ Reason: "it was stopped before its end: its node was drained" }] });
    await eventually(async () => expect((await api("us", "GET", `node/${NodeID}`)).Drain).toBe(false));
    await api("us", "PUT", `node/${NodeID}/eligibility`, { Eligibility: "eligible" });
  });

  test("a job's voters and singleton setting can change only while the job is stopped", async () => {
    id = "changed";
    const meta = { steppe_failover_voters: "us,eu,sa" };
    await api("us", "PUT", "jobs", jobOf());
    await untilRanIn("us");
    const replaced = jobOf({ regions: ["eu", "us"], meta });
    expect((await request("us", "PUT", "jobs", replaced)).text).toContain("can change only after a global stop");
    const ordinary = jobOf({ meta: { steppe_singleton: "false" } });
    expect((await request("eu", "PUT", "jobs", ordinary)).text).toContain("stop it with -global first");

    await api("us", "DELETE", `job/${id}?global=true`);
    await untilStatus("us", { Status: "free", Reason: "the job is stopped" });
    await api("us", "PUT", "jobs", replaced);
    await untilRanIn("us", "eu");
    await untilStatus("ap", { Voters: ["eu", "sa", "us"].map((Region) => ({ Region, Status: "granted" })) });
    await expectRisingEpochs();
  });

  test("after an update that fits no node, the job is degraded, and a successor starts the proved version", async () => {
    id = "misspelt";
    await deployStable(id);
    const Constraints = [{ LTarget: `\${attr.kernel.name}`, Operand: "=", RTarget: "linxu" }];
    await api("us", "PUT", "jobs", { Job: { ...jobOf({ version: "2" }).Job, Constraints } });
    const holder = {
      Job: { Unplaceable: true, RunningVersions: [0] },
      Remedy: expect.stringContaining("fits no node"),
    };
    await eventually(async () =>
      expect(await api("eu", "GET", `job/${id}/regions`)).toMatchObject({
        Status: "degraded",
        Regions: [holder, {}, {}],
      }),
    );

    await cluster.crash("us");
    await untilRanIn("us", "eu");
    expect((await runs()).map(({ version }) => version)).toEqual(["1", "1"]);
  });

  test("a stop or a purge in one region does not let the job run there without its lease", async () => {
    id = "stopped";
    await deployStable(id);
    const ordinary = jobOf({ meta: { steppe_singleton: "false" } });
    const local = { Job: { ...ordinary.Job, Multiregion: undefined, Meta: {} } };
    for (const query of ["", "?purge=true"]) {
      await api("us", "DELETE", `job/${id}${query}`);
      await untilRanIn("us", "eu");
      for (const body of [ordinary, local])
        expect((await request("us", "PUT", "jobs", body)).text).toContain("stop it with -global first");
    }
  });
});
