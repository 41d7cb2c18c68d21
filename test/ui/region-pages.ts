// What the pages of us show of the job `web`, which runs in eu, namespace prod.
import type { BaseCluster } from "@steppe/cluster/testing";
import { until } from "@steppe/runtime/internal";
import type { Page } from "playwright-core";
import { expect } from "vitest";
import type { Json } from "../support/api.ts";
import { mockTaskJob } from "../support/jobs.ts";

export const card = (page: Page, name: string) => page.getByRole("region", { name, exact: true });
export const word = (within: Pick<Page, "getByText">, text: string) => within.getByText(text, { exact: true });

export async function show(page: Page, name: string): Promise<void> {
  await page.getByRole("navigation", { name: "Main" }).getByRole("link", { name, exact: true }).click();
  await page.getByRole("heading", { name, exact: true }).waitFor();
}

/** Registers a job of two allocations through us, and returns the ID of the write's trace. */
export async function runInEu(cluster: BaseCluster, id = "web"): Promise<string> {
  const us = cluster.region("us");
  await us.request("PUT", "/v1/namespace/prod", { Name: "prod" });
  await until(
    "eu has the namespace",
    async () => (await us.request("GET", "/v1/namespace/prod?region=eu")).status === 200,
  );
  const group = { Update: { MinHealthyTime: 1e6 }, Migrate: { MinHealthyTime: 1e6 } };
  const Job = mockTaskJob(id, { count: 2, group, job: { Namespace: "prod" } });
  const { status, headers } = await us.request("PUT", "/v1/jobs?region=eu&namespace=prod", { Job });
  expect(status).toBe(200);
  await until(`us has a copy in which ${id} is deployed`, async () => {
    const { headers, body } = await us.request<Json>(
      "GET",
      `/v1/job/${id}/deployment?region=eu&namespace=prod&max_stale=1h`,
    );
    return "steppe-copied-regions" in headers && body?.Status === "successful";
  });
  return String(headers["steppe-trace-id"]);
}

/** Goes through the four pages, and ends on Regions. */
export async function expectEu(page: Page, state: "reachable" | "unreachable"): Promise<void> {
  const [job, node] = state === "reachable" ? ["healthy", "ready"] : ["unknown", "unknown"];
  const copied = page.getByText("Region eu is unreachable. Showing data from its read replica");
  const expectNotice = () => copied.waitFor({ state: state === "reachable" ? "detached" : "visible" });
  await show(page, "Jobs");
  await word(page.getByRole("row", { name: /^web / }), job).waitFor();
  await expectNotice();
  await show(page, "Nodes");
  await word(page.getByRole("row", { name: /^eu-client-1/ }), node).waitFor();
  await expectNotice();
  await show(page, "Topology");
  const datacenter = card(page, "Datacenter dc1 of eu");
  await word(datacenter, node).first().waitFor();
  await expectNotice();
  expect(await datacenter.getByText(/ free$/).count()).toBe(state === "reachable" ? 1 : 0);
  await show(page, "Regions");
  const eu = card(page, "Region eu");
  await word(eu, state).waitFor();
  await eu.getByRole("definition").first().waitFor();
  expect((await eu.getByRole("definition").allTextContents()).slice(0, 2)).toEqual(["1", "2"]);
  expect(await eu.getByText("Last known state").count()).toBe(state === "reachable" ? 0 : 1);
  await page.getByRole("img", { name: `eu and us: ${state === "reachable" ? "connected" : "unreachable"}` }).waitFor();
}

/** Partitions eu and heals it with the page's buttons. */
export async function partitionAndHeal(page: Page): Promise<void> {
  await expectEu(page, "reachable");
  await card(page, "Region eu").getByRole("button", { name: "Partition" }).click();
  await expectEu(page, "unreachable");
  await show(page, "Nodes");
  const node = page.getByRole("row", { name: /^eu-client-1/ });
  await word(node, "unknown").waitFor();
  await page.getByRole("button", { name: "Undo partition eu" }).click();
  await word(node, "ready").waitFor();
  await expectEu(page, "reachable");
}

/** A slow, lossy link is not an outage: no page may call eu unreachable, and its changes still arrive. */
export async function degradeAndHeal(page: Page, cluster: BaseCluster): Promise<void> {
  const form = page.getByRole("group", { name: "Run an operation" });
  await form.getByLabel("Operation", { exact: true }).selectOption("degrade");
  await form.getByLabel("latency", { exact: true }).fill("150ms");
  await form.getByLabel("loss", { exact: true }).fill("2%");
  await form.getByRole("button", { name: "Apply" }).click();
  await card(page, "Links between regions")
    .getByText(/^degrade: 150 ms/)
    .waitFor();
  const hasShownOutage = await watchFor(page, "main .badge, main .notice", "unreachable|unknown|read replica");
  await expectEu(page, "reachable");
  await show(page, "Nodes");
  const row = page.getByRole("row", { name: /^eu-client-1/ });
  await word(row, "ready").waitFor();
  const eu = cluster.region("eu");
  const [{ ID }] = (await eu.request<Json>("GET", "/v1/nodes")).body;
  await eu.request("PUT", `/v1/node/${ID}/eligibility`, { NodeID: ID, Eligibility: "ineligible" });
  await word(row, "ineligible").waitFor();
  await eu.request("PUT", `/v1/node/${ID}/eligibility`, { NodeID: ID, Eligibility: "eligible" });
  await page.getByRole("button", { name: "Heal all links" }).click();
  await page.getByRole("list", { name: "Active faults" }).waitFor({ state: "detached" });
  await expectEu(page, "reachable");
  expect(await hasShownOutage()).toEqual([]);
}

/** Collects the matching texts that the page shows from now on, however briefly. */
export async function watchFor(page: Page, selector: string, pattern: string): Promise<() => Promise<string[]>> {
  const shown = await page.evaluateHandle(
    ({ selector, pattern }) => {
      const texts = new Set<string>();
      new MutationObserver(() => {
        for (const it of document.querySelectorAll(selector))
          if (RegExp(pattern).test(it.textContent ?? "")) texts.add(it.textContent ?? "");
      }).observe(document.body, { subtree: true, childList: true, characterData: true });
      return texts;
    },
    { selector, pattern },
  );
  return () => shown.evaluate((texts) => [...texts]);
}
