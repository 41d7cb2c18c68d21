// A cluster whose faults can be injected from the web UI, and a browser that shows the UI.
import { Cluster, type ClusterOptions, Controls, openControls, type Region } from "@steppe/cluster";
import { until } from "@steppe/runtime/internal";
import type { Browser, BrowserContextOptions, Page } from "playwright-core";
import { launchChromium, openTab } from "../support/chromium.ts";
import { demoJob } from "../support/jobs.ts";

interface TabOptions extends BrowserContextOptions {
  /** The tab starts signed in with this; the tabs that it opens get nothing from the test. Default: the cluster's token. */
  readonly token?: string;
}

export interface Stage extends AsyncDisposable {
  readonly cluster: Cluster;
  readonly browser: Browser;
  /** Opens the UI of a region's first server in a tab. Page errors and CSP violations are added to `complaints`. */
  open(region: string, hash?: string, options?: TabOptions): Promise<Page>;
  readonly complaints: readonly string[];
}

export async function startStage(options: ClusterOptions): Promise<Stage> {
  const controls = await openControls();
  const [cluster, browser] = await Promise.all([
    Cluster.start({ ...options, controls: controls.url }),
    launchChromium(),
  ]);
  controls.serve(new Controls(cluster), () => undefined);
  const complaints: string[] = [];
  return {
    cluster,
    browser,
    complaints,
    async open(region, hash = "#/regions", { token = cluster.token, ...context } = {}) {
      const viewport = { width: 1360, height: 900 };
      // Without a GPU, a processor paints each frame of a transition.
      const page = await openTab(browser, { viewport, reducedMotion: "reduce", ...context });
      if (token) await page.addInitScript((secret) => sessionStorage.setItem("steppe-token", secret), token);
      page.context().on("weberror", (it) => complaints.push(it.error().message));
      page.context().on("console", (message) => {
        if (/Content Security Policy/.test(message.text())) complaints.push(message.text());
      });
      await page.goto(`${cluster.region(region).http}/ui/${hash}`);
      return page;
    },
    async [Symbol.asyncDispose]() {
      await browser.close();
      controls.close();
      await cluster.close();
    },
  };
}

/** Resolves once all regions have it. */
export async function createNamespace({ regions }: Pick<Cluster, "regions">, Name: string): Promise<void> {
  await regions[0]?.request("PUT", "/v1/namespace", { Name });
  for (const region of regions) {
    await until(
      `${region.name} has ${Name}`,
      async () => (await region.request("GET", `/v1/namespace/${Name}`)).status === 200,
    );
  }
}

/** Jobs named `batch-N`, which launch nothing by themselves. */
export async function registerBatchJobs(region: Region, count: number): Promise<void> {
  const [group] = demoJob("batch").TaskGroups;
  const job = { Type: "batch", ParameterizedJob: {}, Datacenters: ["dc1"], TaskGroups: [{ ...group, Count: 1 }] };
  let next = 0;
  const write = async () => {
    while (next < count) {
      const ID = `batch-${next++}`;
      const { status, text } = await region.request("PUT", `/v1/job/${ID}`, { Job: { ...job, ID } });
      if (status !== 200) throw new Error(text);
    }
  };
  await Promise.all(Array.from({ length: 32 }, write));
  await until(
    `${region.name} has them`,
    async () => (await region.request("GET", `/v1/job/batch-${count - 1}`)).status === 200,
  );
}

/** Opens the job list, and waits until it shows a job of `registerBatchJobs`. */
export async function showJobs(page: Page): Promise<void> {
  await page.getByRole("link", { name: "Jobs", exact: true }).click();
  await page
    .getByRole("cell", { name: /^batch-/ })
    .first()
    .waitFor();
}
