// `job run` ends with a deploy's true result, and its advice can be typed. deploys.release.test.ts has more cases.
import { afterAll, beforeAll, expect, test } from "vitest";
import { api, cluster, REGIONS, start } from "../failover/failover-cluster.ts";
import { App, adviceIn, expectEnd, type } from "./deploys.ts";
import { WatchedProject } from "./watched-project.ts";

beforeAll(() => start());
afterAll(() => cluster?.close());

test.concurrent("a failure in the middle region ends the command, and the same file is deployed again", async () => {
  const app = new App("retried");
  await app.breakIn("eu");
  await expectEnd(app.run(1), 0, /Region "eu": running.*Region "ap": successful.*succeeded in all regions/s);
  await expectEnd(app.run(2), 1, 'The deploy of job "retried" failed in eu');
  await app.untilRunning("2 1 1");
  await app.mendIn("eu");
  await expectEnd(app.run(2), 0);
  expect(await app.running()).toBe("2 2 2");
});

test.concurrent("the printed revert works for an odd name, a namespace, and version numbers that differ", async () => {
  for (const region of REGIONS) await api(region, "PUT", "namespace/shop", { Name: "shop" });
  const app = new App("it's$HOME;*", { namespace: "shop", maxParallel: 0 });
  await app.breakIn("ap");
  await expectEnd(app.run(1), 0);
  await app.call("ap", "PUT", "/scale", { Target: { Group: "group" }, Count: 2 });
  await app.untilRunning("1 1 11");
  const output = await expectEnd(app.run(2), 1, "failed in ap");
  await expectEnd(type(adviceIn(output, "job revert"), "eu"), 0, "succeeded in all regions");
  expect(await app.running()).toMatch(/^1 1 1+$/);
});

test.concurrent("in one region, the same file fails again after a failed deployment", async () => {
  const app = new App("single", { regions: [] });
  await app.breakIn("eu");
  await expectEnd(app.run(1, {}, "-region eu"), 0);
  await expectEnd(app.run(2, {}, "-region eu"), 1);
  const output = await expectEnd(app.run(2, {}, "-region eu"), 1, "an unchanged job is not deployed again");
  await expectEnd(type(adviceIn(output, "job revert")), 0);
  expect(await app.running(["eu"])).toBe("1");
});

test.concurrent("a job that is sent back with Stop stops in all regions, and starts in all", async () => {
  const app = new App("stopped", { maxParallel: 0 });
  await expectEnd(app.run(1), 0);
  await app.call("eu", "PUT", "", { Job: { ...(await app.call("eu", "GET")), Stop: true } });
  await app.untilRunning("- - -");
  await expectEnd(type("steppe job start stopped", "ap"), 0, "succeeded in all regions");
  expect(await app.running()).toBe("1 1 1");
});

test.concurrent("-watch deploys each save in all regions, past a wrong job file and a deploy that is stuck", async () => {
  await using project = new WatchedProject("watched", cluster.region("us").http, { regions: REGIONS });
  await project.watch();
  await project.logged("first");
  project.save("job.hcl", "job {{");
  await project.printed("job.hcl:1:");
  project.saveScript("broken", "exit 1");
  project.saveJob();
  await project.printed("broken in");
  project.saveScript("mended");
  await project.logged("mended");
  project.process.signal("SIGINT");
  await project.process.ended;
  expect(project.output).toContain('Job "watched" keeps running; to stop it, run `steppe job stop -global watched`');
  expect(project.process.child.exitCode).toBe(0);
});
