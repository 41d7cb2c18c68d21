// The web page in a real browser: failovers, commands for several regions, Nomad's links and long lists.
import { eventually, until } from "@steppe/runtime/internal";
import type { Page } from "playwright-core";
import { expect, test } from "vitest";
import type { Json } from "../support/api.ts";
import { demoJob, mockTaskJob } from "../support/jobs.ts";
import {
  card,
  confirm,
  copiedFromEu,
  health,
  inEachRegion,
  pagesAndSearches,
  register,
  registerEverywhere,
  stage,
  us,
  useThreeRegions,
} from "./three-regions.ts";

useThreeRegions();

const regionRow = (page: Page, name: RegExp) => card(page, "Regions").getByRole("row", { name }).waitFor();
const TIME = "\\d+:\\d\\d:\\d\\d\\s[AP]M";
const failoverRow = (page: Page, cells: string) =>
  card(page, "Failovers")
    .getByRole("row", { name: new RegExp(`^${cells}`) })
    .waitFor();

/** One instance in eu, with us as its standby. The delay is long, so that the job stays degraded until eu is failed. */
async function openFailoverJob(id: string): Promise<Page> {
  const job = {
    Meta: { steppe_failover_after: "1h", steppe_failback_after: "1s", steppe_failover_standby: "us" },
    Multiregion: { Regions: ["eu", "us"].map((Name) => ({ Name, Count: 1 })) },
  };
  const Job = mockTaskJob(id, { count: 0, job, group: { Update: { MinHealthyTime: 1e6 } } });
  await register("us", Job);
  const page = await stage.open("us", `#/jobs/${id}@prod?region=us`);
  await regionRow(page, /^eu running 1 1 1 0/);
  await health(page, "healthy");
  await health(page, "us standby");
  return page;
}

test("a job is degraded, taken over and failed back; a page opened after the cut shows the read replica", async () => {
  const page = await openFailoverJob("shop");
  await copiedFromEu("shop");
  await stage.cluster.apply("cut eu");
  await health(page, "degraded");
  await regionRow(page, /^eu unreachable – 1 1 0/);

  const late = await stage.open("us", "#/jobs?search=shop");
  const row = late.getByRole("row", { name: /^shop prod eu, us degraded eu unreachable us standby/ });
  await row.waitFor();
  expect(await late.getByRole("row").count()).toBe(2);
  await row.getByRole("link").click();
  await late.getByRole("combobox", { name: "Region" }).selectOption("eu");
  await card(late, "Allocations in all regions").getByRole("cell", { name: "unknown" }).waitFor();
  await late.getByText(/Region eu is unreachable. Showing data from its read replica, last updated \d/).waitFor();
  await late.getByRole("link", { name: "definition" }).click();
  await late.getByRole("button", { name: "Plan", exact: true }).click();
  await late.getByRole("button", { name: "Run in eu and us, namespace prod" }).waitFor();
  expect(await late.getByRole("status", { name: "Plan for shop" }).textContent()).toMatch(
    /In eu\s*Not planned: The region is unreachable.\s*In us\s*All allocations can be placed.\s*Changes in us/,
  );
  await late.getByRole("link", { name: "Regions" }).click();
  await card(late, "Region eu")
    .getByText(/Last known state, from \d/)
    .waitFor();
  await confirm(late, "Fail eu");
  await card(late, "Region eu").getByText("An operator marked it as failed").waitFor();
  await card(late, "Region eu").getByText("shop prod moved to us").waitFor();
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

test("a region is drained and undrained, and its job stays healthy", async () => {
  const page = await openFailoverJob("cart");
  await card(page, "Regions").getByRole("link", { name: "eu" }).click();
  const regions = await stage.open("us");
  await confirm(regions, "Drain eu");
  await card(regions, "Region eu").getByText("drained", { exact: true }).waitFor();
  await health(page, "eu drained");
  await health(page, "healthy");
  await card(page, "Task groups").getByText("0/0").waitFor();
  await confirm(regions, "Undrain eu");
  await regionRow(page, /^us standby 0 0 0 0/);
  await failoverRow(page, `eu draining – ${TIME} us ${TIME} ${TIME} after`);
  await Promise.all([page.close(), regions.close()]);
});

test("a multiregion job is restarted, reverted, started and purged in one region or all", async () => {
  await registerEverywhere("acts");
  const page = await stage.open("us", "#/jobs/acts@prod");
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

test("the links that Nomad's CLI prints open the right pages, although they name no region", async () => {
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
    [`evaluations?currentEval=${EvalID}`, "Triggered by"],
    [`clients/${allocation.NodeID}`, "Attributes and metadata"],
    [`allocations/${allocation.ID}`, "of 32 MiB"],
  ] as const) {
    await page.goto(us(`/ui/${link}`));
    await page.getByText(text).waitFor();
  }
  await page.close();
});

test("no multiregion job is on two pages of the list", async () => {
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

test("with 10,000 jobs, the list shows one page, and a search queries the servers", () => pagesAndSearches(10_000));
