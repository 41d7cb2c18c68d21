// The web UI of `steppe cluster up -compose`, served by the database's region. The tests share one tab, in order.
import { mkdtempSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { ClusterStatus } from "@steppe/cluster";
import { eventually } from "@steppe/runtime/internal";
import { removeTreeSync } from "@steppe/runtime/remove-tree";
import type { Browser, Locator, Page } from "playwright-core";
import { afterAll, beforeAll, expect, test } from "vitest";
import { steppeIn } from "../support/chaos-command.ts";
import { launchChromium, openTab } from "../support/chromium.ts";
import { prepareCompose, REDIS_IMAGE } from "./compose-projects.ts";
import { docker } from "./sleepers.ts";

const MARKUP = "<img src=x onerror=alert(1)> <b>ready</b>";
/** `tool` fails at its first start. Health checks are rare, since each is a `docker exec`. */
const PROJECT = `
x-base: &base { image: "${REDIS_IMAGE}", init: true, command: "httpd -f" }
services:
  db:
    <<: *base
    command: [sh, -c, "echo '${MARKUP}'; echo to stderr >&2; exec httpd -f"]
    healthcheck: { test: "true", interval: 5s }
    labels: { steppe.region: eu }
    ports: ["18432:80"]
  app: { <<: *base, scale: 2, labels: { steppe.region: us } }
  tool: { <<: *base, restart: always, command: [sh, -c, "mkdir /ran && exit 1; exec httpd -f"] }
`;

const cwd = mkdtempSync(join(tmpdir(), "steppe-compose-ui-"));
const complaints: string[] = [];
let up: ClusterStatus & { readonly controlUrl: string; readonly token: string };
let browser: Browser;
let page: Page;

const card = (name: string) => page.getByRole("region", { name, exact: true });
const link = (name: string) => page.getByRole("link", { name, exact: true });
const field = (name: string) => page.getByRole("group", { name: "Run an operation" }).getByLabel(name, { exact: true });
const listedOn = (name: string) => card(name).getByRole("list", { name: "Compose services" }).getByRole("listitem");

function expectTexts(locator: Locator, expected: readonly unknown[]): Promise<unknown> {
  return eventually(async () => {
    expect((await locator.allInnerTexts()).map((it) => it.replace(/\s+/g, " ").trim())).toEqual(expected);
  });
}

async function applyWithoutReport(body: string): Promise<void> {
  const request = { method: "POST", body, headers: { "x-nomad-token": up.token } };
  expect((await fetch(`${up.controlUrl}/v1/operations?observe=false`, request)).status).toBe(200);
}

beforeAll(async () => {
  prepareCompose();
  writeFileSync(join(cwd, "compose.yaml"), PROJECT);
  const small = ["-regions", "us,eu", "-nats-nodes", "0", "-clients", "0", "-http-port", "0"];
  const starting = steppeIn(cwd, ["cluster", "up", "-compose", "compose.yaml", "-acl", "-json", ...small]);
  browser = await launchChromium();
  const { code, stdout, stderr } = await starting;
  expect(code, stderr).toBe(0);
  up = JSON.parse(stdout);
  page = await openTab(browser, { viewport: { width: 1360, height: 900 } });
  page.on("pageerror", ({ message }) => complaints.push(message));
  await page.addInitScript((token) => sessionStorage.setItem("steppe-token", token), up.token);
  await page.goto(`${up.regions.find(({ name }) => name === "eu")?.parts[0]?.http}/ui/`);
});

afterAll(async () => {
  await browser?.close();
  await steppeIn(cwd, ["cluster", "down"]);
  removeTreeSync(cwd);
  expect(complaints).toEqual([]);
});

test("the first page has each container on the card of its region", async () => {
  await expectTexts(listedOn("Region eu"), [expect.stringMatching(/^db-1 healthy port \d+/)]);
  await expectTexts(listedOn("Region us"), ["app-1 running", "app-2 running"]);
  await expectTexts(listedOn("No region"), ["tool-1 running 1 restart"]);
  await expectTexts(card("Region us").locator(".numbers > div"), ["running containers 2", "service 1"]);
  await card("Region us").getByText("No jobs, 0 ready nodes.").waitFor();
});

test("services and replicas are targets of the operations that take them", async () => {
  const services = ["us/service:app", "us/service:app/1", "us/service:app/2", "eu/service:db"];
  const offered = (name: string) => field(name).locator("option", { hasText: "service:" });
  for (const kind of ["kill", "crash", "cut", "degrade"]) {
    await field("Operation").selectOption(kind);
    await expectTexts(offered("target"), kind === "kill" || kind === "cut" ? [] : services);
  }
  await expectTexts(offered("from"), services);
});

test("a fault on one replica names that replica, and can be undone from its region's card", async () => {
  await field("Operation").selectOption("freeze");
  await field("target").selectOption("us/service:app/2");
  await page.getByRole("button", { name: "Apply" }).click();
  await page.getByText("The Compose container app-2 is frozen.").waitFor();
  await expectTexts(listedOn("Region us"), ["app-1 running", "app-2 frozen Resume"]);
  await page.getByRole("list", { name: "Active faults" }).getByText("Compose containers: app-2").waitFor();

  await page.getByRole("button", { name: "Resume app-2" }).click();
  await page.getByText("The Compose container app-2 is running again.").waitFor();
});

test("a container's page crashes, stops and restarts that container, unless it has no region", async () => {
  const title = page.locator("main > .title");
  await link("app-1").click();
  await expectTexts(title.getByRole("button"), ["Partition", "Freeze", "Crash", "Stop", "Restart"]);
  await title.getByRole("button", { name: "Crash" }).click();
  await title.getByText("crashed").waitFor();
  await expectTexts(page.getByRole("list", { name: "Active faults" }).locator("code"), ["crash us/service:app/1"]);
  await title.getByRole("button", { name: "Restart app-1" }).click();
  await title.getByText("running").waitFor();
  await title.getByRole("button", { name: "Stop" }).click();
  await title.getByText("stopped", { exact: true }).waitFor();
  await title.getByRole("button", { name: "Restart app-1" }).click();
  await title.getByText("running").waitFor();
  await link("Regions").click();
  await link("tool-1").click();
  await title.getByText("running").waitFor();
  expect(await title.getByRole("button").count()).toBe(0);
});

test("the Services page shows a container's output as plain text, and follows it under a partition", async () => {
  await link("Services").click();
  await expectTexts(card("Compose services").getByRole("link"), ["app-1", "app-2", "db-1", "tool-1"]);
  await page.getByText("No job has registered a service.").waitFor();
  await applyWithoutReport("partition eu");
  await link("db-1").click();
  await page.getByRole("log").getByText(MARKUP).waitFor();
  await page.getByRole("log").getByText("to stderr").waitFor();

  docker("exec", `${up.networkName}-compose-db-1`, "sh", "-c", "echo later >/proc/1/fd/1");
  await page.getByRole("log").getByText("later").waitFor();
});

test("state and output outlast a crash of the region, which also serves the page", async () => {
  await applyWithoutReport("crash eu");
  await link("Regions").click();
  await expectTexts(listedOn("Region eu"), [expect.stringMatching(/^db-1 crashed .* Restart$/)]);
  await link("db-1").click();
  await page.getByRole("log").getByText(MARKUP).waitFor();
});

test("if the daemon cannot serve output, the page shows its error and the container's state", async () => {
  const refusal = {
    status: 500,
    headers: { "access-control-allow-origin": "*" },
    json: { error: "the engine is gone" },
  };
  await page.route("**/v1/compose-output?*", (route) => route.fulfill(refusal));
  await link("Services").click();
  await link("app-1").click();
  await page.getByRole("alert").getByText("the engine is gone").waitFor();
  await page.getByText("running", { exact: true }).waitFor();
});

test("reading output requires the token, and works only for the project's containers", async () => {
  const read = (container: string, headers = {}) =>
    fetch(`${up.controlUrl}/v1/compose-output?container=${up.networkName}-${container}&lines=1`, { headers });
  const token = { "x-nomad-token": up.token };

  expect(await (await read("compose-db-1", token)).json()).toEqual({ output: "later\n" });
  expect((await read("compose-db-1")).status).toBe(403);
  expect((await read("us-server-1-1", token)).status).toBe(400);
});
