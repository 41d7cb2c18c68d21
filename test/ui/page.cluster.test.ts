// The web page in a real browser, over three regions of real processes.
import { until } from "@steppe/cluster";
import type { Page } from "playwright-core";
import { afterAll, beforeAll, expect, test } from "vitest";
import { call, type Json, watchUntil } from "../kit/api.ts";
import { fewestRunning } from "../kit/fewest-running.ts";
import { mockTaskJob } from "../kit/jobs.ts";
import { registerBatchJobs, type Stage, showJobs, startStage } from "./browser.ts";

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
  await card(page, "Task groups").getByText("3/3").waitFor();
  expect((await stage.cluster.region("us").request("GET", "/v1/job/hello")).status).toBe(404);

  await page.getByRole("link", { name: "Regions" }).click();
  const eu = stage.cluster.region("eu");
  const killed = await eu.leader();
  await card(page, "Region eu").getByRole("button", { name: "Kill leader" }).click();
  await card(page, "Faults").getByText(`Killed ${killed}.`).waitFor({ timeout: 60_000 });
  await card(page, "Faults").getByText("All 3 allocations kept running.").waitFor();
  await until("the other server leads", async () => ![undefined, killed].includes(await eu.leader()));
  const leader = card(page, "Region eu").getByRole("listitem").filter({ hasText: "leader" });
  await leader.filter({ hasNotText: killed?.replace("/", "-") ?? "" }).waitFor();

  await page.getByRole("link", { name: "Jobs", exact: true }).click();
  await run(page, "hello-again");
  await card(page, "Task groups").getByText("3/3").waitFor();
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
  await page.getByText("All allocations can be placed.").waitFor();
  await page.getByRole("button", { name: "Run in eu" }).click();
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

test("logs are followed while they grow, until the user scrolls up", async () => {
  const page = await stage.open("us", "#/jobs/hello@default/logs?region=eu");
  const log = page.getByRole("log");
  await log.getByRole("link").first().waitFor();
  await log.evaluate(async (box) => {
    box.append("\n".repeat(200));
    box.dispatchEvent(new Event("scroll"));
    await new Promise(requestAnimationFrame);
  });
  expect(await page.getByRole("button", { name: /^Follow/ }).textContent()).toBe("Following");
  await log.evaluate((box) => {
    for (const top of [box.scrollHeight, 0]) {
      box.scrollTop = top;
      box.dispatchEvent(new Event("scroll"));
    }
  });
  await page.getByRole("button", { name: "Follow", exact: true }).waitFor();
  await page.close();
});

/** Copies are made at low priority, so they lag on a busy machine. */
async function copiedFromEu(job: string): Promise<void> {
  await until(`us has copied the allocations of ${job}`, async () => {
    const path = `/v1/job/${job}/allocations?region=eu&max_stale=1h`;
    const { headers, body } = await stage.cluster.region("us").request<Json[]>("GET", path);
    return "steppe-copied-regions" in headers && body.length > 0 && body.every((it) => it.ClientStatus === "running");
  });
}

test("a region that is cut off, is shown as it was, and comes back when the links are healed", async () => {
  const page = await stage.open("us");
  const eu = card(page, "Region eu");
  await eu.getByText("reachable", { exact: true }).waitFor();
  await copiedFromEu("hello-again");
  await eu.getByRole("button", { name: "Partition" }).click();
  await eu.getByText("unreachable", { exact: true }).waitFor();
  await eu.getByText(/Last known state, from/).waitFor();
  // Jobs, allocations, nodes.
  expect(await eu.getByRole("definition").allTextContents()).toEqual(["2", "6", "1"]);
  await page.getByRole("img", { name: /eu and us: unreachable/ }).waitFor();
  await card(page, "Faults").getByText("All 6 allocations kept running.").waitFor({ timeout: 60_000 });
  await page.getByRole("link", { name: "Jobs", exact: true }).click();
  await page.getByText(/Region eu is unreachable. Showing data from its read replica, last updated \d/).waitFor();
  await page.getByRole("row", { name: /^hello eu unknown 0\s?\/3/ }).waitFor();
  await page.getByRole("link", { name: "Regions" }).click();
  await page.getByRole("button", { name: "Heal all links" }).click();
  await eu.getByText("reachable", { exact: true }).waitFor({ timeout: 60_000 });
  await page.close();
});

const regionRow = (page: Page, name: RegExp) => card(page, "Regions").getByRole("row", { name }).waitFor();
const health = (page: Page, text: string) => page.locator("main > .title").getByText(text, { exact: true }).waitFor();

async function confirm(page: Page, name: string): Promise<void> {
  await page.getByRole("button", { name, exact: true }).click();
  await page.getByRole("button", { name: "Yes" }).click();
}

/** One instance in eu, with us as its standby. The delay is long, so that the job stays degraded until eu is failed. */
async function openFailoverJob(id: string): Promise<Page> {
  const job = {
    Meta: { steppe_failover_after: "1h", steppe_failback_after: "1s", steppe_failover_standby: "us" },
    Multiregion: { Regions: ["eu", "us"].map((Name) => ({ Name, Count: 1 })) },
  };
  const Job = mockTaskJob(id, { count: 0, job, group: { Update: { MinHealthyTime: 1e6 } } });
  await call("PUT", `${stage.cluster.region("us").http}/v1/jobs`, { Job });
  const page = await stage.open("us", `#/jobs/${id}@default?region=us`);
  await regionRow(page, /^eu running 1 1 1 0/);
  await health(page, "healthy");
  await health(page, "us standby");
  return page;
}

test("a job is degraded, taken over and failed back, and a page opened after the cut shows the copy", {
  tags: ["slow"],
}, async () => {
  const page = await openFailoverJob("shop");
  await copiedFromEu("shop");
  await stage.cluster.apply("cut eu");
  await health(page, "degraded");
  await regionRow(page, /^eu unreachable – 1 1 0/);

  const late = await stage.open("us", "#/jobs?search=shop");
  await late.getByRole("row", { name: /^shop us degraded/ }).waitFor();
  await late
    .getByRole("row", { name: /^shop eu degraded/ })
    .getByRole("link")
    .click();
  await card(late, "Allocations").getByRole("cell", { name: "unknown" }).waitFor();
  await late.getByText(/Region eu is unreachable. Showing data from its read replica, last updated \d/).waitFor();
  await late.getByRole("link", { name: "Regions" }).click();
  await card(late, "Region eu")
    .getByText(/Last known state, from \d/)
    .waitFor();
  await confirm(late, "Fail eu");
  await card(late, "Region eu").getByText("An operator marked it as failed").waitFor();
  await late.close();

  await regionRow(page, /^us covering 1 1 0 1/);
  await page.getByText("us: took over 1 allocation for eu (failed").waitFor();
  await health(page, "healthy");
  await stage.cluster.apply("heal");
  await regionRow(page, /^us standby 0 0 0 0/);
  await regionRow(page, /^eu running 1 1 1 0/);
  await page.close();
});

test("a region is drained and undrained, and its job stays healthy", { tags: ["slow"] }, async () => {
  const page = await openFailoverJob("cart");
  await card(page, "Regions").getByRole("link", { name: "eu" }).click();
  const regions = await stage.open("us");
  await confirm(regions, "Drain eu");
  await card(regions, "Region eu").getByText("drained").waitFor();
  await health(page, "eu drained");
  await health(page, "healthy");
  await card(page, "Task groups").getByText("0/0").waitFor();
  await confirm(regions, "Undrain eu");
  await regionRow(page, /^us standby 0 0 0 0/);
  await Promise.all([page.close(), regions.close()]);
});

test("Restart all, restarts one allocation at a time", async () => {
  const { http } = stage.cluster.region("us");
  const config = { run_for: "1h", start_block_for: "300ms" };
  await call("PUT", `${http}/v1/jobs`, { Job: mockTaskJob("slow", { count: 3, config }) });
  const afterRestarts = (count: number) => {
    const isBack = ({ TaskStates }: Json) => TaskStates?.task.State === "running" && TaskStates.task.Restarts === count;
    return watchUntil<Json[]>(`${http}/v1/job/slow/allocations`, (all) => all.filter(isBack).length === 3, 60_000);
  };
  await afterRestarts(0);
  const page = await stage.open("us", "#/jobs/slow@default?region=us");
  await page.getByRole("button", { name: "Restart all" }).click();
  await page.getByRole("button", { name: "Yes" }).click();
  expect(fewestRunning((await afterRestarts(1)).body, "task")).toBe(2);
  await page.close();
});

test("deleting a variable that has changed is refused, without showing its values", async () => {
  const write = (password: string) =>
    call("PUT", `${stage.cluster.region("us").http}/v1/var/app/db`, { Path: "app/db", Items: { password } });
  await write("first");
  const page = await stage.open("us", "#/variables/app/db?region=us");
  await page.getByLabel("Value 1").waitFor();
  await write("second");
  await confirm(page, "Delete");
  expect(await page.getByRole("alert").textContent()).toBe(
    "Variable app/db has changed since you opened it. Reload the page and try again.",
  );
  await page.close();
});

async function pagesAndSearches(jobs: number): Promise<void> {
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

test("300 jobs: one page of rows is shown, and a search asks the servers", () => pagesAndSearches(300));
test("10,000 jobs: the same", { tags: ["slow"], timeout: 600_000 }, () => pagesAndSearches(10_000));
