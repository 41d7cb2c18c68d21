// Logs, files and the allocation's page in a real browser.
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { Page } from "playwright-core";
import { afterAll, afterEach, beforeAll, expect, test } from "vitest";
import { numbers } from "../client/log-cases.ts";
import { FOR_EVER, shellJob } from "../client/shell-job.ts";
import { startTaskStage, type TaskStage, waitFor } from "./tasks.ts";

const folder = mkdtempSync(join(tmpdir(), "steppe-logs-"));
let stage: TaskStage;
let reader: string;

beforeAll(async () => {
  stage = await startTaskStage();
  reader = await stage.tokenWith("read-job", "list-jobs", "read-logs", "read-fs", "alloc-lifecycle");
});
afterEach(async () => {
  for (const context of stage.browser.contexts()) await context.close();
  expect(stage.complaints).toEqual([]);
});
afterAll(async () => {
  await stage[Symbol.asyncDispose]();
  rmSync(folder, { recursive: true });
});

const open = (path: string) => stage.open("us", `#/${path}?region=eu`, { token: reader });
const linesOf = (page: Page) => page.getByRole("log").locator("div");
const line = (page: Page, hasText: string | RegExp) => linesOf(page).filter({ hasText }).waitFor();
const button = (page: Page, name: string | RegExp) => page.getByRole("button", { name, exact: true });

async function download(page: Page): Promise<{ readonly name: string; readonly bytes: Buffer }> {
  const [file] = await Promise.all([page.waitForEvent("download"), button(page, "Download").click()]);
  return { name: file.suggestedFilename(), bytes: readFileSync(await file.path()) };
}

test("a job's logs follow a rollout, say when a task or the job has ended, and go on when it starts again", async () => {
  const first = await stage.run("web", `echo old; ${FOR_EVER}`);
  const page = await open("jobs/web@prod/logs");
  const update = (word: string) =>
    stage.client.jobs.register({ Job: shellJob("web", `echo ${word}; ${FOR_EVER}`, { Namespace: "prod" }) });
  await line(page, "old");
  await update("new");
  await line(page, "new");
  const old = `${first.slice(0, 8)}/task`;
  expect(await linesOf(page).allTextContents()).toEqual([`${old}old`, expect.stringMatching(/\/tasknew$/)]);
  await button(page, "Following").waitFor();

  await page.getByRole("combobox", { name: "Task" }).selectOption(old);
  await page.getByText("The task has ended.").waitFor();
  await line(page, "old");
  expect([await linesOf(page).count(), await button(page, /^Follow/).count()]).toEqual([1, 0]);

  await page.getByRole("combobox", { name: "Task" }).selectOption("");
  await stage.client.jobs.deregister("web");
  await page.getByText("The job is stopped.").waitFor();
  expect(await button(page, /^Follow/).count()).toBe(0);
  await update("again");
  await line(page, "again");
  await button(page, "Following").waitFor();
});

test("a finished child shows its output, and its parent says where that is", async () => {
  const Job = shellJob("report", "printf done", { Namespace: "prod", Type: "batch", ParameterizedJob: {} });
  await stage.client.jobs.register({ Job });
  const { DispatchedJobID: child } = await stage.client.jobs.dispatch("report", {});
  for await (const { Status } of stage.client.jobs.get.watch(child)) if (Status === "dead") break;
  const page = await open(`jobs/${encodeURIComponent(child)}@prod/logs`);
  await line(page, /taskdone$/);
  await page.getByText("The job has ended.").waitFor();
  expect([await linesOf(page).count(), await button(page, /^Follow/).count()]).toEqual([1, 0]);
  await (await open("jobs/report@prod/logs")).getByText("This job runs no tasks itself.").waitFor();
});

test("a line without a newline is shown, and completed in place", async () => {
  const go = join(folder, "go");
  const id = await stage.run("fatal", `printf 'Error: fatal'; ${waitFor(go)}; printf ' indeed\\nnext\\n'; ${FOR_EVER}`);
  const pages = [await open(`allocations/${id}/task/logs`), await open("jobs/fatal@prod/logs")];
  for (const page of pages) await line(page, /Error: fatal$/);
  writeFileSync(go, "");
  for (const page of pages) {
    await line(page, "next");
    const texts = await linesOf(page).allTextContents();
    expect(texts.map((it) => it.replace(/^\w+\/task/, ""))).toEqual(["Error: fatal indeed", "next"]);
  }
});

test("the page says that it shows a tail; the filter and the download cover the whole log", async () => {
  const go = join(folder, "more");
  const count = 200_000;
  const id = await stage.run("long", `echo early Needle; seq ${count}; ${waitFor(go)}; echo late needle; ${FOR_EVER}`);
  for await (const text of stage.client.logs(id, "task", { follow: true, tail: 1 })) if (text === `${count}`) break;
  const pages = [await open(`allocations/${id}/task/logs`), await open("jobs/long@prod/logs")];
  for (const page of pages) {
    await page.getByText("Showing only the last lines.").waitFor();
    const { name, bytes } = await download(page);
    expect(name).toBe(`task-${id.slice(0, 8)}.stdout.log`);
    expect(`${bytes}` === `early Needle\n${numbers(count).join("\n")}\n`).toBe(true);
    await page.getByLabel("Filter lines").fill("1");
    await page.getByText("Searched 200,001 lines. Showing only the last 5,000 lines that match.").waitFor();
    await page.getByLabel("Filter lines").fill("needle");
    await line(page, "early Needle");
    await page.getByText("Searched 200,001 lines.", { exact: true }).waitFor();
  }
  writeFileSync(go, "");
  for (const page of pages) {
    await line(page, "late needle");
    expect(await linesOf(page).count()).toBe(2);
    await page.getByRole("combobox", { name: "Stream" }).selectOption("stderr");
    await page.getByText("No matching lines.").waitFor();
    await button(page, "Download").click();
    await page.getByRole("alert").getByText("There is no output on stderr to save.").waitFor();
  }
});

test("files of any name are shown and saved, and a binary one is not shown as text", async () => {
  const names = ["a b.txt", "a#b", "a?b=c&d", "100%", "%41%2F", "a+b", "журнал 日本語.txt"];
  const write = names.map((name) => `echo 'in ${name}' > 'd #?%/${name}'`).join("; ");
  const script = `cd local; mkdir 'd #?%'; ${write}; printf 'a\\0\\377' > binary; echo ready; ${FOR_EVER}`;
  const id = await stage.run("files", script);
  for await (const _ of stage.client.logs(id, "task", { follow: true })) break;
  const page = await open(`allocations/${id}/fs/task/local`);
  const files = page.getByRole("region", { name: "Files" });
  await files.getByRole("link", { name: "binary" }).click();
  await files.getByText("A binary file of 3 B.").waitFor();
  expect(await download(page)).toEqual({ name: "binary", bytes: Buffer.from([97, 0, 255]) });
  await files.getByRole("link", { name: "local" }).click();
  for (const name of names) {
    await files.getByRole("link", { name: "d #?%" }).click();
    await files.getByRole("link", { name, exact: true }).click();
    await files.getByText(`in ${name}`, { exact: true }).waitFor();
    expect(`${(await download(page)).bytes}`).toBe(`in ${name}\n`);
  }
});

test("an allocation's page shows usage and checks, names the place of its actions, and follows it to its end", async () => {
  const Job = shellJob("served", `echo started; ${FOR_EVER}`);
  const Checks = [{ Name: "open", Type: "tcp", Interval: 1e9, Timeout: 1e9 }] as const;
  const TaskGroups = (Job.TaskGroups ?? []).map((group) => ({
    ...group,
    Networks: [{ DynamicPorts: [{ Label: "http" }] }],
    Services: [{ Name: "front", Provider: "nomad", PortLabel: "http", Checks } as const],
  }));
  const id = await stage.run("served", "", { TaskGroups });
  const [page, logs, files] = [
    await open(`allocations/${id}`),
    await open(`allocations/${id}/task/logs`),
    await open(`allocations/${id}/fs/alloc/logs`),
  ];
  await page.getByText(/of 20 MiB/).waitFor();
  await page.getByRole("region", { name: "Services" }).getByText("failure").waitFor();

  await button(page, "Restart").click();
  await page.getByText("Restart all tasks of this allocation in eu, namespace prod?").waitFor();
  await button(page, "Yes").click();
  await linesOf(logs).nth(1).waitFor();
  await button(logs, "Following").waitFor();
  await button(page, "Stop").click();
  await page.getByText("Stop this allocation in eu, namespace prod?").waitFor();
  await button(page, "Yes").click();

  await logs.getByText("The task has ended.").waitFor();
  await logs.getByText(/replaces this one/).waitFor();
  expect(await button(logs, /^Follow/).count()).toBe(0);
  await files.getByText("The allocation has ended.").waitFor();
  await page.getByRole("heading", { name: "Former ports" }).waitFor();
  expect(await page.getByRole("heading", { name: /Resource usage|Services/ }).count()).toBe(0);

  await stage.client.call("PUT /v1/client/allocation/{id}/gc", { id });
  await logs.reload();
  for (const it of [logs, files]) await it.getByText("The node has garbage collected this allocation").waitFor();
  expect(await files.getByRole("table").count()).toBe(0);
  await line(await open("jobs/served@prod/logs"), "cannot read stdout: the node has garbage collected the allocation");

  await stage.client.jobs.deregister("served", { query: { purge: true } });
  await stage.client.call("PUT /v1/system/gc");
  for (const it of [page, logs]) await it.getByText("This allocation no longer exists").waitFor();
  expect(await page.getByRole("region", { name: "Allocation details" }).count()).toBe(0);
});

test("the task of a lost allocation is not shown as running", async () => {
  const id = await stage.run("orphan", FOR_EVER);
  const [page, logs] = [await open(`allocations/${id}`), await open(`allocations/${id}/task/logs`)];
  await button(logs, "Following").waitFor();
  await stage.client.call("PUT /v1/node/{id}/purge", { id: (await stage.client.allocations.get(id)).NodeID });
  await page.getByRole("region", { name: "Task task" }).getByText("lost", { exact: true }).waitFor();
  await logs.getByText("The task was lost with its node.").waitFor();
});
