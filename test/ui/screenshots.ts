// Pictures of each page, or of those named: `npm run screenshots -- jobs job`. They are for looking at, not for the tree.
import { mkdir } from "node:fs/promises";
import { join } from "node:path";
import { demoJob, type Region, until } from "@steppe/cluster";
import type { Page } from "playwright-core";
import { startStage } from "./browser.ts";

const only = process.argv.slice(2);
const FOLDER = join(import.meta.dirname, "../../.cache/screenshots");

/** A web server that answers, writes what it was asked, and keeps a variable. */
const WEB = `job "web" {
  group "web" {
    count = 3
    network {
      port "http" {}
    }
    service {
      name     = "web"
      port     = "http"
      provider = "nomad"
      tags     = ["public"]
      check {
        type     = "tcp"
        interval = "5s"
        timeout  = "2s"
      }
    }
    task "serve" {
      driver = "raw_exec"
      config {
        command = "${process.execPath}"
        args    = ["-e", <<SCRIPT
          require("http").createServer((_, reply) => reply.end("hello")).listen(process.env.NOMAD_PORT_http, process.env.NOMAD_IP_http);
          setInterval(() => console.log("\\x1b[32mGET\\x1b[0m /health 200 in " + (1 + Math.random() * 9).toFixed(1) + " ms"), 1000);
        SCRIPT
        ]
      }
      resources {
        cpu    = 100
        memory = 64
      }
    }
  }
}
`;

const regions = ["us", "eu", "ap"];
await using stage = await startStage({ regions, servers: 2, clients: 2 });
await mkdir(FOLDER, { recursive: true });
const { cluster } = stage;
for (const region of cluster.regions) await fill(region);
const [shop] = demoJob("shop").TaskGroups;
await cluster.region("us").request("PUT", "/v1/jobs", {
  Job: {
    ...demoJob("shop"),
    TaskGroups: [{ ...shop, Count: 0 }],
    Meta: { steppe_failover_after: "2s" },
    Multiregion: { Regions: regions.map((Name) => ({ Name, Count: 2 })) },
  },
});
const eu = cluster.region("eu");
const [allocation] = await until("web runs in eu", async () => {
  const { body } = await eu.request<{ ID: string; NodeID: string; ClientStatus: string }[]>(
    "GET",
    "/v1/job/web/allocations",
  );
  const running = body.filter(({ ClientStatus }) => ClientStatus === "running");
  return running.length === 3 && running;
});
const { ID = "", NodeID = "" } = allocation ?? {};

const page = await stage.open("us");
await shoot(page, "regions", "#/regions", "in reach");
await shoot(page, "jobs", "#/jobs", "healthy");
await page.getByRole("button", { name: "Find" }).click();
await page.getByRole("dialog").getByRole("searchbox").fill("web");
await shoot(page, "find", undefined, "jobs in");
// The first one empties the field.
for (const _ of [1, 2]) await page.keyboard.press("Escape");
await shoot(page, "job-launched", "#/jobs/report@default?region=eu", "Launch now");
await shoot(page, "job", "#/jobs/web@default?region=eu", "Allocations");
await shoot(page, "job-versions", "#/jobs/web@default/versions?region=eu", "Version 1");
await shoot(page, "job-definition", "#/jobs/web@default/definition?region=eu", "Variables");
await shoot(page, "job-logs", "#/jobs/web@default/logs?region=eu", "/health");
await shoot(page, "run", "#/jobs/run?region=eu", "Plan");
await page.getByRole("button", { name: "Plan", exact: true }).click();
await shoot(page, "run-planned", undefined, "What would happen");
await shoot(page, "allocation", `#/allocations/${ID}?region=eu`, "Started", 7000);
await shoot(page, "logs", `#/allocations/${ID}/serve/logs?region=eu`, "/health");
await shoot(page, "files", `#/allocations/${ID}/fs?region=eu`, "alloc/");
await shoot(page, "clients", "#/clients", "eu-client-1");
await shoot(page, "client", `#/clients/${NodeID}?region=eu`, "Attributes", 5000);
await shoot(page, "topology", "#/topology?region=eu", "reserved");
await shoot(page, "evaluations", "#/evaluations", "wait for a place");
await shoot(page, "services", "#/services", "public");
await shoot(page, "variables", "#/variables", "nomad/jobs/web");
await shoot(page, "variable", "#/variables/nomad/jobs/web?region=eu", "Save");
const terminal = await stage.open("us", `terminal.html#region=eu&allocation=${ID}&task=serve`);
await terminal.getByRole("textbox").waitFor();
await terminal.waitForTimeout(1000);
await terminal.keyboard.type("ls -l; echo $NOMAD_REGION\n");
await shoot(terminal, "terminal", undefined, "", 1000);

await shoot(page, "regions-before", "#/regions", "in reach");
await page.getByRole("region", { name: "Region ap" }).getByRole("button", { name: "Cut off" }).click();
await page.getByText("running allocations ran on").waitFor({ timeout: 60_000 });
await shoot(page, "regions-cut", undefined, "cannot be reached", 1500);
// For the README.
await page.setViewportSize({ width: 1160, height: 800 });
await shoot(page, "readme", undefined, "cannot be reached");
await shoot(page, "job-failover", "#/jobs/shop@default?region=us", "took over");
for (const name of ["jobs", "clients", "topology", "evaluations", "services", "variables"]) {
  await shoot(page, `${name}-cut`, `#/${name}?region=ap`, "shown from a copy");
}
for (const [name, options] of [
  ["dark", { colorScheme: "dark" }],
  ["phone", { viewport: { width: 390, height: 844 } }],
] as const) {
  const other = await stage.open("us", "#/regions", options);
  await shoot(other, `regions-${name}`, undefined, "cannot be reached", 2000);
  await shoot(other, `job-${name}`, "#/jobs/web@default?region=eu", "Allocations");
}
process.stdout.write(`${FOLDER}\n`);
for (const complaint of stage.complaints) process.stderr.write(`${complaint}\n`);

async function fill(region: Region): Promise<void> {
  for (const count of [2, 3]) {
    const { body: Job } = await region.request<object>("PUT", "/v1/jobs/parse", {
      JobHCL: WEB.replace("count = 3", `count = ${count}`),
    });
    await region.request("PUT", "/v1/jobs", { Job, Submission: { Source: WEB, Format: "hcl2" } });
  }
  for (const id of ["hello", "mailer", "reports"]) {
    await region.request("PUT", `/v1/job/${id}`, { Job: demoJob(id) });
  }
  const [group] = demoJob("report").TaskGroups;
  const report = { ID: "report", Type: "batch", Datacenters: ["dc1"], TaskGroups: [{ ...group, Count: 1 }] };
  const ParameterizedJob = { MetaRequired: ["month"], MetaOptional: ["format"] };
  await region.request("PUT", "/v1/job/report", { Job: { ...report, ParameterizedJob } });
  await region.request("PUT", "/v1/job/report/dispatch", { Meta: { month: "May" } });
  const large = demoJob("large");
  for (const { Tasks } of large.TaskGroups) for (const { Resources } of Tasks) Resources.MemoryMB = 4_000_000;
  await region.request("PUT", "/v1/job/large", { Job: large });
  await region.request("PUT", "/v1/var/nomad/jobs/web", {
    Path: "nomad/jobs/web",
    Items: { user: "web", password: "x" },
  });
}

/** Once that text is there, and what is drawn has settled. */
async function shoot(on: Page, name: string, hash: string | undefined, text: string, settleMs = 700): Promise<void> {
  if (hash !== undefined) await on.goto(`${new URL(on.url()).origin}/ui/${hash}`);
  if (only.length > 0 && !only.includes(name)) return;
  if (text !== "") {
    const found = on.getByText(text).first().waitFor({ timeout: 15_000 });
    await found.catch(() => process.stderr.write(`${name}: no ${JSON.stringify(text)}\n`));
  }
  await on.waitForTimeout(settleMs);
  await on.screenshot({ path: join(FOLDER, `${name}.png`), fullPage: true });
}
