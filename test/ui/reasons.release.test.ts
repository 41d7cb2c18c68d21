// Each page that says why something is not placed names the datacenter, node pool, driver or constraint.
import { eventually } from "@steppe/runtime/internal";
import type { Page } from "playwright-core";
import { afterAll, beforeAll, expect, onTestFinished, test } from "vitest";
import { mockTaskJob } from "../support/jobs.ts";
import { type Stage, startStage } from "./browser.ts";

// biome-ignore lint/suspicious/noTemplateCurlyInString: a job's own syntax
const KERNEL = "${attr.kernel.name}";
const Constraints = [{ LTarget: KERNEL, Operand: "=", RTarget: "plan9" }];
const UNMET = `no ready node satisfies "${KERNEL} = plan9"`;
const MARS = 'no node is in datacenter "mars"';

const jobOf = (id: string, type: string, job = {}, driver = "mock_driver") =>
  mockTaskJob(id, { type, driver, job: { Namespace: "prod", ...job } });

function withTwoDrivers(id: string, type: string) {
  const job = jobOf(id, type);
  const tasks = job.TaskGroups[0]?.Tasks ?? [];
  tasks.push(...tasks.map((it) => ({ ...it, Name: "other", Driver: "teleport" })));
  return job;
}

const CASES = [
  [jobOf("mars", "service", { Datacenters: ["mars"] }), MARS],
  [jobOf("pool", "batch", { NodePool: "gpu" }), 'no node is in node pool "gpu"'],
  [withTwoDrivers("driver", "service"), 'no ready node has driver "teleport"'],
  [jobOf("system-mars", "system", { Datacenters: ["mars"] }), MARS],
  [withTwoDrivers("system-driver", "system"), 'no ready node has driver "teleport"'],
  [jobOf("system-plan9", "system", { Constraints }), UNMET],
  [jobOf("sysbatch-plan9", "sysbatch", { Constraints }), UNMET],
] as const;

let stage: Stage;
let page: Page;

async function write(path: string, body: object): Promise<{ EvalID: string }> {
  const { status, text } = await stage.cluster.region("eu").request("PUT", path, body);
  expect(status, text).toBe(200);
  return JSON.parse(text || "{}");
}
const register = (Job: object) => write("/v1/jobs?namespace=prod", { Job });
const show = (hash: string) => page.goto(`${stage.cluster.region("us").http}/ui/#/${hash}`);
const rowOf = (id: string) => page.getByRole("row").filter({ has: page.getByRole("link", { name: id, exact: true }) });

beforeAll(async () => {
  stage = await startStage({ regions: ["us", "eu"], natsNodes: 0, servers: 1, clients: 1, acl: true });
  await write("/v1/namespace/prod", { Name: "prod" });
  await write("/v1/node/pool/gpu", { Name: "gpu" });
  await eventually(() => register(jobOf("first", "batch", { NodePool: "gpu", Stop: true })));
  page = await stage.open("us");
});
afterAll(async () => {
  await stage[Symbol.asyncDispose]();
  expect(stage.complaints).toEqual([]);
});

test.each(CASES.map(([job, cause]) => [job.ID, cause, job] as const))("%s: %s", async (id, cause, job) => {
  const { EvalID } = await register(job);
  await show("jobs");
  await rowOf(id).getByText(cause).waitFor();
  await rowOf(id).getByText("blocked", { exact: true }).waitFor();

  await show(`jobs/${id}@prod?region=eu`);
  await page.getByRole("region", { name: "What is not running, and why" }).getByText(cause).waitFor();

  await show("evaluations?trigger=job-register");
  await rowOf(id).getByText(`could not be placed: ${cause}.`).waitFor();

  await show(`evaluations/${EvalID}?region=eu`);
  await page.getByRole("region", { name: "Evaluation details" }).getByText(cause).waitFor();
  await page.getByRole("region", { name: "Trace" }).getByText(cause).waitFor();
});

test("an evaluation keeps the cause of its own version after the job is corrected", async () => {
  const { EvalID } = await register(jobOf("corrected", "service", { Datacenters: ["mars"] }));
  await show(`evaluations/${EvalID}?region=eu`);
  await page.getByRole("region", { name: "Evaluation details" }).getByText(MARS).waitFor();
  await register(jobOf("corrected", "service", { Datacenters: ["venus"] }));
  await page.reload();
  await page.getByRole("region", { name: "Evaluation details" }).getByText(MARS).waitFor();
});

test("an evaluation of a system job does not blame what happened to the nodes later", async () => {
  const { EvalID } = await register(jobOf("earlier", "sysbatch", { Constraints }));
  await show(`evaluations/${EvalID}?region=eu`);
  const details = page.getByRole("region", { name: "Evaluation details" });
  await details.getByText(`${UNMET}.`).waitFor();
  const [{ ID }] = JSON.parse((await stage.cluster.region("eu").request("GET", "/v1/nodes")).text);
  const mark = (Eligibility: string) => write(`/v1/node/${ID}/eligibility`, { NodeID: ID, Eligibility });
  await mark("ineligible");
  onTestFinished(async () => void (await mark("eligible")));
  await details.getByText(`no node is ready and satisfies "${KERNEL} = plan9" and has driver "mock_driver".`).waitFor();
  await show("jobs");
  await rowOf("earlier").getByText("no node is ready and eligible (1 ineligible)").waitFor();
});

test("a batch job that has completed counts its allocation, and has no reason", async () => {
  for (const type of ["batch", "sysbatch"])
    await register(mockTaskJob(`done-${type}`, { type, config: { run_for: "1ms" }, job: { Namespace: "prod" } }));
  await show("jobs");
  for (const id of ["done-batch", "done-sysbatch"]) {
    await rowOf(id).locator(".badge", { hasText: "complete" }).waitFor();
    expect(await rowOf(id).textContent()).toContain("1/1");
  }
});

test("the filter offers every trigger", async () => {
  await show("evaluations");
  await page.getByLabel("Triggered by").selectOption("failed-follow-up");
  await page.getByText("No evaluations found.").waitFor();
});

test("a report names the fault that was undone", async () => {
  await stage.cluster.apply({ kind: "api-delay", target: "eu", latencyMs: 1 });
  await show("regions");
  await page.getByRole("button", { name: /^Undo api-delay eu/ }).click();
  await page.getByText(/^Undid fault 1: api-delay eu /).waitFor();
});
