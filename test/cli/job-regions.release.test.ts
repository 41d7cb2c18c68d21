// The status of a job across its regions, through the API and the CLI. The tests share one cluster, in order.
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Cluster } from "@steppe/cluster";
import { eventually } from "@steppe/runtime/internal";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { call, type Json, watchUntil } from "../support/api.ts";
import { mockTaskJob } from "../support/jobs.ts";
import { startSteppe } from "../support/steppe.ts";

let cluster: Cluster;
let folder: string;

const at = (region: string, path: string) => `${cluster.region(region).http}/v1/${path}`;
const untilView = (path: string, holds: (view: Json) => boolean) => watchUntil(at("us", path), holds);
const inRegions = (...names: string[]) => ({ Multiregion: { Regions: names.map((Name) => ({ Name })) } });

function service(id: string, job: Record<string, unknown> = {}): object {
  return mockTaskJob(id, { count: 2, job, group: { Update: { MinHealthyTime: 1e8 } } });
}

function fileOf(Job: object): string {
  const path = join(folder, "job.json");
  writeFileSync(path, JSON.stringify({ Job }));
  return path;
}

async function steppe(line: string, ...more: string[]): Promise<string> {
  const process = await startSteppe([...line.split(" "), ...more], { NOMAD_ADDR: cluster.region("us").http });
  await process.ended;
  return process.lines.map(({ msg }) => msg).join("\n");
}

describe("three regions", () => {
  beforeAll(async () => {
    folder = mkdtempSync(join(tmpdir(), "steppe-job-regions-"));
    cluster = await Cluster.start({ regions: ["us", "eu", { name: "ap", clients: 0 }], servers: 1, clients: 1 });
  });

  afterAll(async () => {
    await cluster?.close();
    rmSync(folder, { recursive: true });
  });

  test("job run says which region it waits for, and any region shows the job", async () => {
    const Multiregion = { ...inRegions("eu", "us").Multiregion, Strategy: { MaxParallel: 1 } };
    const output = await steppe("job run -json", fileOf(service("web", { Multiregion })));
    expect(output).toContain("Waiting for");
    expect(output).toContain("Health = healthy: 4/4 running");
    expect((await call("GET", at("ap", "job/web/regions"))).body).toMatchObject({ Status: "healthy", Total: 4 });
    for (const region of ["*", "ap"]) {
      expect(await steppe(`status -region ${region} web`)).toMatch(/eu +running +0 +\w+ +2 +0 +2 +2 +2/);
    }
    await call("PUT", at("eu", "jobs"), { Job: service("local") });
    expect((await call("GET", at("eu", "job/local/regions"))).status).toBe(404);
  });

  test.each([
    ["system", { run_for: "1h" }, "healthy", 2],
    ["batch", { run_for: "1ms" }, "complete", 0],
  ])("the health of a %s job does not depend on its count", async (type, config, Status, Total) => {
    await call("PUT", at("us", "jobs"), { Job: mockTaskJob(type, { type, config, job: inRegions("us", "eu") }) });
    await untilView(`job/${type}/regions`, (it) => it.Status === Status && it.Total === Total);
  });

  test("a change in one region is shown as a difference", async () => {
    await call("PUT", at("us", "jobs"), { Job: service("scaled", inRegions("us", "eu")) });
    await untilView("job/scaled/regions", (it) => it.Regions[1].Job?.DeploymentStatus === "successful");
    await steppe("job scale -region eu -detach scaled 3");
    expect(await steppe("status scaled")).toMatch(/\/5 running.*eu differs.*eu: was scaled in this region alone/s);
  });

  test("each region's reason for not running a job is shown, and a mistyped region is corrected", async () => {
    const group = { RestartPolicy: { Attempts: 0, Mode: "fail" }, ReschedulePolicy: { Attempts: 0, Unlimited: false } };
    const config = { start_error: "no such program" };
    // By default, the failure in eu would end the deployment in ap too.
    const job = { Multiregion: { ...inRegions("eu", "ap").Multiregion, Strategy: { OnFailure: "fail_local" } } };
    await call("PUT", at("us", "jobs"), { Job: mockTaskJob("broken", { config, group, job }) });
    await untilView("job/broken/allocations?region=eu", (all) => all[0]?.ClientStatus === "failed");
    await untilView("job/broken/regions", (it) => it.Regions[1].Blocked);
    for (const region of ["eu", "us"]) {
      expect(await steppe(`status -region ${region} broken`)).toMatch(
        /^Failing in eu: task .* failed: Driver Failure: no such program .*\nWaiting in ap: cannot place 1 allocation/,
      );
    }
    await steppe("job stop -region eu -global -purge -detach broken");
    for (const line of ["status -region ue", "region status ue", "region undrain ue", "region remove ue"]) {
      expect(await steppe(line)).toMatch(/; did you mean "eu" or "us"\?$/);
    }
  });

  test("a refused registration is shown with its reason, also in a region that did not send it", async () => {
    await call("PUT", at("us", "namespace/shop"), { Name: "shop" });
    await call("PUT", at("us", "jobs"), { Job: service("cart", { ...inRegions("us", "eu"), Namespace: "shop" }) });
    const isRefused = (it: Json) => it.Regions[1].Undelivered?.[0].Status === "refused";
    await watchUntil(at("ap", "job/cart/regions?namespace=shop"), isRefused);
    expect(await steppe("status -namespace shop cart")).toMatch(/eu: registration from us is refused: .*shop/);
  });

  test("an unreachable region is shown from a read replica, and a job without failover is degraded", async () => {
    const Meta = { steppe_failover_after: "2s" };
    await call("PUT", at("us", "jobs"), { Job: service("moving", { ...inRegions("us", "eu"), Meta }) });
    await untilView("job/moving/regions", (it) => it.Status === "healthy");
    await eventually("us has a copy of eu", async () => {
      const { headers } = await call("GET", at("us", "job/moving?region=eu&max_stale=1h"));
      expect(headers["steppe-copied-regions"]).toBe("eu");
    });
    const degraded = untilView("job/web/regions", (it) => it.Status === "degraded");
    cluster.cut("eu");
    await degraded;
    await untilView("job/moving/regions", (it) => it.Regions[0].Healthy === 4);
    expect(await steppe("status")).toMatch(/web .*degraded: 2\/4 running \(eu unreachable\)/);
    expect(await steppe("status web")).toMatch(/eu: shown from a read replica, \w+ old, with 2 running at that time/);
    expect(await steppe("status moving")).toMatch(/healthy: 4\/4.*us: took over 2 for eu \(unreachable/s);
    expect(await steppe("status -region *")).toMatch(/eu +local .*unreachable \(read replica/);
    expect(await steppe("status -region * local")).toMatch(/ID += local/);
    expect(await steppe("node status -region eu -stale")).toMatch(/Region eu is served from a read replica, \w+ old/);
  });

  test("writes for an unreachable region show as queued or undelivered, and arrive after the heal", async () => {
    expect(await steppe("job run -region eu -queue 10m -json", fileOf(service("late")))).toMatch(
      /^Write queued, not applied yet/,
    );
    expect((await steppe("job stop -region eu -queue 10m local system")).match(/Queued Write ID/g)).toHaveLength(2);
    expect(await steppe("job stop -queue 25h web")).toContain("at most 24h");
    expect(await steppe("status system")).toMatch(/eu: queued write .*jobs.deregister/);
    await call("PUT", at("us", "jobs"), { Job: service("moving", inRegions("us", "eu")) });
    expect(await steppe("job revert -detach moving 0")).toMatch(/Job Warnings:.*reverted in region "us" alone/s);
    expect(await steppe("job stop -global -purge -detach web")).toContain('region "eu" did not stop the job yet');
    expect(await steppe("status web")).toContain("eu: purge from us is undelivered");
    cluster.heal();
    await untilView("jobs/regions", (jobs) => jobs.every(({ ID }: Json) => ID !== "web"));
    await watchUntil(at("eu", "job/local"), (it) => it.Stop);
  });
});
