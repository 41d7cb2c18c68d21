// `job run -watch` on real clusters. deploys.gate.test.ts has the everyday case.
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { ContainerCluster } from "@steppe/cluster/testing";
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from "vitest";
import { buildImages, findEngine } from "../docker/engine.ts";
import { docker, IMAGE } from "../docker/sleepers.ts";
import { importSmallImage } from "../docker/small-image.ts";
import { cluster, REGIONS, start } from "../failover/failover-cluster.ts";
import { runSteppe, startAgent } from "../support/steppe.ts";
import { WatchedProject } from "./watched-project.ts";

beforeAll(() => {
  process.env.DOCKER_HOST = findEngine();
  importSmallImage(IMAGE);
});

async function expectRebuiltImage(address: string, image: string): Promise<void> {
  await using project = new WatchedProject("image", address, { regions: REGIONS, image });
  onTestFinished(() => void docker("rmi", "--force", image));
  await project.watch("-build", project.imageBuild(IMAGE));
  await project.logged("first");
  project.saveScript("second");
  await project.logged("second");
}

describe("on a cluster of processes", () => {
  beforeAll(() => start());
  afterAll(() => cluster?.close());
  const address = () => cluster.region("us").http;

  test("a rebuilt image with the same tag runs in all regions", () => expectRebuiltImage(address(), "watched:dev"));

  test("a batch job runs again after each save, also after it has failed", async () => {
    await using project = new WatchedProject("batch", address(), { regions: REGIONS, isBatch: true });
    await project.watch();
    await project.logged("first");
    project.saveScript("broken", "exit 1");
    await project.logged("broken");
    project.saveScript("mended");
    await project.logged("mended");
  });

  test("a save replaces the canaries that await a promotion", async () => {
    const update = 'min_healthy_time = "200ms"\ncanary = 1';
    await using project = new WatchedProject("canary", address(), { update });
    await project.watch();
    await project.printed("Waiting for changes");
    for (const text of ["second", "third"]) {
      project.saveScript(text);
      await project.logged(text);
    }
  });

  test("variable files and files that the job reads are watched, also while they are missing", async () => {
    const task = 'env { TEXT = format("%s %s", var.text, file("text")) }';
    await using project = new WatchedProject("files", address(), { task, variables: ["text"] });
    project.saveScript("$TEXT");
    project.save("my.vars", 'text = "a"');
    await project.watch("-var-file", project.path("my.vars"));
    await project.printed("no file exists at");
    project.save("text", "b");
    await project.logged("a b");
    project.save("my.vars", 'text = "c"');
    await project.logged("c b");
  });

  test("the logs follow a job into the regions that a save adds", async () => {
    await using project = new WatchedProject("growing", address(), { regions: REGIONS });
    project.saveJob({ regions: ["us"] });
    await project.watch();
    await project.printed("Waiting for changes");
    project.saveJob();
    await project.logged("first");
  });

  test("a plain run says that an unchanged job replaces no task, and only then", async () => {
    await using project = new WatchedProject("plain", address(), { regions: REGIONS });
    const run = async () => (await runSteppe(["run", "-address", address(), project.path("job.hcl")])).output;
    expect(await run()).not.toContain("unchanged");
    expect(await run()).toContain("The job is unchanged, so its tasks are not replaced");
    project.saveJob({ task: 'env { A = "b" }' });
    expect(await run()).not.toContain("unchanged");
  });
});

test("a rebuilt image with the same tag runs in all regions of a cluster of containers", async () => {
  buildImages();
  const containers = await ContainerCluster.start({ regions: REGIONS, natsNodes: 0, dockerJobs: true });
  onTestFinished(() => containers.close());
  await expectRebuiltImage(containers.region("us").http, "watched:dev");
});

test.each(["its state", "no state"])("the loop and the logs outlive an agent that returns with %s", async (state) => {
  const folder = mkdtempSync(join(tmpdir(), "steppe-watched-agent-"));
  const args = ["-dev", ...(state === "its state" ? ["-data-dir", folder] : [])];
  let agent = await startAgent(...args);
  onTestFinished(() => agent.process.stop().then(() => rmSync(folder, { recursive: true })));
  await using project = new WatchedProject("outliving", agent.http);
  await project.watch();
  await project.logged("first");
  await project.printed("Waiting for changes");
  await agent.process.stop();
  project.saveScript("lost");
  await project.printed("Waiting for changes", 2);
  agent = await startAgent(...args, "-http-port", new URL(agent.http).port);
  project.saveScript("second");
  await project.logged("second");
});

test.each(["-", "http://127.0.0.1:1/job.hcl"])("%s cannot be watched", async (file) => {
  expect(await runSteppe(["run", "-watch", file])).toEqual({
    code: 1,
    output: expect.stringContaining("-watch requires the path of a job file"),
  });
});
