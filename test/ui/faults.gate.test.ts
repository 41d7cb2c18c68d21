// Breaking a cluster from the web page, and mending it from a page whose own server is broken.
import { formatOperation, OPERATIONS } from "@steppe/cluster/operations";
import { eventually } from "@steppe/runtime/internal";
import type { Page } from "playwright-core";
import { afterAll, beforeAll, expect, test } from "vitest";
import { NO_READ_REPLICAS } from "../support/no-read-replicas.ts";
import { type Stage, startStage } from "./browser.ts";

let stage: Stage;
let page: Page;
beforeAll(async () => {
  stage = await startStage({
    regions: ["us", "eu"],
    servers: 1,
    clients: 0,
    acl: true,
    config: () => NO_READ_REPLICAS,
  });
  page = await stage.open("us");
});
afterAll(async () => {
  await stage[Symbol.asyncDispose]();
  expect(stage.complaints).toEqual([]);
});

const form = () => page.getByRole("group", { name: "Run an operation" });
const field = (name: string) => form().getByLabel(name, { exact: true });
const click = (name: string) => page.getByRole("button", { name, exact: true }).click();
const inEffect = () => stage.cluster.faults.map(({ operation }) => formatOperation(operation));
const links = () => page.getByRole("region", { name: "Links between regions" });
const notice = () => page.getByText("Faults can still be undone here.");

test("the form offers the cluster's operations, each with its parameters", async () => {
  await page.getByText("No active faults.").waitFor();
  const offered = await field("Operation").locator("option").allTextContents();
  expect(offered).toEqual(stage.cluster.operations);
  expect(offered).not.toContain("fill-disk");
  for (const kind of stage.cluster.operations) {
    await field("Operation").selectOption(kind);
    const labels = OPERATIONS[kind].parameters.map((it) => it.flag ?? it.field);
    await eventually(async () => expect(await form().locator("label").allTextContents()).toEqual(labels));
  }
  expect(await notice().count()).toBe(0);
});

test("without a network, the page says that cut spares tasks, and how to get partition", async () => {
  await page.getByText("which affect tasks too, start the cluster with steppe cluster up -network").waitFor();
  await page.getByRole("region", { name: "Region eu" }).getByRole("button", { name: "Cut", exact: true }).waitFor();
  await field("Operation").selectOption("cut");
  await form().getByText("cut does not affect tasks. To test a service, use partition.").waitFor();
});

test("buttons that inject a fault look dangerous, and those that recover do not", async () => {
  const eu = page.getByRole("region", { name: "Region eu" });
  await eventually(async () =>
    expect(await eu.locator("button.danger").allTextContents()).toEqual(["Drain eu", "Cut", "Kill leader", "Crash"]),
  );
  await field("Operation").selectOption("kill");
  await form().locator("button.danger").waitFor();
  await field("Operation").selectOption("restart");
  await form().locator("button.main").waitFor();
});

test("a bad value is refused, with the reason", async () => {
  await field("Operation").selectOption("slow");
  await field("latency").fill("<b>soon</b>");
  await click("Apply");
  expect(await form().getByRole("alert").textContent()).toMatch(/-latency must be a duration .*"<b>soon<\/b>"/);
  expect(inEffect()).toEqual([]);
});

test("wipe requires confirmation, again after the target changes, and shows the cluster's refusal", async () => {
  const posted: unknown[] = [];
  page.on("request", (it) => it.method() === "POST" && posted.push(it.postDataJSON()));
  await field("Operation").selectOption("wipe");
  await click("Apply");
  await form().getByText('Run "wipe us"?').waitFor();
  await field("target").selectOption("eu");
  await click("Apply");
  await page.getByRole("button", { name: "No", exact: true }).focus();
  // The focus must stay there when the status changes.
  await stage.cluster.apply("api-delay eu -latency 1ms");
  await page.getByRole("button", { name: "Undo api-delay" }).waitFor();
  await stage.cluster.apply("heal");
  await page.keyboard.press("Enter");
  await click("Apply");
  await click("Yes");
  expect(await form().getByRole("alert").textContent()).toContain("cannot wipe eu");
  expect(posted).toEqual([{ kind: "wipe", target: "eu" }]);
});

test("a single fault can be undone, even one that breaks the page's own API", async () => {
  await stage.cluster.apply("slow us eu -latency 1ms");
  await links().getByText("slow: 1 ms added each way, does not affect tasks").waitFor();
  await page.getByRole("list", { name: "Active faults" }).getByText("does not affect tasks").waitFor();
  await field("Operation").selectOption("api-reset");
  await field("target").selectOption("us");
  await field("path").fill("/v1/");
  await click("Apply");
  await notice().getByRole("link", { name: "Open the UI on eu/server-1" }).waitFor();
  await page.getByRole("region", { name: "Region eu" }).getByText("unknown", { exact: true }).waitFor();
  await click("Undo api-reset us -path /v1/");
  await notice().waitFor({ state: "detached" });
  expect(inEffect()).toEqual(["slow us eu -latency 1ms"]);
});

test("an active fault shows on every page, and can be undone there", async () => {
  await stage.cluster.apply("slow eu us -latency 2ms");
  const other = await stage.open("eu", "#/variables");
  const fault = other.getByRole("list", { name: "Active faults" }).getByText("slow eu us -latency 2ms");
  await fault.waitFor();
  for (const name of ["Regions", "Jobs", "Nodes", "Topology", "Evaluations", "Services"]) {
    await other.getByRole("link", { name, exact: true }).click();
    await other.getByRole("heading", { name, exact: true }).waitFor();
    expect(await fault.count()).toBe(1);
  }
  expect(await other.getByRole("link", { name: "Show reports" }).getAttribute("href")).toBe("#/regions");
  await other.getByRole("button", { name: "Undo slow eu us" }).click();
  await fault.waitFor({ state: "detached" });
  expect(inEffect()).not.toContain("slow eu us -latency 2ms");
  await other.close();
});

test("a region that cannot schedule says why on every page, and its card does not look healthy", async () => {
  const pause = (PauseEvalBroker: boolean) =>
    stage.cluster.region("eu").request("PUT", "/v1/operator/scheduler/configuration", { PauseEvalBroker });
  const eu = page.getByRole("region", { name: "Region eu" });
  const banner = page.getByText("Region eu cannot schedule: its evaluation broker is paused. Resume it with steppe");
  await pause(true);
  await eu.getByText("cannot schedule").waitFor();
  expect(await eu.getByText("reachable", { exact: true }).count()).toBe(0);
  await page.getByRole("link", { name: "Evaluations" }).click();
  await page.getByRole("heading", { name: "Evaluations" }).waitFor();
  await banner.waitFor();
  await pause(false);
  await banner.waitFor({ state: "detached" });
  await page.getByRole("link", { name: "Regions", exact: true }).click();
  await eu.getByText("reachable", { exact: true }).waitFor();
});

test.for([
  ["crash", "crashed", "Restart"],
  ["freeze", "frozen", "Resume"],
])("%s of the region that served the page is shown, and undone from it", async ([kind, state, remedy]) => {
  await stage.cluster.apply(`${kind} us`);
  await page.getByText(`through us/server-1, which is ${state}`).waitFor();
  const servers = page.getByRole("list", { name: "Servers of us" }).getByRole("listitem").filter({ hasText: "server" });
  await servers.getByRole("button", { name: `${remedy} us/server-1` }).waitFor();
  expect(await servers.count()).toBe(1);
  await page.getByRole("region", { name: "Region us" }).getByText("unreachable", { exact: true }).waitFor();
  await page.getByRole("link", { name: "Jobs", exact: true }).click();
  await page.getByRole("link", { name: "Regions", exact: true }).click();
  await click(`Undo ${kind} us`);
  await notice().waitFor({ state: "detached" });
  await page.getByText("Waiting for the report").waitFor({ state: "detached" });
  await page.getByRole("region", { name: "Region us" }).getByText("reachable", { exact: true }).waitFor();
  expect(inEffect()).not.toContain(`${kind} us`);
});
