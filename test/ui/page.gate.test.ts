// The web page in a real browser, over three regions of real processes.

import { eventually, until } from "@steppe/runtime/internal";
import type { Page } from "playwright-core";
import { afterAll, afterEach, beforeAll, expect, test, vi } from "vitest";
import { call, type Json, watchUntil } from "../support/api.ts";
import { fewestRunning } from "../support/fewest-running.ts";
import { demoJob, mockTaskJob } from "../support/jobs.ts";
import { seriousViolations } from "./accessibility.ts";
import { registerBatchJobs, type Stage, showJobs, startStage } from "./browser.ts";

// A browser and three regions share the processors with three other test files.
vi.setConfig({ testTimeout: 300_000 });

let stage: Stage;
beforeAll(async () => {
  stage = await startStage({ regions: ["us", { name: "eu", servers: 2 }, "ap"], servers: 1, clients: 1 });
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
  await leader.filter({ hasNotText: killed ?? "" }).waitFor();
  const servers = page.getByRole("list", { name: "Servers of eu" }).getByRole("listitem");
  expect((await servers.allTextContents()).map((it) => it.split(" ")[0])).toEqual(["eu/server-1", "eu/server-2"]);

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
  expect(await eu.getByText(/^(lost|missing|failed)$/).count()).toBe(0);
  expect(await seriousViolations(page)).toEqual([]);
  await page.getByRole("link", { name: "Jobs", exact: true }).click();
  await page.getByText(/Region eu is unreachable. Showing data from its read replica, last updated \d/).waitFor();
  await page.getByRole("row", { name: /^hello eu unknown \?\s?\/3/ }).waitFor();
  const logs = await stage.open("us", "#/jobs/hello@default?region=eu");
  await card(logs, "Allocations").getByRole("link", { name: "logs" }).first().click();
  await logs.getByRole("alert").getByText("The region is unreachable").waitFor();
  expect(await logs.getByRole("log").textContent()).toBe("");
  await page.getByRole("link", { name: "Regions" }).click();
  await page.getByRole("button", { name: "Heal all links" }).click();
  await eu.getByText("reachable", { exact: true }).waitFor({ timeout: 60_000 });
  await logs.getByRole("button", { name: "Retry" }).click();
  await logs.getByRole("log").locator("div").first().waitFor();
  await logs.close();
  await page.close();
});

const regionRow = (page: Page, name: RegExp) => card(page, "Regions").getByRole("row", { name }).waitFor();
const TIME = "\\d+:\\d\\d:\\d\\d\\s[AP]M";
const failoverRow = (page: Page, cells: string) =>
  card(page, "Failovers")
    .getByRole("row", { name: new RegExp(`^${cells}`) })
    .waitFor();
const health = (page: Page, text: string) => page.locator("main > .title").getByText(text, { exact: true }).waitFor();

async function confirm(page: Page, name: string, answer = "Yes"): Promise<void> {
  await page.getByRole("button", { name, exact: true }).click();
  await page.getByRole("button", { name: answer, exact: true }).click();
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
  const row = late.getByRole("row", { name: /^shop eu, us degraded eu unreachable us standby/ });
  await row.waitFor();
  expect(await late.getByRole("row").count()).toBe(2);
  await row.getByRole("link").click();
  await late.getByRole("combobox", { name: "Region" }).selectOption("eu");
  await card(late, "Allocations in all regions").getByRole("cell", { name: "unknown" }).waitFor();
  await late.getByText(/Region eu is unreachable. Showing data from its read replica, last updated \d/).waitFor();
  await late.getByRole("link", { name: "definition" }).click();
  await late.getByRole("button", { name: "Plan", exact: true }).click();
  await late.getByRole("button", { name: "Run in eu and us" }).waitFor();
  expect(await late.getByRole("status", { name: "Plan for shop" }).textContent()).toMatch(
    /In eu\s*Not planned: The region is unreachable.\s*In us\s*All allocations can be placed.\s*Changes in us/,
  );
  await late.getByRole("link", { name: "Regions" }).click();
  await card(late, "Region eu")
    .getByText(/Last known state, from \d/)
    .waitFor();
  await confirm(late, "Fail eu");
  await card(late, "Region eu").getByText("An operator marked it as failed").waitFor();
  await card(late, "Region eu").getByText("shop moved to us").waitFor();
  await late.close();

  await regionRow(page, /^us covering 1 1 0 1/);
  await page.getByText("us: took over 1 allocation for eu (failed").waitFor();
  await health(page, "healthy");
  await failoverRow(page, `eu failed ${TIME} ${TIME} us – in progress`);
  await stage.cluster.apply("heal");
  await regionRow(page, /^us standby 0 0 0 0/);
  await regionRow(page, /^eu running 1 1 1 0/);
  // The history is in us's state, so it outlasts both the page and the server.
  await stage.cluster.apply("kill us/server-1");
  await stage.cluster.apply("restart us/server-1");
  await page.reload();
  await failoverRow(page, `eu failed ${TIME} ${TIME} us ${TIME} ${TIME} after`);
  const times = await card(page, "Failovers")
    .locator("time")
    .evaluateAll((all) => all.map((it) => it.getAttribute("datetime")));
  expect(times).toEqual([...new Set(times)].sort());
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
  await failoverRow(page, `eu draining – ${TIME} us ${TIME} ${TIME} after`);
  await Promise.all([page.close(), regions.close()]);
});

const us = (path: string) => `${stage.cluster.region("us").http}${path}`;

async function registerEverywhere(id: string, parts: Parameters<typeof mockTaskJob>[1] = {}): Promise<void> {
  const job = { Multiregion: { Regions: ["us", "eu", "ap"].map((Name) => ({ Name, Count: 1 })) } };
  const group = { Update: { MinHealthyTime: 1e6 } };
  await call("PUT", us("/v1/jobs"), { Job: mockTaskJob(id, { count: 0, job, group, ...parts }) });
}

/** Of the job in us, eu and ap. */
function inEachRegion<T>(id: string, read: (body: Json) => T, path = ""): Promise<T[]> {
  const get = async (name: string) =>
    (await stage.cluster.region(name).request<Json>("GET", `/v1/job/${id}${path}`)).body;
  return Promise.all(["us", "eu", "ap"].map(async (name) => read(await get(name))));
}

test("a multiregion job is one row, and is stopped in the regions that the user chooses", async () => {
  await registerEverywhere("wide");
  const page = await stage.open("us", "#/jobs?search=wide");
  const row = page.getByRole("row", { name: /^wide us, eu, ap healthy 3\s?\/3/ });
  await row.waitFor();
  expect(await page.getByRole("row").count()).toBe(2);
  await page.getByRole("button", { name: "Search" }).click();
  await page.getByRole("dialog").getByRole("searchbox").fill("wide");
  await page.getByRole("listitem").filter({ hasText: "wide job in ap, eu and us" }).getByRole("link").click();
  const stopped = () => inEachRegion("wide", ({ Stop }) => Stop);
  await confirm(page, "Stop", "Only in eu");
  await health(page, "eu stopped");
  expect(await stopped()).toEqual([false, true, false]);
  expect(await seriousViolations(page)).toEqual([]);
  await confirm(page, "Stop", "In all regions (us, eu, ap)");
  await eventually(async () => expect(await stopped()).toEqual([true, true, true]));
  await page.close();
});

test("a multiregion job is restarted, reverted, started and purged in one region or all", {
  tags: ["slow"],
}, async () => {
  await registerEverywhere("acts");
  const page = await stage.open("us", "#/jobs/acts@default");
  await health(page, "healthy");
  const restarts = () => inEachRegion("acts", ([first]) => first.TaskStates.task.Restarts, "/allocations");
  await confirm(page, "Restart all", "Only in ap");
  await eventually(async () => expect(await restarts()).toEqual([0, 0, 1]));
  await health(page, "healthy");
  await confirm(page, "Restart all", "In us, eu and ap");
  await eventually(async () => expect(await restarts()).toEqual([1, 1, 2]));

  const cpu = () => inEachRegion("acts", ({ TaskGroups }) => TaskGroups[0].Tasks[0].Resources.CPU);
  await registerEverywhere("acts", { cpu: 21, group: { Update: { MinHealthyTime: 1e6, Canary: 1 } } });
  await card(page, "Deployment of version 1").getByRole("row", { name: "group 1 1 1 0 1 of 1 no" }).waitFor();
  await confirm(page, "Promote canaries", "In all regions (us, eu, ap)");
  const deployed = () => inEachRegion("acts", ({ Status }) => Status, "/deployment");
  await eventually(async () => expect(await deployed()).toEqual(["successful", "successful", "successful"]));
  await page.getByRole("link", { name: "versions" }).click();
  const revert = async (answer: string) => {
    await card(page, "Version 0").getByRole("button", { name: "Revert" }).click();
    await page.getByRole("button", { name: answer }).click();
  };
  await revert("Only in us");
  await eventually(async () => expect(await cpu()).toEqual([20, 21, 21]));
  await revert("In all regions");
  await eventually(async () => expect(await cpu()).toEqual([20, 20, 20]));

  const stopped = () => inEachRegion("acts", ({ Stop }) => Stop);
  for (const region of ["eu", "ap"]) await confirm(page, "Stop", `Only in ${region}`);
  await health(page, "eu, ap stopped");
  await confirm(page, "Start", "Only in ap");
  await eventually(async () => expect(await stopped()).toEqual([false, true, false]));
  for (const [button, expected] of [
    ["Stop", true],
    ["Start", false],
    ["Stop", true],
  ] as const) {
    await confirm(page, button, "In all regions (us, eu, ap)");
    await eventually(async () => expect(await stopped()).toEqual([expected, expected, expected]));
  }
  await confirm(page, "Purge", "In all regions (us, eu, ap)");
  await eventually(async () => expect(await stopped()).toEqual([undefined, undefined, undefined]));
  await page.close();
});

test("a job's row and page say why it is not running", async () => {
  const group = { RestartPolicy: { Attempts: 0, Mode: "fail" }, ReschedulePolicy: { Attempts: 0, Unlimited: false } };
  await registerEverywhere("why-fails", { config: { start_error: "<b>no such file</b>" }, group });
  await call("PUT", us("/v1/jobs"), { Job: mockTaskJob("why-large", { cpu: 9_000_000 }) });
  const page = await stage.open("us", "#/jobs?search=why-");
  await page.getByRole("row", { name: /^why-large us blocked cannot place 1 allocation .*\(cpu\)/ }).waitFor();
  const failure = /us.*: task "task" of group "group" failed: Driver Failure: .*<b>no such file<\/b>/;
  await page.getByRole("row", { name: failure }).waitFor();
  expect(await seriousViolations(page)).toEqual([]);
  await page.getByRole("link", { name: "why-fails" }).click();
  await card(page, "What is not running, and why").getByText(failure).waitFor();
  await page.close();
});

test("a service's page says which instances pass their checks", async () => {
  const group = (Checks: object[]) => ({
    Networks: [{ DynamicPorts: [{ Label: "http" }] }],
    Services: [{ Name: "api", Provider: "nomad", PortLabel: "http", Checks }],
  });
  const check = { Name: "port", Type: "tcp", Interval: 1e9, Timeout: 1e9 };
  await call("PUT", us("/v1/jobs"), { Job: mockTaskJob("unchecked", { group: group([]) }) });
  await call("PUT", us("/v1/jobs"), { Job: mockTaskJob("refusing", { group: group([check]) }) });
  const page = await stage.open("us", "#/services/api");
  await page.getByRole("row", { name: /\d passing us unchecked/ }).waitFor();
  await page.getByRole("row", { name: /\d not passing us refusing/ }).waitFor();
  await page.close();
});

test("the links that Nomad's CLI prints lead to their subjects, though they name no region", {
  tags: ["slow"],
}, async () => {
  const eu = stage.cluster.region("eu");
  await eu.request("PUT", "/v1/var/a/b", { Path: "a/b", Items: { key: "value" } });
  await eu.request("PUT", "/v1/jobs", { Job: mockTaskJob("report", { type: "batch", job: { ParameterizedJob: {} } }) });
  const { DispatchedJobID, EvalID } = (await eu.request<Json>("PUT", "/v1/job/report/dispatch", {})).body;
  await eu.request("PUT", "/v1/jobs", { Job: demoJob("linked") });
  const allocation = await until("it runs", async () => {
    const { body } = await eu.request<Json[]>("GET", "/v1/job/linked/allocations");
    return body.find(({ ClientStatus }) => ClientStatus === "running");
  });
  const page = await stage.open("us", "servers");
  await page.getByRole("list", { name: "Servers of eu" }).getByText("eu/server-1").waitFor();
  for (const [link, text] of [
    ["variables/var/a/b@default", "Save in eu"],
    ["variables/path/a/", "a/b"],
    [`jobs/${DispatchedJobID}@default`, "Parent job"],
    ["jobs/linked/deployments", "Deployment of version 0"],
    [`evaluations?currentEval=${EvalID}`, EvalID.slice(0, 8)],
    [`clients/${allocation.NodeID}`, "Attributes and metadata"],
    [`allocations/${allocation.ID}`, "of 32 MiB"],
  ]) {
    await page.goto(us(`/ui/${link}`));
    await page.getByText(text).waitFor();
  }
  await page.close();
});

test("Restart all, restarts one allocation at a time", async () => {
  const { http } = stage.cluster.region("us");
  const config = { run_for: "1h", start_block_for: "300ms" };
  await call("PUT", `${http}/v1/jobs`, { Job: mockTaskJob("slow", { count: 3, config }) });
  const afterRestarts = (count: number) => {
    const isBack = ({ TaskStates }: Json) => TaskStates?.task.State === "running" && TaskStates.task.Restarts === count;
    return watchUntil<Json[]>(`${http}/v1/job/slow/allocations`, (all) => all.filter(isBack).length === 3);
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

test("no multiregion job is on two pages of the list", { tags: ["slow"] }, async () => {
  const ids = Array.from({ length: 60 }, (_, n) => `paged-${n}`);
  for (const id of ids) await registerEverywhere(id, { type: "batch", cpu: 9_000_000, group: {} });
  const page = await stage.open("us", "#/jobs?search=paged-");
  const next = page.getByRole("button", { name: "Next" });
  const shown: string[] = [];
  for (let number = 1; ; number++) {
    await page.getByText(`Page ${number}`).waitFor();
    await page.getByRole("table").or(page.getByText("No more jobs.")).waitFor();
    shown.push(...(await page.getByRole("link", { name: /^paged-/ }).allTextContents()));
    if (await next.isDisabled()) break;
    await next.click();
  }
  expect(shown.sort()).toEqual(ids.sort());
  await page.close();
});

test("300 jobs: one page of rows is shown, and a search asks the servers", () => pagesAndSearches(300));
test("10,000 jobs: the same", { tags: ["slow"] }, () => pagesAndSearches(10_000));
