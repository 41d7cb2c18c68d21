// A cluster whose faults can be made from the web page, and a browser that shows it.
import { Cluster, type ClusterOptions, Controls, openControls } from "@steppe/cluster";
import { type Browser, chromium, type Page } from "playwright-core";
import { findChromium } from "../kit/chromium.ts";

export interface Stage extends AsyncDisposable {
  readonly cluster: Cluster;
  readonly browser: Browser;
  /** A tab on the page of a region's first server. What goes wrong in it is added to `complaints`. */
  open(region: string, hash?: string, options?: Parameters<Browser["newPage"]>[0]): Promise<Page>;
  readonly complaints: readonly string[];
}

export async function startStage(options: ClusterOptions): Promise<Stage> {
  const controls = await openControls();
  const [cluster, browser] = await Promise.all([
    Cluster.start({ ...options, controls: controls.url }),
    chromium.launch({ executablePath: findChromium() ?? "chromium" }),
  ]);
  controls.serve(new Controls(cluster), () => undefined);
  const complaints: string[] = [];
  return {
    cluster,
    browser,
    complaints,
    async open(region, hash = "#/regions", context = {}) {
      const page = await browser.newPage({ viewport: { width: 1360, height: 900 }, ...context });
      page.on("pageerror", ({ message }) => complaints.push(message));
      page.on("console", (message) => {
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
