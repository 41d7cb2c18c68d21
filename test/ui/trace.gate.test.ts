// Following a write in the web UI: its waterfall, the links between its objects, and the processes on its way.
import { Client, type Reason, type RegionProgress } from "@steppe/api-client";
import { eventually } from "@steppe/runtime/internal";
import type { Page } from "playwright-core";
import { afterAll, beforeAll, expect, test } from "vitest";
import type { Json } from "../support/api.ts";
import { mockTaskJob } from "../support/jobs.ts";
import { NO_READ_REPLICAS } from "../support/no-read-replicas.ts";
import { runSteppe } from "../support/steppe.ts";
import { webJob } from "../support/web-service.ts";
import { clipped, seriousViolations } from "./accessibility.ts";
import { type Stage, startStage } from "./browser.ts";

let stage: Stage;
let page: Page;
let written: { readonly trace: string; readonly evaluation: string };
beforeAll(async () => {
  const us = { name: "us", natsNodes: 0, clients: 0 } as const;
  const eu = { name: "eu", natsNodes: 1, workers: 1, clients: 1 } as const;
  stage = await startStage({ regions: [us, eu], servers: 1, config: () => NO_READ_REPLICAS });
  page = await stage.open("us");
});
afterAll(async () => {
  await stage[Symbol.asyncDispose]();
  expect(stage.complaints).toEqual([]);
});

const heading = (name: string | RegExp) => page.getByRole("heading", { name, exact: true }).waitFor();
const fact = (name: string) =>
  page.locator(".facts > div", { has: page.getByText(name, { exact: true }) }).locator("dd");
const steps = (name: string) => page.locator(".waterfall tr", { hasText: new RegExp(`^${name} `) });
const waits = () => page.getByRole("list", { name: "Where it waits" });

async function expectListed(on: Page, name: string, expected: readonly unknown[]): Promise<void> {
  const items = on.getByRole("list", { name }).getByRole("listitem");
  await eventually(async () => expect((await items.allTextContents()).map((it) => it.trim())).toEqual(expected));
}

/** A client that follows the deploy gets one reason, and the CLI, the UI and both traces show the same words. */
async function expectSameWords(id: string, expected: RegExp): Promise<void> {
  const { http } = stage.cluster.region("us");
  const client = new Client({ address: http, region: "eu", env: {} });
  // The time since a worker was heard grows.
  const settled = (text: string | null = "") => text?.replace(/ for (\d+[ms])+\./g, " for a while.");
  const words = await eventually(async () => {
    const explained = new AbortController();
    let reasons: readonly Reason[] = [];
    const onProgress = (it: RegionProgress) => {
      reasons = it.reasons;
      if (reasons.length > 0) explained.abort();
    };
    await client
      .attach(id, { onProgress, signal: explained.signal })
      .catch((error) => expect(error).toBe(explained.signal.reason));
    expect(reasons.map(({ text }) => text)).toEqual([expect.stringMatching(expected)]);
    return settled(reasons[0]?.text);
  });
  for (const command of ["status", "trace"]) {
    const args = [command, "-address", http, "-region", "eu", id];
    await eventually(async () => expect(settled((await runSteppe(args)).output)).toContain(words));
  }
  for (const [tab, place] of [
    ["", "[aria-labelledby=reasons]"],
    ["/trace", ".waterfall table"],
  ] as const) {
    await page.goto(`${http}/ui/#/jobs/${id}@default${tab}?region=eu`);
    await eventually(async () => expect(settled(await page.locator(place).textContent())).toContain(words));
  }
}

test("workers and NATS nodes are listed, also without the control API, and a killed worker goes silent", async () => {
  const remote = await stage.open("us");
  await remote.route("**/v1/events", (route) => route.abort());
  await remote.reload();
  await expectListed(page, "Workers of eu", ["eu/worker-1"]);
  await expectListed(page, "Workers of us", ["us/server-1"]);
  await expectListed(page, "NATS nodes of eu", ["eu/nats-1"]);
  await expectListed(remote, "Workers of eu", ["eu-worker-1.eu"]);
  await expectListed(remote, "NATS nodes of eu", ["eu-nats-1"]);
  expect(await remote.getByRole("list", { name: "NATS nodes of us" }).count()).toBe(0);

  await stage.cluster.process("eu/worker-1").kill();
  await expectListed(page, "Workers of eu", ["eu/worker-1 killedRestart"]);
  await expectListed(remote, "Workers of eu", [expect.stringMatching(/^eu-worker-1\.eu silentlast heard \d+s ago$/)]);
  await remote.close();
});

test("a job's waterfall waits for the killed worker, and goes on to the tasks when it is back", async () => {
  const Job = mockTaskJob("web", { count: 12, group: { Update: { MinHealthyTime: 1e6 } } });
  const { headers, body } = await stage.cluster.region("us").request<Json>("PUT", "/v1/jobs?region=eu", { Job });
  written = { trace: String(headers["steppe-trace-id"]), evaluation: body.EvalID };
  await page.goto(`${stage.cluster.region("us").http}/ui/jobs/web@default/trace`);
  await heading("Last change");
  await waits().getByText("The evaluation step in eu is waiting for a worker.").waitFor();
  expect(await fact("Trace ID").textContent()).toBe(written.trace);
  const where = (await steps("jobs.register").allInnerTexts()).map((it) => it.split(/\s+/).slice(1, 3));
  expect(where).toEqual([
    ["us", expect.stringContaining("us-server-1")],
    ["eu", expect.stringContaining("eu-server-1")],
  ]);
  await expectSameWords("web", /^Region eu cannot schedule: no worker has contacted the leader /);

  await page.getByRole("button", { name: "Restart eu/worker-1" }).click();
  await page.getByText("2 more allocation steps").waitFor();
  await waits().waitFor({ state: "detached" });
  expect([await steps("task").count(), await steps("health").count()]).toEqual([10, 10]);
  await steps("wait").getByText("for a worker").first().waitFor();
  await page.setViewportSize({ width: 390, height: 900 });
  expect([...(await seriousViolations(page)), ...(await clipped(page))]).toEqual([]);
  await page.setViewportSize({ width: 1360, height: 900 });
  await page.getByRole("button", { name: "Show 2 more" }).click();
  await eventually(async () => expect(await steps("task").count()).toBe(12));
});

test("a step, its allocation, its evaluation and its job link to each other", async () => {
  const short = written.evaluation.slice(0, 8);
  await steps("allocation").first().getByRole("link").click();
  await heading(/^web\.group\[\d+\]$/);
  await fact("Evaluation").getByRole("link").click();
  await heading(`Evaluation ${short}`);
  await fact("Worker").getByText("eu-worker-1").waitFor();
  const allocations = page.getByRole("region", { name: "Allocations" }).getByRole("row");
  await eventually(async () => expect(await allocations.count()).toBe(13));
  await fact("Job").getByRole("link").click();
  await heading("web");
  await page.getByRole("link", { name: "evaluations", exact: true }).click();
  await page.getByRole("row", { name: "job-register" }).getByRole("link", { name: short }).click();
  await heading(`Evaluation ${short}`);

  // Nomad's link names no region.
  await page.goto(`${stage.cluster.region("us").http}/ui/evaluations?currentEval=${written.evaluation}`);
  await heading(`Evaluation ${short}`);
  await fact("Region").getByText("eu").waitFor();
});

test("a failing check and a crashing task have the same words everywhere", async () => {
  const deploy = async (id: string, script?: string, Path = "/") => {
    const Job = webJob(id, script === undefined ? {} : { script });
    const [group] = Job.TaskGroups;
    group.Services[0].Checks[0] = { Name: "page", Type: "http", Path, Interval: 1e9, Timeout: 1e9 };
    group.ReschedulePolicy = { Attempts: 0, Unlimited: false };
    await stage.cluster.region("eu").request("PUT", "/v1/jobs", { Job });
  };
  await Promise.all([deploy("sick", undefined, "/none"), deploy("crash", "echo '<b>no table</b>' >&2; exit 3")]);
  const allocation = String.raw`\(allocation \w{8}\)`;
  await expectSameWords(
    "crash",
    RegExp(`failed: Terminated: Exit Code: 3.* ${allocation}; standard error ends with: <b>no table</b>$`),
  );
  await expectSameWords(
    "sick",
    RegExp(`^service "sick" does not pass its check "page" ${allocation}; last answer: HTTP 404: .*Not Found`),
  );
});

test("the search opens a trace by its ID, which names a region that does not answer", async () => {
  await page.getByRole("button", { name: "Search", exact: true }).click();
  await page.getByRole("searchbox").fill(written.trace);
  await page.getByRole("link", { name: "Show trace" }).click();
  await heading(`Trace ${written.trace.slice(0, 8)}`);
  await steps("schedule").first().waitFor();
  await stage.cluster.process("eu/server-1").kill();
  await page.getByText("This trace may be incomplete: region eu did not answer.").waitFor();
  await steps("forward").waitFor();
});
