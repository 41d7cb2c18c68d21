// The cluster (us, eu and ap) and browser that the tests of one file share, and their common actions.
// ACLs are on, and the jobs are in the namespace prod.
import type { ClusterOptions } from "@steppe/cluster";
import { until } from "@steppe/runtime/internal";
import type { Page } from "playwright-core";
import { afterAll, afterEach, beforeAll, expect } from "vitest";
import type { Json } from "../support/api.ts";
import { mockTaskJob } from "../support/jobs.ts";
import { createNamespace, registerBatchJobs, type Stage, showJobs, startStage } from "./browser.ts";

export let stage: Stage;

export function useThreeRegions(options: ClusterOptions = {}): void {
  beforeAll(async () => {
    stage = await startStage({
      regions: ["us", { name: "eu", servers: 2 }, "ap"],
      servers: 1,
      clients: 1,
      acl: true,
      ...options,
    });
    await createNamespace(stage.cluster, "prod");
  });
  // The tests share the cluster, so a failed one must leave no partition and no open page to the next.
  afterEach(async ({ task }) => {
    if (task.result?.state !== "fail") return;
    await Promise.all(stage.browser.contexts().map((context) => context.close()));
    await stage.cluster.apply("heal");
  });
  afterAll(async () => {
    await stage[Symbol.asyncDispose]();
    expect(stage.complaints).toEqual([]);
  });
}

export const card = (page: Page, name: string) => page.getByRole("region", { name, exact: true });

export const health = (page: Page, text: string) =>
  page.locator("main > .title").getByText(text, { exact: true }).waitFor();

export async function confirm(page: Page, name: string, answer = "Yes"): Promise<void> {
  await page.getByRole("button", { name, exact: true }).click();
  await page.getByRole("button", { name: answer, exact: true }).click();
}

/** Waits until us's read replica of eu shows the job running. Replicas have low priority, and lag on a busy machine. */
export async function copiedFromEu(job: string): Promise<void> {
  await until(`us has copied the allocations of ${job}`, async () => {
    const path = `/v1/job/${job}/allocations?namespace=prod&region=eu&max_stale=1h`;
    const { headers, body } = await stage.cluster.region("us").request<Json[]>("GET", path);
    return "steppe-copied-regions" in headers && body.length > 0 && body.every((it) => it.ClientStatus === "running");
  });
}

export const us = (path: string) => `${stage.cluster.region("us").http}${path}`;

export async function register(region: string, job: object): Promise<void> {
  const { status, text } = await stage.cluster.region(region).request("PUT", "/v1/jobs?namespace=prod", { Job: job });
  expect(status, text).toBe(200);
}

export async function registerEverywhere(id: string, parts: Parameters<typeof mockTaskJob>[1] = {}): Promise<void> {
  const job = { Multiregion: { Regions: ["us", "eu", "ap"].map((Name) => ({ Name, Count: 1 })) } };
  const group = { Update: { MinHealthyTime: 1e6 } };
  await register("us", mockTaskJob(id, { count: 0, job, group, ...parts }));
}

/** Reads the job, or its subresource `path`, in us, eu and ap. */
export function inEachRegion<T>(id: string, read: (body: Json) => T, path = ""): Promise<T[]> {
  const get = async (name: string) =>
    (await stage.cluster.region(name).request<Json>("GET", `/v1/job/${id}${path}?namespace=prod`)).body;
  return Promise.all(["us", "eu", "ap"].map(async (name) => read(await get(name))));
}

export async function pagesAndSearches(jobs: number): Promise<void> {
  await stage.cluster.region("eu").request("PUT", "/v1/jobs", { Job: mockTaskJob("needle", { count: 0 }) });
  const { regions } = stage.cluster;
  const each = Math.ceil(jobs / regions.length);
  await Promise.all(regions.map((region) => registerBatchJobs(region, each)));
  const page = await stage.open("us", "#/regions");
  await card(page, "Region eu").getByText("reachable", { exact: true }).waitFor();
  await showJobs(page);
  expect(await page.getByRole("row").count()).toBe(26);
  await page.getByRole("searchbox").fill("needle");
  await page.getByRole("row").nth(2).waitFor({ state: "detached" });
  expect(await page.getByRole("row").nth(1).textContent()).toContain("needle");
  await page.close();
}
