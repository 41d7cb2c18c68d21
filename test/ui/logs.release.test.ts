// The page's logs in a real browser, on one agent.
import { Client } from "@steppe/api-client";
import { Cluster } from "@steppe/cluster";
import { expect, test } from "vitest";
import { run } from "../client/log-cases.ts";
import { FOR_EVER, shellJob } from "../client/shell-job.ts";
import { launchChromium, openTab } from "../support/chromium.ts";

test("a job's logs follow a rollout, and lead to those of one task", async () => {
  await using cluster = await Cluster.start({ regions: ["us"], servers: 1, clients: 1, natsNodes: 0 });
  await using browser = await launchChromium();
  const { http } = cluster.region("us");
  const client = new Client({ address: http, env: {} });
  const first = await run(client, shellJob("web", `echo old; ${FOR_EVER}`), "running");
  const page = await openTab(browser);
  const lines = page.getByRole("log").locator("div");

  await page.goto(`${http}/ui/#/jobs/web@default/logs?region=us`);
  await lines.filter({ hasText: "old" }).waitFor();
  await client.jobs.register({ Job: shellJob("web", `echo new; ${FOR_EVER}`) });
  await lines.filter({ hasText: "new" }).waitFor();
  expect(await lines.allTextContents()).toEqual([`${first.slice(0, 8)}/taskold`, expect.stringMatching(/\/tasknew$/)]);
  await page.getByRole("combobox", { name: "Task" }).selectOption(`${first.slice(0, 8)}/task`);
  await lines.filter({ hasText: "new" }).waitFor({ state: "detached" });

  await page.goto(`${http}/ui/#/allocations/${first}/task/logs?region=us`);
  await lines.filter({ hasText: /^old$/ }).waitFor();
});
