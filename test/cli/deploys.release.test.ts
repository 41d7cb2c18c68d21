// Every command that monitors a multiregion deploy ends with its true result, and the remedies work as printed.
import { eventually } from "@steppe/runtime/internal";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { api, cluster, REGIONS, start } from "../failover/failover-cluster.ts";
import { App, adviceIn, expectEnd, type } from "./deploys.ts";

const FAILOVER = { Meta: { steppe_failover_after: "3s", steppe_failback_after: "2s" } };

beforeAll(() => start());
afterAll(() => cluster?.close());

const deploymentIn = async (app: App, region: string) => (await app.call(region, "GET", "/deployment")).ID;

describe.concurrent("a failure, and retries before and after its cause is mended", () => {
  const cases = REGIONS.flatMap((region) =>
    ["", "fail_all", "fail_local"].flatMap((onFailure) =>
      [true, false].map((AutoRevert) => ({ region, onFailure, AutoRevert })),
    ),
  );
  test.each(cases)(
    "in $region, on_failure $onFailure, auto_revert $AutoRevert",
    async ({ region, onFailure, AutoRevert }) => {
      const app = new App(`${region}-${onFailure}-${AutoRevert}`, { onFailure, update: { AutoRevert } });
      await app.breakIn(region);
      await expectEnd(app.run(1), 0);
      for (const _ of ["first try", "retry"]) await expectEnd(app.run(2), 1, new RegExp(`" failed in .*${region}`));
      await app.mendIn(region);
      await expectEnd(app.run(2), 0);
      expect(await app.running()).toBe("2 2 2");
      await type(`steppe job stop -global -purge -detach ${region}-${onFailure}-${AutoRevert}`);
    },
  );
});

describe.concurrent("other jobs and commands", () => {
  test.each([
    ["service", {}],
    ["system", { Type: "system" }],
    ["batch", { Type: "batch" }],
    ["failover", FAILOVER],
  ])("a %s job's first version is retried", async (name, job) => {
    const app = new App(`first-${name}`, { job });
    await app.breakIn("eu");
    await expectEnd(app.run(2, {}, "-region ap"), 1, "failed in eu");
    await app.mendIn("eu");
    await expectEnd(app.run(2, {}, "-region ap"), 0, "succeeded in all regions");
    if (name !== "batch") await app.untilRunning("2 2 2");
  });

  test.each([
    ["restarts", { RestartPolicy: { Attempts: 1000, Interval: 3600e9, Delay: 5e8, Mode: "delay" } }],
    ["is rescheduled", { ReschedulePolicy: { Unlimited: true, Delay: 3600e9, DelayFunction: "constant" } }],
  ])("a first version whose task %s is retried", async (name, group) => {
    const app = new App(`first-${name.replace(" ", "-")}`, { group, update: { HealthyDeadline: 5e9 } });
    await app.breakIn("eu");
    for (const _ of ["first try", "retry"]) await expectEnd(app.run(2), 1, "failed in eu");
    await app.mendIn("eu");
    await expectEnd(app.run(2), 0);
    expect(await app.running()).toBe("2 2 2");
  });

  test("a multiregion block with one region is retried", async () => {
    const app = new App("one-region", { regions: ["eu"] });
    await app.breakIn("eu");
    for (const _ of ["first try", "retry"]) await expectEnd(app.run(2), 1);
    await app.mendIn("eu");
    await expectEnd(app.run(2), 0);
    expect(await app.running(["eu"])).toBe("2");
  });

  test("an unhealthy version can be failed as printed", async () => {
    const group = { ReschedulePolicy: { Unlimited: true, Delay: 3600e9, DelayFunction: "constant" } };
    const app = new App("slow", { group, update: { ProgressDeadline: 600e9 } });
    await app.breakIn("us");
    await expectEnd(app.run(1), 0);
    const running = app.run(2);
    await type(
      await Promise.race([app.advice("deployment fail"), running.then((it) => expect.unreachable(it.output))]),
    );
    await expectEnd(running, 1, "Deployment marked as failed");
  });

  test("a job without deployments succeeds once every region has placed it", async () => {
    const app = new App("plain", { update: { MaxParallel: 0 } });
    await expectEnd(app.run(1), 0, 'Region "ap": registered, needs no deployment');
    await app.untilRunning("1 1 1");
    const Regions = [{ Name: "us" }, { Name: "eu", Datacenters: ["nowhere"] }];
    await expectEnd(
      new App("nowhere", { update: { MaxParallel: 0 }, job: { Multiregion: { Regions } } }).run(1),
      2,
      "incomplete in eu (unplaced)",
    );
  });

  test("job run -wait gives the result of a batch job in one region", async () => {
    const app = new App("migration", { regions: [], job: { Type: "batch" } });
    await app.breakIn("us");
    await expectEnd(app.run(1, {}, "-wait"), 0, "succeeded in us");
    await expectEnd(app.run(2, {}, "-wait"), 1, /Exit Code: 1.*failed in us/s);
    await expectEnd(app.run(3), 0);
    await expectEnd(app.run(3, {}, "-wait -detach"), 1, "-wait cannot be combined with -detach");
  });

  test("a periodic job, and one that does not name the agent's region", async () => {
    const job = { Type: "batch", Periodic: { Enabled: true, Spec: "0 0 1 1 *", SpecType: "cron" } };
    await expectEnd(new App("yearly", { job }).run(1), 0, /succeeded in all regions.*Job registration successful/s);
    await expectEnd(new App("away", { regions: ["eu", "ap"] }).run(1), 0, "succeeded in all regions");
  });

  test("job run waits for canaries, and their promotion can be typed", async () => {
    const app = new App("canary", { update: { Canary: 1 } });
    await expectEnd(app.run(1), 0);
    await expectEnd(type("steppe job scale -region eu canary 2"), 0);
    const running = app.run(2, {}, "-preserve-counts");
    const promoting = type(await app.advice("deployment promote -region=us"), "ap");
    await app.advice("deployment promote -region=eu");
    expect(await expectEnd(type("steppe job promote -global canary"), 0, "succeeded in all regions")).not.toContain(
      "lowers",
    );
    await expectEnd(running, 0, "await promotion");
    await expectEnd(promoting, 0);
    expect(await app.running()).toBe("2 22 2");
  });

  test("a global promotion does not warn about a count that it keeps", async () => {
    const app = new App("scaled-canary", { update: { Canary: 1 } });
    await expectEnd(app.run(1), 0);
    await expectEnd(app.run(2, {}, "-detach"), 0);
    await app.advice("deployment promote");
    await expectEnd(type("steppe job scale -region eu scaled-canary 2"), 0);
    expect(await expectEnd(type("steppe job promote -global scaled-canary"), 0)).not.toContain("lowers");
    expect(await app.running()).toBe("2 22 2");
  });

  test("deployment status -monitor learns of a later region's failure, and unblock can be typed", async () => {
    const app = new App("monitored", { update: { AutoRevert: true } });
    await app.breakIn("ap");
    await expectEnd(app.run(1), 0);
    const first = await deploymentIn(app, "us");
    await expectEnd(app.run(2, {}, "-detach"), 0);
    await eventually(async () => expect(await deploymentIn(app, "us")).not.toBe(first));
    await expectEnd(type(`steppe deployment status -monitor ${await deploymentIn(app, "us")}`), 1, "failed in ap");
    await expectEnd(type(`steppe deployment status -monitor ${first}`), 0);
    await expectEnd(type(await app.advice("deployment unblock -region=eu")), 0);
    expect((await app.call("eu", "GET", "/deployment")).Status).toBe("successful");
    await expectEnd(type(await app.advice("job revert")), 0);
    expect(await app.running()).toBe("1 1 1");
  });

  test("health says that the regions rolled back", async () => {
    const app = new App("rolled-back", { onFailure: "fail_all", update: { AutoRevert: true } });
    await app.breakIn("us");
    await expectEnd(app.run(1), 0);
    await expectEnd(app.run(2), 1);
    await eventually(() =>
      expectEnd(
        type("steppe job status rolled-back"),
        0,
        "healthy: 3/3 running (us rolled back, eu rolled back, ap rolled back)",
      ),
    );
  });

  test("a later registration, a stop and a purge each end the wait; resume can be typed", async () => {
    const app = new App("overtaken", { update: { Canary: 1 } });
    await expectEnd(app.run(1), 0);
    const second = app.run(2);
    await app.advice("deployment promote");
    const third = app.run(3);
    await expectEnd(second, 1, "superseded");
    await app.advice("deployment promote");
    await expectEnd(type(`steppe deployment pause ${await deploymentIn(app, "us")}`), 0);
    const resumed = type(await app.advice("deployment resume"));
    await app.advice("deployment promote");
    await type("steppe job stop -region ap overtaken");
    for (const it of [third, resumed]) await expectEnd(it, 1, "failed in ap (stopped)");
    const fourth = app.run(4);
    await eventually(async () => expect(await app.running(["us"])).toContain("4"));
    await type("steppe job stop -global -purge overtaken");
    await expectEnd(fourth, 1);
  });

  test("the printed scaling and plan commands work", async () => {
    const app = new App("large", { regions: ["us", "eu"], job: { Constraints: [{ Operand: "distinct_hosts" }] } });
    const plan = await expectEnd(type(`steppe job plan -region eu -json ${await app.file(1)}`), 1);
    await expectEnd(type(/steppe job run .*/.exec(plan)?.[0] ?? ""), 0);
    const plain = new App("larger", {
      regions: ["us", "eu"],
      update: { MaxParallel: 0 },
      job: { Constraints: [{ Operand: "distinct_hosts" }] },
    });
    await expectEnd(plain.run(1), 0);
    await expectEnd(type("steppe job scale -region eu larger 3"), 2);
    await expectEnd(type(await plain.advice("job scale")), 0);
    expect((await plain.call("eu", "GET")).TaskGroups[0].Count).toBe(1);
  });

  test("a region that refuses the job fails the deploy, and the printed commands create what it lacks", async () => {
    await api("us", "PUT", "namespace/team", { Name: "team" });
    await api("us", "PUT", "node/pool/gpu", { Name: "gpu" });
    const app = new App("refused", { regions: ["us", "eu"], namespace: "team", onFailure: "fail_all", job: FAILOVER });
    const output = await expectEnd(app.run(1), 1, 'Region "eu": refused');
    await expectEnd(type(adviceIn(output, "namespace apply")), 0);
    await expectEnd(app.run(1), 0);
    const pooled = new App("pooled", { regions: ["us", "eu"], job: { ...FAILOVER, NodePool: "gpu" } });
    await expectEnd(type(adviceIn((await pooled.run(1, {}, "-detach")).output, "node pool apply")), 0);
    await api("eu", "GET", "node/pool/gpu");
  });

  test("a stopped job stays stopped when it is edited, and a revert to a stopped version stops", async () => {
    const app = new App("edited", { maxParallel: 0, job: FAILOVER });
    const edit = async (region: string, VERSION: string) => {
      const Job = await app.call(region, "GET");
      Job.TaskGroups[0].Tasks[0].Env.VERSION = VERSION;
      await app.call(region, "PUT", "", { Job });
    };
    await expectEnd(app.run(1, { job: { Stop: true } }), 0, "is stopped in all regions");
    await expectEnd(app.run(1, { job: {} }), 0);
    await type("steppe job stop -region eu edited");
    await edit("eu", "2");
    await app.untilRunning("2 - 2");
    await expectEnd(type("steppe job start -region eu edited"), 0);
    await app.untilRunning("2 2 2");
    expect(await expectEnd(type("steppe job status edited"), 0)).not.toContain("differs");
    await type("steppe job stop -global edited");
    await edit("ap", "3");
    await expectEnd(type("steppe job status edited"), 0, /Health += stopped/);
    await expectEnd(type("steppe job start edited"), 0, "succeeded in all regions");
    expect(await app.running()).toBe("3 3 3");
    await expectEnd(type("steppe job revert -global edited 0"), 0, "is stopped in all regions");
    await app.untilRunning("- - -");
  });

  test("an ordinary job in a singleton's way can be stopped as printed, and a singleton that is down handed over", async () => {
    const app = new App("down", { job: { Meta: { steppe_singleton: "true", steppe_failover_after: "15s" } } });
    await expectEnd(app.run(2, { regions: [], job: {} }, "-region ap"), 0);
    await expectEnd(type(adviceIn(await expectEnd(app.run(2), 1), "job stop")), 0);
    await eventually(() => expectEnd(app.run(2), 0));
    await app.breakIn("us");
    await expectEnd(app.run(3), 1);
    await expectEnd(type(await app.advice("job handover")), 0);
    await app.untilRunning("- 2 -");
  });

  test("a singleton is retried, and its printed remedy works", async () => {
    const app = new App("only", { job: { Meta: { steppe_singleton: "true", steppe_failover_after: "15s" } } });
    await app.breakIn("us");
    await expectEnd(app.run(1), 0);
    await expectEnd(app.run(2), 1);
    await expectEnd(app.run(2), 1);
    await expectEnd(type(await app.advice("job revert")), 0);
    await app.mendIn("us");
    await expectEnd(app.run(2), 0);
    expect(await app.running()).toBe("2 - -");
    await expectEnd(
      app.run(2, { job: { Stop: true, Meta: { steppe_singleton: "true", steppe_failover_after: "15s" } } }),
      0,
      "stopped",
    );
    await app.untilRunning("- - -");
  });
});

test("an unreachable region makes a deploy incomplete, and a hold can be ended as printed", async () => {
  const [skipped, held, stopped] = [
    new App("skipped"),
    new App("held", { update: { Canary: 1 } }),
    new App("stopped-later"),
  ];
  for (const app of [skipped, held, stopped]) await expectEnd(app.run(1), 0);
  const lostInTurn = held.run(2, { regions: ["eu", "us", "ap"] }, "-region eu");
  await held.advice("deployment promote -region=eu");
  await cluster.crash("eu");
  await Promise.all([
    expectEnd(skipped.run(2), 2, "incomplete in eu (unreachable)"),
    expectEnd(stopped.run(1, { job: { Stop: true } }), 2, "incomplete in eu (unreachable)"),
    expectEnd(lostInTurn, 2, /deployment unblock -region=us.*incomplete in eu \(unreachable\)/s),
  ]);
  expect(await skipped.running(["us", "ap"])).toBe("2 2");
  await expectEnd(type((await held.advice("deployment unblock -region=us")).replace("unblock", "unblock -detach")), 0);
  await held.advice("deployment promote -region=us");
  await cluster.restart("eu");
  await expectEnd(skipped.run(2), 0);
  expect(await skipped.running()).toBe("2 2 2");
  await stopped.untilRunning("- - -");
});

test("a failback that a local revert prevents can be freed as printed", async () => {
  const app = new App("reverted", { maxParallel: 0, regions: ["us", "eu"], job: FAILOVER });
  for (const version of [1, 2]) await expectEnd(app.run(version), 0);
  await cluster.crash("eu");
  await eventually(async () => expect(await app.running(["us"])).toBe("22"));
  await expectEnd(type("steppe job revert reverted 0"), 0);
  await cluster.restart("eu");
  await expectEnd(type(await app.advice("job revert")), 0);
  await eventually(async () => expect(await app.running(["us", "eu"])).toBe("1 1"));
});

test("a lost majority can be overruled as printed", async () => {
  const app = new App("overruled", { maxParallel: 0, job: FAILOVER });
  await expectEnd(app.run(1), 0);
  await Promise.all([cluster.crash("eu"), cluster.crash("ap")]);
  for (const region of ["eu", "ap"]) await expectEnd(type(await app.advice(`region fail ${region}`)), 0);
  await eventually(async () => expect(await app.running(["us"])).toBe("111"));
});
