// axe on every page, during a failover. The gate checks the main pages, in page.gate.test.ts.

import { until } from "@steppe/runtime/internal";
import type { Page } from "playwright-core";
import { expect, test } from "vitest";
import { fill, registerShop, startCanary } from "../../tools/screenshots/fill.ts";
import { click } from "../../tools/screenshots/shoot.ts";
import type { Json } from "../support/api.ts";
import { clipped, seriousViolations } from "./accessibility.ts";
import { startStage } from "./browser.ts";

const REGIONS = ["us", "eu", "ap"];

async function check(page: Page, text: string | RegExp): Promise<void> {
  await page.getByText(text).filter({ visible: true }).first().waitFor();
  for (const width of [390, 1360]) {
    await page.setViewportSize({ width, height: 900 });
    expect.soft(await seriousViolations(page), `${page.url()} at ${width} px`).toEqual([]);
    if (width === 390) expect.soft(await clipped(page), `clipped on ${page.url()}`).toEqual([]);
  }
}

test("no page has a serious violation, in light or dark, wide or narrow", async () => {
  await using stage = await startStage({ regions: REGIONS, natsNodes: 0 });
  const eu = stage.cluster.region("eu");
  await fill(eu);
  await registerShop(eu, REGIONS);
  const { ID, NodeID, EvalID } = await until("web runs", async () => {
    const { body } = await eu.request<Json[]>("GET", "/v1/job/web/allocations");
    return body.find(({ ClientStatus }) => ClientStatus === "running");
  });
  await startCanary(eu);
  await stage.cluster.apply("crash ap");
  const page = await stage.open("us");
  /** Each row: a route, text shown once it has loaded, and optionally a button with the text shown after a click. */
  const pages: readonly (readonly [string, string | RegExp, string?, string?])[] = [
    ["regions", "moved to", "Fail ap", "will run twice"],
    ["jobs", "cannot place", "Search", "Search"],
    ["jobs/shop@default", "in progress", "Stop", "Only in us"],
    ["jobs/broken@default?region=eu", "Standard error"],
    ["jobs/large@default?region=eu", "is exhausted"],
    ["jobs/hello@default?region=eu", "Promote canaries"],
    ["jobs/report@default?region=eu", "report/dispatch"],
    ["jobs/mailer@default?region=eu", "Purge"],
    ["jobs/web@default/versions?region=eu", "Version 1"],
    ["jobs/web@default/definition?region=eu", "raw_exec"],
    ["jobs/web@default/logs?region=eu", "/health"],
    ["jobs/run", "greeters", "Plan", "Plan for"],
    [`allocations/${ID}?region=eu`, "MiB"],
    [`allocations/${ID}/serve/logs?region=eu`, "/health"],
    [`allocations/${ID}/fs?region=eu`, "alloc/"],
    [`allocations/${ID}/fs/alloc/logs/serve.stdout.0?region=eu`, "/health"],
    ["clients", "eu-client-1"],
    [`clients/${NodeID}?region=eu`, "MiB"],
    ["topology?region=eu", "memory allocated"],
    ["evaluations?search=large", "could not be placed"],
    [`evaluations/${EvalID}?region=eu`, "Trace ID"],
    ["jobs/large@default/evaluations?region=eu", "could not be placed"],
    ["jobs/large@default/trace?region=eu", "is waiting for a node that fits"],
    ["services", "public"],
    ["services/web", "passing"],
    ["variables", "nomad/jobs/web"],
    ["variables/nomad/jobs/web?region=eu", "Save"],
    ["variables?new=yes", "Path, such as"],
    ["zebra", "Page not found"],
  ];
  for (const [address, text, button, then = ""] of pages) {
    await page.goto(`${stage.cluster.region("us").http}/ui/#/${address}`);
    await check(page, text);
    if (button === undefined) continue;
    await click(page, button);
    await check(page, then);
    await page.reload();
  }
  await check(await stage.open("us", `terminal.html#region=eu&allocation=${ID}&task=serve`), /[#$]/);
  expect(stage.complaints).toEqual([]);
});
