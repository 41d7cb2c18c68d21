// Pictures of each page, or of those named: `node tools/screenshots/main.ts jobs job`. They are not committed.
import { mkdir } from "node:fs/promises";
import { until } from "@steppe/cluster";
import type { Page } from "playwright-core";
import { type Stage, startStage } from "../../test/ui/browser.ts";
import { fill, registerShop, startCanary } from "./fill.ts";
import { click, DIRECTORY, shoot } from "./shoot.ts";

const REGIONS = ["us", "eu", "ap"];

interface Allocation {
  readonly ID: string;
  readonly NodeID: string;
  readonly ClientStatus: string;
}

await mkdir(DIRECTORY, { recursive: true });
await threeRegions();
await accessControl();
process.stdout.write(`${DIRECTORY}\n`);

async function threeRegions(): Promise<void> {
  await using stage = await startStage({ regions: REGIONS, servers: 2, clients: 2, network: true });
  const { cluster } = stage;
  for (const region of cluster.regions) await fill(region);
  await registerShop(cluster.region("us"), REGIONS);
  const eu = cluster.region("eu");
  const allocation = await until("web runs in eu", async () => {
    const { body } = await eu.request<Allocation[]>("GET", "/v1/job/web/allocations");
    const running = body.filter(({ ClientStatus }) => ClientStatus === "running");
    return running.length === 3 && running[0];
  });
  await startCanary(eu);
  const page = await stage.open("us");
  page.setDefaultTimeout(90_000);
  await shoot(page, "regions", "#/regions", "ready node");
  await jobs(page);
  await allocations(stage, page, allocation.ID);
  await lists(page, allocation.NodeID);
  await partition(stage, page);
  await unreachableDetails(stage, page);
  await otherFaults(stage, page);
  for (const complaint of stage.complaints) process.stderr.write(`${complaint}\n`);
}

async function jobs(page: Page): Promise<void> {
  await shoot(page, "jobs", "#/jobs", "healthy");
  await click(page, "Search");
  await page.getByRole("dialog").getByRole("searchbox").fill("web");
  await shoot(page, "search", undefined, "job in");
  await page.getByRole("dialog").getByRole("searchbox").fill("zebra");
  await shoot(page, "search-empty", undefined, "No results");
  // The first one empties the field.
  for (const _ of [1, 2]) await page.keyboard.press("Escape");
  await shoot(page, "job-parameterized", "#/jobs/report@default?region=eu", "Dispatch");
  await shoot(page, "job-periodic", "#/jobs/nightly@default?region=eu", "Launch now");
  await shoot(page, "job-blocked", "#/jobs/large@default?region=eu", "cannot place");
  await shoot(page, "job-failing", "#/jobs/broken@default?region=eu", "Standard error");
  await shoot(page, "job-canary", "#/jobs/hello@default?region=eu", "Promote canaries");
  await shoot(page, "job-not-found", "#/jobs/zebra@default?region=eu", "not found");
  await shoot(page, "job-stopped", "#/jobs/mailer@default?region=eu", "Purge");
  await click(page, "Purge");
  await shoot(page, "job-purge", undefined, "cannot be undone");
  await shoot(page, "job", "#/jobs/web@default?region=eu", "Allocations");
  await shoot(page, "job-versions", "#/jobs/web@default/versions?region=eu", "Version 1");
  await shoot(page, "job-definition", "#/jobs/web@default/definition?region=eu", "count");
  await shoot(page, "job-logs", "#/jobs/web@default/logs?region=eu", "/health");
  await shoot(page, "run", "#/jobs/run?region=eu", "Plan");
  await click(page, "Plan");
  await shoot(page, "run-planned", undefined, "Plan for");
  await page.locator(".cm-content").click();
  await page.keyboard.type("?");
  await page.locator("summary").click();
  await click(page, "Plan");
  await shoot(page, "run-invalid", undefined, "", 1500);
}

async function allocations(stage: Stage, page: Page, id: string): Promise<void> {
  await shoot(page, "allocation", `#/allocations/${id}?region=eu`, "Started", 7000);
  await shoot(page, "logs", `#/allocations/${id}/serve/logs?region=eu`, "/health");
  await shoot(page, "files", `#/allocations/${id}/fs?region=eu`, "alloc/");
  await shoot(page, "file", `#/allocations/${id}/fs/alloc/logs/serve.stdout.0?region=eu`, "/health");
  const terminal = await stage.open("us", `terminal.html#region=eu&allocation=${id}&task=serve`);
  await terminal.locator(".xterm-rows").getByText(/[#$]/).waitFor();
  await terminal.keyboard.type("ls -l; echo $NOMAD_REGION; exit\n");
  await shoot(terminal, "terminal", undefined, "exited with code");
  await terminal.close();
}

async function lists(page: Page, node: string): Promise<void> {
  await shoot(page, "nodes", "#/clients", "eu-client-1");
  await shoot(page, "node", `#/clients/${node}?region=eu`, "Attributes", 5000);
  await click(page, "Drain");
  await shoot(page, "node-drain", undefined, "migrate its allocations");
  await page.locator("summary").click();
  await shoot(page, "node-attributes", undefined, "cpu.arch");
  await shoot(page, "topology", "#/topology?region=eu", "memory allocated");
  await shoot(page, "evaluations", "#/evaluations?search=large", "could not be placed");
  await shoot(page, "services", "#/services", "public");
  await shoot(page, "service", "#/services/web", "public");
  await shoot(page, "variables", "#/variables", "nomad/jobs/web");
  await shoot(page, "variable", "#/variables/nomad/jobs/web?region=eu", "Save");
  await shoot(page, "variable-new", "#/variables?new=yes&region=eu", "Path, such as");
  await shoot(page, "not-found", "#/zebra", "Page not found");
}

async function partition(stage: Stage, page: Page): Promise<void> {
  await shoot(page, "regions-before", "#/regions", "ready node");
  await page.getByRole("region", { name: "Region ap" }).getByRole("button", { name: "Partition" }).click();
  await page.locator(".timeline > li").waitFor();
  await shoot(page, "regions-cut", undefined, "moved to", 1500);
  // For the README.
  await page.setViewportSize({ width: 1160, height: 800 });
  await shoot(page, "readme", undefined, "Last known state");
  await shoot(page, "job-failover", "#/jobs/shop@default?region=us", "took over");
  await click(page, "Stop");
  await shoot(page, "job-stop", undefined, "Only in");
  await shoot(page, "job-failover-versions", "#/jobs/shop@default/versions?region=ap", "Version 0");
  await shoot(page, "jobs-failover", "#/jobs", "ap unreachable");
  await shoot(page, "service-failover", "#/services/web", "unknown");
  await shoot(page, "job-cut", "#/jobs/web@default?region=ap", "from its read replica");
  for (const name of ["jobs", "clients", "topology", "evaluations", "services", "variables"]) {
    await shoot(page, `${name}-cut`, `#/${name}?region=ap`, "from its read replica");
  }
  for (const [name, options] of [
    ["dark", { colorScheme: "dark" }],
    ["phone", { viewport: { width: 390, height: 844 } }],
  ] as const) {
    const other = await stage.open("us", "#/regions", options);
    await shoot(other, `regions-${name}`, undefined, "Last known state", 2000);
    await shoot(other, `job-${name}`, "#/jobs/shop@default", "in progress");
    await shoot(other, `jobs-${name}`, "#/jobs", "cannot place");
    await other.close();
  }
}

/** The pages of single objects in the partitioned region. Some need its nodes, for which a read replica is no help. */
async function unreachableDetails(stage: Stage, page: Page): Promise<void> {
  const { body } = await stage.cluster.region("ap").request<Allocation[]>("GET", "/v1/job/web/allocations");
  const { ID, NodeID } = body.find(({ ClientStatus }) => ClientStatus === "running") as Allocation;
  const paths = {
    "job-definition": "jobs/shop@default/definition",
    "job-logs": "jobs/shop@default/logs",
    allocation: `allocations/${ID}`,
    logs: `allocations/${ID}/serve/logs`,
    files: `allocations/${ID}/fs`,
    node: `clients/${NodeID}`,
    variable: "variables/nomad/jobs/web",
  };
  for (const [name, path] of Object.entries(paths)) await shoot(page, `${name}-cut`, `#/${path}?region=ap`, "", 3000);
  await page.goto(new URL("#/jobs/run?region=ap", page.url()).href);
  await click(page, "Plan");
  await shoot(page, "run-cut", undefined, "", 3000);
  await click(page, "Search");
  await page.getByRole("dialog").getByRole("searchbox").fill("shop");
  await shoot(page, "search-cut", undefined, "job in");
  for (const _ of [1, 2]) await page.keyboard.press("Escape");
  const terminal = await stage.open("us", `terminal.html#region=ap&allocation=${ID}&task=serve`);
  await shoot(terminal, "terminal-cut", undefined, "", 3000);
  await terminal.close();
}

async function otherFaults({ cluster }: Stage, page: Page): Promise<void> {
  const operation = page.getByLabel("Operation", { exact: true });
  await page.getByRole("link", { name: "Regions", exact: true }).click();
  await cluster.apply("slow us eu -latency 80ms");
  await click(page, "Fail ap");
  await click(page, "Drain eu");
  await operation.selectOption("wipe");
  await click(page, "Apply");
  await shoot(page, "regions-confirmations", undefined, "cannot be undone", 2500);
  await page.getByRole("region", { name: "Region eu" }).getByRole("button", { name: "Yes" }).click();
  await page.getByRole("region", { name: "Region ap" }).getByRole("button", { name: "Yes" }).click();
  await operation.selectOption("slow");
  await shoot(page, "regions-drained", undefined, "Undrain eu", 2500);
  await cluster.apply("heal");
  await shoot(page, "job-history", "#/jobs/shop@default", "after", 2500);
  await cluster.apply("crash ap");
  await shoot(page, "regions-crashed", "#/regions", "A majority", 5000);
  await cluster.apply("crash us");
  await shoot(page, "regions-agent-down", undefined, "Open the UI on", 3000);
}

async function accessControl(): Promise<void> {
  const config = () => ({ acl: { enabled: true }, ui: { label: { text: "staging" } } });
  await using stage = await startStage({ regions: ["us"], natsNodes: 0, clients: 0, config });
  const { body } = await stage.cluster.region("us").request<{ SecretID: string }>("PUT", "/v1/acl/bootstrap");
  const page = await stage.open("us", "#/clients");
  await shoot(page, "token", undefined, "ACL token required");
  await page.getByLabel("Secret ID").fill(body.SecretID);
  await click(page, "Use token");
  for (const name of ["regions", "jobs", "clients", "topology", "evaluations", "services", "variables"]) {
    await shoot(page, `${name}-empty`, `#/${name}`, "", 1500);
  }
}
