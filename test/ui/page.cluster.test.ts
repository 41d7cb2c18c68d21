// The web page in a real browser, over three regions of real processes.
import { demoJob, type Region, until } from "@steppe/cluster";
import type { Page } from "playwright-core";
import { afterAll, beforeAll, expect, test } from "vitest";
import { type Stage, startStage } from "./browser.ts";

/** In all regions together. More: `STEPPE_UI_JOBS=30000`. */
const JOBS = Number(process.env.STEPPE_UI_JOBS ?? 10_000);

let stage: Stage;
beforeAll(async () => {
  stage = await startStage({ regions: ["us", { name: "eu", servers: 2 }, "ap"], servers: 1, clients: 1 });
}, 120_000);
afterAll(async () => {
  await stage[Symbol.asyncDispose]();
  expect(stage.complaints).toEqual([]);
});

const card = (page: Page, name: string) => page.getByRole("region", { name, exact: true });

test("the demo by clicking: a job from us into eu, a server killed, and another job", async () => {
  const page = await stage.open("us");
  await page.getByRole("link", { name: "Jobs", exact: true }).click();
  await run(page, "hello");
  await card(page, "Groups").getByText("3/3").waitFor();
  expect((await stage.cluster.region("us").request("GET", "/v1/job/hello")).status).toBe(404);

  await page.getByRole("link", { name: "Regions" }).click();
  const eu = stage.cluster.region("eu");
  const killed = await eu.leader();
  await card(page, "Region eu").getByRole("button", { name: "Kill leader" }).click();
  await card(page, "Faults").getByText(`Killed ${killed}.`).waitFor({ timeout: 60_000 });
  await card(page, "Faults").getByText("All 3 running allocations ran on.").waitFor();
  await until("the other server leads", async () => ![undefined, killed].includes(await eu.leader()));
  const leader = card(page, "Region eu").getByRole("listitem").filter({ hasText: "leads" });
  await leader.filter({ hasNotText: killed?.replace("/", "-") ?? "" }).waitFor();

  await page.getByRole("link", { name: "Jobs", exact: true }).click();
  await run(page, "hello-again");
  await card(page, "Groups").getByText("3/3").waitFor();
  await page.close();
});

/** Calls the job of the template so, plans it, and runs it in eu. */
async function run(page: Page, id: `hello${string}`): Promise<void> {
  await page.getByRole("link", { name: "Run a job" }).click();
  await page.getByRole("combobox", { name: "Region" }).selectOption("eu");
  await page.locator(".cm-content").click();
  await page.keyboard.press("ControlOrMeta+Home");
  for (const _ of 'job "hello') await page.keyboard.press("ArrowRight");
  await page.keyboard.type(id.slice("hello".length));
  await page.getByRole("button", { name: "Plan", exact: true }).click();
  await page.getByText("All allocations find a place.").waitFor();
  await page.getByRole("button", { name: "Run it in eu" }).click();
  await page.getByRole("heading", { name: id, exact: true }).waitFor();
}

test("output of a task of another region, and a terminal beside it", async () => {
  const page = await stage.open("ap", "#/jobs/hello@default?region=eu");
  await page.getByRole("link", { name: "logs", exact: true }).nth(1).click();
  await page
    .getByRole("log")
    .getByText(/UTC 20\d\d|\d\d:\d\d:\d\d/)
    .first()
    .waitFor();
  await page.getByRole("link", { name: "overview" }).click();
  const opened = page.context().waitForEvent("page");
  await page.getByRole("link", { name: "Terminal" }).click();
  const terminal = await opened;
  await terminal.locator(".xterm-rows").getByText(/[#$]/).waitFor();
  await terminal.keyboard.type('echo "in $NOMAD_REGION, $((6 * 7))"\n');
  await terminal.locator(".xterm-rows").getByText("in eu, 42").waitFor();
  await page.context().close();
});

test("a region that is cut off, is shown as it was, and comes back when the links are healed", async () => {
  const page = await stage.open("us");
  const eu = card(page, "Region eu");
  await eu.getByText("in reach").waitFor();
  await eu.getByRole("button", { name: "Cut off" }).click();
  await eu.getByText("cannot be reached").waitFor();
  await eu.getByText(/Shown as it was/).waitFor();
  // Jobs, allocations, nodes.
  expect(await eu.getByRole("definition").allTextContents()).toEqual(["2", "6", "1"]);
  await page.getByRole("img", { name: /eu and us: cut/ }).waitFor();
  await card(page, "Faults").getByText("All 6 running allocations ran on.").waitFor({ timeout: 60_000 });
  await page.getByRole("link", { name: "Jobs", exact: true }).click();
  await page.getByText("eu cannot be reached, and is missing here").waitFor();
  await page.getByRole("link", { name: "Regions" }).click();
  await page.getByRole("button", { name: "Heal all links" }).click();
  await eu.getByText("in reach").waitFor({ timeout: 60_000 });
  await page.close();
});

test(`${JOBS} jobs, one page of rows is shown, and a search asks the servers`, async () => {
  const { regions } = stage.cluster;
  await Promise.all(regions.map((region) => fill(region, Math.ceil(JOBS / regions.length))));
  const page = await stage.open("us", "#/regions");
  await card(page, "Region eu").getByText("in reach").waitFor();
  const began = performance.now();
  await page.getByRole("link", { name: "Jobs", exact: true }).click();
  await page
    .getByRole("cell", { name: /^batch-/ })
    .first()
    .waitFor();
  const tookMs = performance.now() - began;
  expect(await page.getByRole("row").count()).toBe(26);
  await page.getByRole("searchbox").fill("hello-again");
  await page.getByRole("row").nth(2).waitFor({ state: "detached" });
  expect(await page.getByRole("row").nth(1).textContent()).toContain("hello-again");
  process.stderr.write(`first rows of ${JOBS} jobs after ${Math.round(tookMs)} ms\n`);
  await page.close();
});

/** With jobs that launch nothing by themselves. */
async function fill(region: Region, count: number): Promise<void> {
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
