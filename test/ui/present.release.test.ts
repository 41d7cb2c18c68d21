// No page shows the past of a node, a region or its own agent as the present.
import { Cluster } from "@steppe/cluster";
import { eventually } from "@steppe/runtime/internal";
import type { Page } from "playwright-core";
import { afterAll, afterEach, beforeAll, expect, test } from "vitest";
import type { Json } from "../support/api.ts";
import { NO_READ_REPLICAS } from "../support/no-read-replicas.ts";
import { clipped, seriousViolations } from "./accessibility.ts";
import { type Stage, startStage } from "./browser.ts";
import { card, expectEu, runInEu, show, watchFor, word } from "./region-pages.ts";

let stage: Stage;
let trace: string;
beforeAll(async () => {
  const regions = [{ name: "us", clients: 0 }, "eu"];
  stage = await startStage({ regions, servers: 1, clients: 2, natsNodes: 0, acl: true });
  trace = await runInEu(stage.cluster);
});
afterEach(async () => {
  await Promise.all(stage.browser.contexts().map((context) => context.close()));
  for (const { id } of stage.cluster.faults) await stage.cluster.undo(id);
});
afterAll(async () => {
  await stage[Symbol.asyncDispose]();
  expect(stage.complaints).toEqual([]);
});

const inEu = async (method: string, path: string, body?: unknown) =>
  (await stage.cluster.region("eu").request<Json>(method, path, body)).body;
const title = (page: Page) => page.locator("main > .title");
const lost = (page: Page) => page.getByText("This page is out of date.");

async function confirm(page: Page, name: string, question: string): Promise<void> {
  await page.getByRole("button", { name, exact: true }).click();
  await page.getByRole("group", { name: question }).getByRole("button", { name: "Yes" }).click();
}

async function tokenWith(Name: string, Rules: string): Promise<string> {
  const us = stage.cluster.region("us");
  await us.request("PUT", `/v1/acl/policy/${Name}`, { Name, Rules });
  const { SecretID } = (
    await us.request<Json>("PUT", "/v1/acl/token", { Type: "client", Policies: [Name], Global: true })
  ).body;
  return SecretID;
}

test("a node is drained from its page, and every page shows that until it is eligible again", async () => {
  const [{ NodeID, NodeName }] = await inEu("GET", "/v1/job/web/allocations?namespace=prod");
  const other = (await inEu("GET", "/v1/nodes")).find(({ ID }: Json) => ID !== NodeID);
  const setOther = (Eligibility: string) =>
    inEu("PUT", `/v1/node/${other.ID}/eligibility`, { NodeID: other.ID, Eligibility });
  const page = await stage.open("us", `#/clients/${NodeID}?region=eu`);
  const others = await stage.open("us", "#/topology");
  const box = others.locator(".node", { hasText: NodeName });
  const expectEverywhere = async (state: RegExp) => {
    await title(page).getByText(state).waitFor();
    await box.getByText(state).waitFor();
    expect(await box.textContent()).not.toContain(" of ");
    await show(others, "Nodes");
    await others.getByRole("row", { name: NodeName }).getByText(state).waitFor();
    await show(others, "Regions");
    await card(others, "Region eu").getByRole("listitem").filter({ hasText: NodeName }).getByText(state).waitFor();
    await show(others, "Topology");
  };

  await confirm(page, "Mark ineligible", `Stop placing new allocations on ${NodeName} in eu?`);
  await expectEverywhere(/^ineligible$/);
  await confirm(page, "Mark eligible", `Place new allocations on ${NodeName} in eu?`);
  await word(title(page), "ineligible").waitFor({ state: "detached" });

  // A drain ends when the node is empty, which a frozen node cannot report.
  await setOther("ineligible");
  const pause = await stage.cluster.apply(`pause eu/${NodeName.slice("eu-".length)}`);
  await confirm(page, "Drain", `Drain ${NodeName} in eu and migrate its allocations?`);
  await expectEverywhere(/^draining$/);
  await others.getByRole("heading", { name: /, 0 B free$/ }).waitFor();
  await stage.cluster.undo(pause?.id ?? 0);
  await setOther("eligible");

  await expectEverywhere(/^drained .*(ago|now)$/);
  await box.getByText("No allocations").waitFor();
  await others.locator(".node", { hasText: other.Name }).getByText("web prod × 2").waitFor();
  await word(card(page, "Allocations"), "complete").first().waitFor();
  await word(card(page, "Allocations"), "running").waitFor({ state: "detached" });
  await others.setViewportSize({ width: 390, height: 844 });
  expect([...(await seriousViolations(others)), ...(await clipped(others))]).toEqual([]);

  await confirm(page, "Mark eligible", `Place new allocations on ${NodeName} in eu?`);
  await box.getByText(/^0 B of /).waitFor();
  expect(await box.locator(".badge").allTextContents()).toEqual(["ready"]);
});

test("the nodes of a drained region are marked, and its job without failover stays", async () => {
  const page = await stage.open("us", "#/topology");
  const meaning = page.getByText(/^Region eu is drained\..* Other jobs stay/);
  await inEu("PUT", "/v1/operator/region/eu/drain");
  await page.getByRole("heading", { name: /2 allocations.* free for jobs without failover$/ }).waitFor();
  await meaning.waitFor();
  expect(await word(page, "region drained").count()).toBe(2);
  await show(page, "Nodes");
  await word(page.getByRole("row", { name: "eu-client-1" }), "region drained").waitFor();
  await page.getByRole("link", { name: "eu-client-1" }).click();
  await word(title(page), "region drained").waitFor();
  await meaning.waitFor();
  await inEu("PUT", "/v1/operator/region/eu/undrain");
  await page.getByText("drained").first().waitFor({ state: "detached" });
});

test("a trace links to the job in eu, also without eu's spans", async () => {
  const page = await stage.open("us", `#/traces/${trace}`);
  const link = () => page.locator(".facts").getByRole("link", { name: "web" }).getAttribute("href");
  expect(await link()).toBe("#/jobs/web%40prod?region=eu");
  await stage.cluster.apply("cut us");
  await page.getByText("region eu did not answer").waitFor();
  expect(await link()).toBe("#/jobs/web%40prod?region=eu");
});

test("a region that has returned while another page was open is never shown as unreachable", async () => {
  const page = await stage.open("us");
  await word(card(page, "Region eu"), "reachable").waitFor();
  await stage.cluster.apply("crash eu/server-1");
  await expectEu(page, "unreachable");
  await show(page, "Nodes");
  await stage.cluster.apply("restart eu/server-1");
  await word(page.getByRole("row", { name: "eu-client-1" }), "ready").waitFor();
  const shown = await watchFor(page, ".region .badge, .region .old, .map text", "unreachable|Last known");
  await show(page, "Regions");
  await card(page, "Region eu").getByRole("definition").first().waitFor();
  await word(card(page, "Region eu"), "reachable").waitFor();
  expect(await shown()).toEqual([]);
});

test("a card's own failed read leaves the region reachable, and marks its figures as old", async () => {
  const page = await stage.open("us");
  const eu = card(page, "Region eu");
  await eu.getByRole("definition").first().waitFor();
  await page.route("**/v1/status/summary?region=eu", () => {});
  await eu.getByText("It did not answer in 10 s.").waitFor();
  await eu.getByText("Last known state").waitFor();
  expect(await eu.locator("header .badge").allTextContents()).toEqual(["reachable"]);
});

test("without a token or its permissions, no region is unreachable, and the page says what faults need", async () => {
  for (const token of ["", await tokenWith("jobs", 'namespace "prod" { policy = "read" }')]) {
    const page = await stage.open("us", "#/regions", { token });
    if (token === "") await page.getByRole("button", { name: "Cancel" }).click();
    await page.getByText("To see and inject faults, sign in with the management token").waitFor();
    if (token === "") await card(page, "Region us").getByText("Permission denied").waitFor();
    else await word(card(page, "Region eu"), "reachable").waitFor();
    expect(await page.getByText(/unreachable|out of date/).count()).toBe(0);
  }
});

test("what the tab saw of an unreachable region is gone after a change of token", async () => {
  const page = await stage.open("us");
  const eu = card(page, "Region eu");
  await eu.getByRole("definition").first().waitFor();
  // Keeps the read replica from the page.
  await page.route(/stale/, (route) => route.fulfill({ status: 500, body: "No path to region" }));
  await stage.cluster.apply("cut eu");
  await eu.getByText("Last known state").waitFor();
  const token = await tokenWith("nodes", 'node { policy = "read" }');
  await page
    .getByRole("banner")
    .getByRole("button", { name: /token|signed in/i })
    .click();
  await page.getByLabel("Secret ID").fill(token);
  await page.keyboard.press("Enter");
  await eu.getByText("No data has been received from this region.").waitFor();
  expect(await page.evaluate(() => Object.keys(localStorage).filter((it) => !it.includes("sign-out")))).toEqual([]);
});

test.for(["kill", "pause"])(
  "after %s of the page's server, every page says so, and recovers by itself",
  async (kind) => {
    const live = /^(healthy|running|ready|reachable|live)$/;
    const [{ ID }] = await inEu("GET", "/v1/nodes");
    const pages: Page[] = [];
    for (const hash of [
      "regions",
      "jobs",
      "jobs/web@prod?region=eu",
      "clients",
      `clients/${ID}?region=eu`,
      "topology",
    ]) {
      const page = await stage.open("us", `#/${hash}`);
      await page.locator("main .badge").getByText(live).first().waitFor();
      pages.push(page);
    }
    const fault = await stage.cluster.apply(`${kind} us/server-1`);
    for (const page of pages) {
      await lost(page).waitFor();
      await eventually(async () =>
        expect(await page.locator(".badge, .live").getByText(live).allTextContents(), page.url()).toEqual([]),
      );
    }
    await stage.cluster.undo(fault?.id ?? 0);
    for (const page of pages) {
      await lost(page).waitFor({ state: "detached" });
      await page.locator("main .badge").getByText(live).first().waitFor();
      await word(page, "live").waitFor();
      await eventually(async () => expect(await page.getByRole("alert").allTextContents(), page.url()).toEqual([]));
    }
  },
);

test("a page that cannot learn about its agent says so, and starts when it can", async () => {
  const page = await stage.open("us");
  await page.route("**/agent.json", (route) => route.fulfill({ status: 502, body: "Bad Gateway" }));
  await page.reload();
  await page.getByText("The Steppe UI cannot start").waitFor();
  await page.unrouteAll();
  await word(card(page, "Region eu"), "reachable").waitFor();
});

test("an open tab shows nothing of the cluster that ran on its port before", async () => {
  const options = { servers: 1, clients: 0, natsNodes: 0, config: () => NO_READ_REPLICAS } as const;
  await using first = await startStage({ ...options, regions: ["us", "eu"] });
  const page = await first.open("us");
  await card(page, "Region eu").getByRole("definition").first().waitFor();
  await show(page, "Nodes");
  const httpPort = Number(new URL(page.url()).port);
  await first.cluster.close();
  await lost(page).waitFor();
  await using second = await Cluster.start({ ...options, regions: [{ name: "us", httpPort }, "eu"] });
  await second.apply("crash eu");
  await page.getByText("has changed since this page was loaded").waitFor();
  await show(page, "Regions");
  await card(page, "Region eu").getByText("No data has been received from this region.").waitFor();
});

test("frozen regions, whose requests hold the browser's connections, do not make the agent seem lost", async () => {
  const others = ["eu", "ap", "sa"];
  await using wide = await startStage({ regions: ["us", ...others], servers: 1, clients: 0, natsNodes: 0, acl: true });
  const page = await wide.open("us");
  for (const name of others) await card(page, `Region ${name}`).getByRole("definition").first().waitFor();
  const shown = await watchFor(page, ".agent-notice, .badge", "out of date|unknown");
  for (const name of others) await wide.cluster.apply(`freeze ${name}`);
  for (const name of others) await word(card(page, `Region ${name}`), "unreachable").waitFor();
  expect(await shown()).toEqual([]);
});
