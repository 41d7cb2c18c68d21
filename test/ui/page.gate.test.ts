// The web page in a real browser, over three regions of real processes.

import { eventually, until } from "@steppe/runtime/internal";
import type { Page } from "playwright-core";
import { expect, test } from "vitest";
import { type Json, watchUntil } from "../support/api.ts";
import { fewestRunning } from "../support/fewest-running.ts";
import { mockTaskJob } from "../support/jobs.ts";
import { NO_READ_REPLICAS } from "../support/no-read-replicas.ts";
import { clipped, seriousViolations } from "./accessibility.ts";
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
  useThreeRegions,
} from "./three-regions.ts";

// Only the page of us is shown regions that it cannot reach.
useThreeRegions({ config: ({ id }) => (id.startsWith("us/") ? {} : NO_READ_REPLICAS) });

test("the page of us runs a job in eu, kills eu's leader, and runs another job there", async () => {
  const page = await stage.open("us");
  await page.getByRole("link", { name: "Jobs", exact: true }).click();
  await run(page, "hello");
  await card(page, "Task groups").getByText("3/3").waitFor();
  expect((await stage.cluster.region("us").request("GET", "/v1/job/hello?namespace=prod")).status).toBe(404);

  await page.getByRole("link", { name: "Regions" }).click();
  const eu = stage.cluster.region("eu");
  const killed = await eu.leader();
  await card(page, "Region eu").getByRole("button", { name: "Kill leader" }).click();
  await card(page, "Faults").getByText(`Killed ${killed}.`).waitFor();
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

/** Renames the editor's template job to `id`, plans it, and runs it in eu. */
async function run(page: Page, id: `hello${string}`): Promise<void> {
  await page.getByRole("link", { name: "Run a job" }).click();
  await page.getByRole("combobox", { name: "Region" }).selectOption("eu");
  await page.getByRole("combobox", { name: "Namespace" }).selectOption("prod");
  await page.locator(".cm-content").click();
  await page.keyboard.press("ControlOrMeta+Home");
  for (const _ of 'job "hello') await page.keyboard.press("ArrowRight");
  await page.keyboard.type(id.slice("hello".length));
  await page.getByRole("button", { name: "Plan", exact: true }).click();
  await page.getByText("All allocations can be placed.").waitFor();
  const diff = page.locator(".diff");
  expect(await diff.textContent()).toContain("MemoryMB: 32");
  expect(await diff.locator("div").count()).toBeLessThan(20);
  await page.getByLabel("Show defaults").check();
  await diff.getByText("HealthyDeadline: 5m0s").first().waitFor();
  await page.getByRole("button", { name: "Run in eu, namespace prod" }).click();
  await page.getByRole("heading", { name: id, exact: true }).waitFor();
}

test("a choice that is made right after following a link does not undo the navigation", async () => {
  const page = await stage.open("us", "#/jobs");
  await page.getByRole("combobox", { name: "Region" }).selectOption("ap");
  // In one task, so that the choice precedes the `hashchange` event, as it can in a busy browser.
  await page.getByRole("combobox", { name: "Region" }).evaluate((select: HTMLSelectElement) => {
    document.querySelector<HTMLElement>("a[href^='#/jobs/run']")?.click();
    select.value = "eu";
    select.dispatchEvent(new Event("change"));
  });
  expect(new URL(page.url()).hash).toBe("#/jobs/run?region=eu");
  await page.getByRole("heading", { name: "Run a job" }).waitFor();
  await page.close();
});

test("Topology shows the nodes of all regions, with their jobs and allocated resources", async () => {
  const page = await stage.open("us", "#/topology");
  const eu = card(page, "Datacenter dc1 of eu");
  await eu.getByText("hello-again prod × 3").waitFor();
  expect(await eu.textContent()).toMatch(/memory192 MiB of .*CPU300 MHz of /);
  await card(page, "Datacenter dc1 of us").getByText("No allocations").waitFor();
  await page.close();
});

test("the page shows the logs of a task in another region, and opens a terminal in the task", async () => {
  const page = await stage.open("ap", "#/jobs/hello@prod?region=eu");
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
  const page = await stage.open("us", "#/jobs/hello@prod/logs?region=eu");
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

test("a region that is cut off shows its last known state, and is reachable again after heal", async () => {
  const page = await stage.open("us");
  const eu = card(page, "Region eu");
  await eu.getByText("reachable", { exact: true }).waitFor();
  await copiedFromEu("hello-again");
  await eu.getByRole("button", { name: "Cut", exact: true }).click();
  await eu.getByText("unreachable", { exact: true }).waitFor();
  await eu.getByText(/Last known state, from/).waitFor();
  // Jobs, allocations, nodes.
  expect(await eu.getByRole("definition").allTextContents()).toEqual(["2", "6", "1"]);
  expect(await eu.getByRole("term").allTextContents()).toEqual(["running jobs", "allocations", "ready node"]);
  await page.getByRole("img", { name: /eu and us: unreachable/ }).waitFor();
  await card(page, "Faults").getByText("All 6 allocations kept running.").waitFor();
  expect(await eu.getByText(/^(lost|missing|failed)$/).count()).toBe(0);
  expect(await seriousViolations(page)).toEqual([]);
  await page.getByRole("link", { name: "Jobs", exact: true }).click();
  await page.getByText(/Region eu is unreachable. Showing data from its read replica, last updated \d/).waitFor();
  await page.getByRole("row", { name: /^hello prod eu unknown \?\s?\/3/ }).waitFor();
  const logs = await stage.open("us", "#/jobs/hello@prod?region=eu");
  await card(logs, "Allocations").getByRole("link", { name: "logs" }).first().click();
  await logs.getByRole("alert").getByText("The region is unreachable").waitFor();
  expect(await logs.getByRole("log").textContent()).toBe("");
  await page.getByRole("link", { name: "Regions" }).click();
  await page.getByRole("button", { name: "Heal all links" }).click();
  await eu.getByText("reachable", { exact: true }).waitFor();
  await logs.getByRole("button", { name: "Retry" }).click();
  await logs.getByRole("log").locator("div").first().waitFor();
  await logs.close();
  await page.close();
});

test("a partition of the page's own region marks that region, and not those that it hides", async () => {
  const page = await stage.open("us");
  await stage.cluster.apply("cut us");
  await card(page, "Region us").getByText("partitioned", { exact: true }).waitFor();
  expect(await card(page, "Region us").getByText("reachable", { exact: true }).count()).toBe(0);
  // Without the control API, as in a real deployment, the page knows only what us sees.
  const plain = await stage.open("us");
  await plain.route("**/agent.json", (route) => route.fulfill({ json: { Region: "us", Controls: null, Label: null } }));
  await plain.reload();
  await card(plain, "Region us").getByText("it may be the one that is partitioned").waitFor();
  for (const name of ["eu", "ap"]) {
    await plain.getByRole("button", { name: `Fail ${name}` }).waitFor();
    await card(page, `Region ${name}`).getByText("not visible", { exact: true }).waitFor();
  }
  await plain.close();
  expect(await page.getByRole("button", { name: /^Fail / }).count()).toBe(0);
  expect(await page.locator(".region.marked h2").allTextContents()).toEqual(["us"]);
  expect(await page.locator(".map .dark").allTextContents()).toEqual(["us"]);
  await page.getByRole("link", { name: "Jobs", exact: true }).click();
  await page.getByText("Region eu is not visible, because us is partitioned.").waitFor();
  await stage.cluster.apply("heal");
  await page.getByRole("link", { name: "Regions" }).click();
  for (const name of ["us", "eu", "ap"])
    await card(page, `Region ${name}`).getByText("reachable", { exact: true }).waitFor();
  await page.close();
});

test("a multiregion job is one row, and is stopped in the regions that the user chooses", async () => {
  await registerEverywhere("wide");
  const page = await stage.open("us", "#/jobs?search=wide");
  const row = page.getByRole("row", { name: /^wide prod us, eu, ap healthy 3\s?\/3/ });
  await row.waitFor();
  expect(await page.getByRole("row").count()).toBe(2);
  await page.getByRole("button", { name: "Search" }).click();
  await page.getByRole("dialog").getByRole("searchbox").fill("wide");
  await page
    .getByRole("listitem")
    .filter({ hasText: "wide job of namespace prod in ap, eu and us" })
    .getByRole("link")
    .click();
  const stopped = () => inEachRegion("wide", ({ Stop }) => Stop);
  await confirm(page, "Stop", "Only in eu");
  await health(page, "eu stopped");
  expect(await stopped()).toEqual([false, true, false]);
  expect(await seriousViolations(page)).toEqual([]);
  await confirm(page, "Stop", "In all regions (us, eu, ap)");
  await eventually(async () => expect(await stopped()).toEqual([true, true, true]));
  await page.close();
});

test("a job's row and page say why it is not running", async () => {
  const group = { RestartPolicy: { Attempts: 0, Mode: "fail" }, ReschedulePolicy: { Attempts: 0, Unlimited: false } };
  // By default, a region that fails first keeps the others from starting the version.
  const Regions = ["us", "eu", "ap"].map((Name) => ({ Name, Count: 1 }));
  const job = { Multiregion: { Regions, Strategy: { OnFailure: "fail_local" } } };
  await registerEverywhere("why-fails", { config: { start_error: "<b>no such file</b>" }, group, job });
  const statuses = () => inEachRegion("why-fails", ([first]) => first?.ClientStatus, "/allocations");
  await eventually(async () => expect(await statuses()).toEqual(["failed", "failed", "failed"]));
  await register("us", mockTaskJob("why-large", { cpu: 9_000_000 }));
  const page = await stage.open("us", "#/jobs?search=why-");
  await page.getByRole("row", { name: /^why-large prod us blocked cannot place 1 allocation .*\(cpu\)/ }).waitFor();
  const failure = /us.*: task "task" of group "group" failed: Driver Failure: .*<b>no such file<\/b>/;
  await page.getByRole("row", { name: failure }).waitFor();
  expect(await seriousViolations(page)).toEqual([]);
  await page.setViewportSize({ width: 390, height: 844 });
  expect(await clipped(page)).toEqual([]);
  await page.getByRole("link", { name: "why-fails" }).click();
  await card(page, "What is not running, and why").getByText(failure).waitFor();
  await page.getByRole("link", { name: "Regions", exact: true }).click();
  await card(page, "Region us").getByText("1 job not fully running").waitFor();
  await card(page, "Region us").getByRole("term").getByText("running jobs").waitFor();
  expect(await card(page, "Region us").getByRole("definition").first().textContent()).toBe("0");
  await page.close();
});

test("a service's page says which instances pass their checks", async () => {
  const group = (Checks: object[]) => ({
    Networks: [{ DynamicPorts: [{ Label: "http" }] }],
    Services: [{ Name: "api", Provider: "nomad", PortLabel: "http", Checks }],
  });
  const check = { Name: "port", Type: "tcp", Interval: 1e9, Timeout: 1e9 };
  await register("us", mockTaskJob("unchecked", { group: group([]) }));
  await register("us", mockTaskJob("refusing", { group: group([check]) }));
  const page = await stage.open("us", "#/services/api?namespace=prod");
  await page.getByRole("row", { name: /\d passing us unchecked/ }).waitFor();
  await page.getByRole("row", { name: /\d not passing us refusing/ }).waitFor();
  await page.close();
});

test("the Restart all button restarts one allocation at a time", async () => {
  const { http, token = "" } = stage.cluster.region("eu");
  const config = { run_for: "1h", start_block_for: "300ms" };
  await register("eu", mockTaskJob("slow", { count: 3, config }));
  const afterRestarts = (count: number) => {
    const isBack = ({ TaskStates }: Json) => TaskStates?.task.State === "running" && TaskStates.task.Restarts === count;
    return watchUntil<Json[]>(
      `${http}/v1/job/slow/allocations?namespace=prod`,
      (all) => all.filter(isBack).length === 3,
      { headers: { "X-Nomad-Token": token } },
    );
  };
  await afterRestarts(0);
  const page = await stage.open("us", "#/jobs/slow@prod?region=eu");
  await page.getByRole("button", { name: "Restart all" }).click();
  await page.getByRole("button", { name: "Yes" }).click();
  expect(fewestRunning((await afterRestarts(1)).body, "task")).toBe(2);
  await page.close();
});

test("the list of variables has the cluster's test writes only when they are searched for", async () => {
  for (const Path of ["steppe-cluster/probe", "steppe-clusters"])
    await stage.cluster.region("us").request("PUT", `/v1/var/${Path}`, { Path, Items: { count: "1" } });
  const page = await stage.open("us", "#/variables");
  await page.getByRole("link", { name: "steppe-clusters" }).waitFor();
  expect(await page.getByRole("link", { name: "steppe-cluster/" }).count()).toBe(0);
  await page.getByRole("searchbox").fill("steppe-cluster/");
  await page.getByRole("link", { name: "steppe-cluster/probe" }).waitFor();
  await page.close();
});

test("with 300 jobs, the list shows one page, and a search queries the servers", () => pagesAndSearches(300));
