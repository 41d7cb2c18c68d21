// The web UI of a cluster whose processes are containers. The tests share one tab, in order.
import { Controls, openControls } from "@steppe/cluster";
import { ContainerCluster } from "@steppe/cluster/testing";
import type { Browser, Page } from "playwright-core";
import { afterAll, beforeAll, expect, test } from "vitest";
import { launchChromium, openTab } from "../support/chromium.ts";
import { card, degradeAndHeal, expectEu, partitionAndHeal, runInEu } from "../ui/region-pages.ts";
import { buildImages, findEngine } from "./engine.ts";

const complaints: string[] = [];
let controls: Awaited<ReturnType<typeof openControls>>;
let cluster: ContainerCluster;
let browser: Browser;
let page: Page;

beforeAll(async () => {
  process.env.DOCKER_HOST = findEngine();
  buildImages();
  controls = await openControls();
  const regions = [{ name: "us", clients: 0 }, "eu"];
  const size = { servers: 1, clients: 1, workers: 0, natsNodes: 0 } as const;
  cluster = await ContainerCluster.start({ regions, ...size, acl: true, network: true, controls: controls.url });
  controls.serve(new Controls(cluster), () => undefined);
  await runInEu(cluster);
  browser = await launchChromium();
  page = await openTab(browser, { viewport: { width: 1360, height: 900 }, reducedMotion: "reduce" });
  page.on("pageerror", ({ message }) => complaints.push(message));
  await page.goto(`${cluster.region("us").http}/ui/`);
  await page.getByLabel("Secret ID").fill(cluster.token ?? "");
  await page.keyboard.press("Enter");
  await page.getByRole("dialog").waitFor({ state: "hidden" });
});

afterAll(async () => {
  await browser?.close();
  controls?.close();
  await cluster?.close();
  expect(complaints).toEqual([]);
});

test("the pages show a region during and after a partition", () => partitionAndHeal(page));

test("a degraded link is not shown as an outage", () => degradeAndHeal(page, cluster));

test("the page crashes the container that serves it, says so, and restarts it", async () => {
  const notice = page.getByText("This page is out of date.");
  await card(page, "Region us").getByRole("button", { name: "Crash" }).click();
  await notice.waitFor();
  await card(page, "Region us").getByRole("button", { name: "Restart us", exact: true }).click();
  await notice.waitFor({ state: "detached" });
  await expectEu(page, "reachable");
});
