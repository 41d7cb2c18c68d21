// Nomad's own web UI on a Steppe agent without access control. A real Nomad only serves its files. The tests share one
// tab and one job, in order.
import { mkdtempSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { freePort } from "@steppe/log/internal";
import { eventually } from "@steppe/runtime/internal";
import type { Browser, Page } from "playwright-core";
import { afterAll, afterEach, beforeAll, expect, test } from "vitest";
import { call, type Json } from "../support/api.ts";
import { launchChromium, openTab } from "../support/chromium.ts";
import { type Agent, startAgent } from "../support/steppe.ts";
import { jobFile, QUICK_UPDATE } from "./job-file.ts";
import { nomadAgent, removeFolder } from "./systems.ts";

let folder: string;
let agent: Agent;
let browser: Browser;
let page: Page;
/** Script errors, and requests that failed. */
const problems: string[] = [];

const fileOf = (word: string) =>
  jobFile({
    job: QUICK_UPDATE,
    group: "scaling { max = 2 }",
    script: `echo ${word}-file > local/note.txt; echo ${word}-log; exec sleep 600`,
  });
const read = async (path: string): Promise<Json> => (await call("GET", `${agent.http}/v1/${path}`)).body;
const open = (path: string) => page.goto(`${agent.http}/ui/${path}`);
const click = (name: string | RegExp) => page.getByRole("button", { name, exact: true }).first().click();
const shows = (text: string | RegExp) => page.getByText(text).first().waitFor();

async function confirm(name: string): Promise<void> {
  await click(name);
  await click(/^Yes/);
}

async function submit(word: string): Promise<void> {
  await page
    .locator(".CodeMirror")
    .first()
    .evaluate((editor: Json, text) => editor.CodeMirror.setValue(text), fileOf(word));
  await click("Plan");
  await click("Run");
}

/** Waits until the newest version has been deployed, and returns the IDs of its allocations. */
function deployed(JobVersion: number): Promise<string[]> {
  return eventually("the job is deployed", async () => {
    expect(await read("job/app/deployment")).toMatchObject({ JobVersion, Status: "successful" });
    return (await read("job/app/allocations")).flatMap((it: Json) => (it.DesiredStatus === "run" ? it.ID : []));
  });
}

beforeAll(async () => {
  folder = mkdtempSync(join(tmpdir(), "steppe-nomad-ui-"));
  const [http, rpc, serf] = await Promise.all([freePort(), freePort(), freePort()]);
  const blocks = `ports { http = ${http}, rpc = ${rpc}, serf = ${serf} }\nserver { enabled = true, bootstrap_expect = 1 }`;
  nomadAgent(folder, "files", "server", blocks);
  [agent, browser] = await Promise.all([
    startAgent("-dev"),
    launchChromium(),
    eventually("Nomad serves its UI", () => fetch(`http://127.0.0.1:${http}/ui/`)),
  ]);
  // A page that does not come from the network counts as public, and would be refused its websocket to loopback.
  page = await openTab(browser, { permissions: ["local-network-access"] });
  const context = page.context();
  context.on("weberror", (it) => problems.push(String(it.error().stack)));
  context.on("response", (it) => {
    if (it.status() >= 400) problems.push(`${it.status()} ${it.url()}`);
  });
  await context.route(`${agent.http}/ui/**`, async (route) => {
    const url = route.request().url().replace(agent.http, `http://127.0.0.1:${http}`);
    await route.fulfill({ response: await route.fetch({ url }) });
  });
});
afterEach(() => expect(problems.splice(0)).toEqual([]));
afterAll(async () => {
  await browser?.close();
  await agent?.process.stop();
  removeFolder(folder);
});

test("a job is run, edited and scaled", async () => {
  await open("jobs/run");
  await submit("first");
  await deployed(0);
  await page.getByRole("link", { name: "Definition" }).click();
  await click("Edit");
  await submit("second");
  await deployed(1);
  // The UI drops a click while it redraws the row. The group's maximum makes further clicks harmless.
  await eventually("the group is scaled", async () => {
    await page.getByRole("button", { name: "increment" }).dispatchEvent("click");
    expect((await read("job/app")).TaskGroups[0].Count).toBe(2);
  });
  expect(await deployed(2)).toHaveLength(2);
});

test("a task's logs, files and shell are shown", async () => {
  const [id] = await deployed(2);
  await open(`allocations/${id}/main/logs`);
  await shows("second-log");
  await open(`allocations/${id}/fs/main/local/note.txt`);
  await shows("second-file");
  await open(`exec/app/g/main?allocation=${id?.slice(0, 8)}`);
  let output = "";
  page.on("websocket", (socket) =>
    socket.on("framereceived", ({ payload }) => {
      output += Buffer.from(JSON.parse(String(payload)).stdout?.data ?? "", "base64");
    }),
  );
  // The terminal is a canvas, which gives no sign of being ready for input.
  await eventually("the shell prompts", async () => {
    await page.locator(".xterm").click();
    await page.keyboard.press("Enter");
    expect(output).not.toBe("");
  });
  await page.keyboard.type("echo =$((6*7))=\n");
  await eventually("the shell answers", async () => expect(output).toContain("=42="));
});

test("a job is stopped and started", async () => {
  await open("jobs/app@default");
  await confirm("Stop Job");
  await confirm("Start Job");
  await deployed(4);
});

test("a variable is created", async () => {
  await open("variables/new?path=a/b");
  await page.getByLabel("Key").fill("k");
  await page.locator(".value-label input, .value-label textarea").fill("v");
  await click("Save Variable");
  await page.waitForURL(/variables\/var\/a\/b/);
  expect((await read("var/a/b")).Items).toEqual({ k: "v" });
});

test("the topology, the evaluations and a server's log are shown", async () => {
  await open("topology");
  await page.locator(".topo-viz-node .bar").first().waitFor();
  await open("evaluations");
  await shows("job-scaling");
  const following = page.waitForResponse(/agent\/monitor/);
  await open(`servers/${(await read("agent/members")).Members[0].Name}/monitor`);
  await following;
  await call("PUT", `${agent.http}/v1/system/gc`);
  await shows(/garbage collection complete/);
});

test("a node is drained", async () => {
  await open(`clients/${(await read("nodes"))[0].ID}`);
  await page.getByText("Drain", { exact: true }).click();
  await page.locator(".popover-actions button").first().click();
  await eventually("the node drains", async () => {
    expect(await read("nodes")).toMatchObject([{ SchedulingEligibility: "ineligible", LastDrain: {} }]);
  });
});
