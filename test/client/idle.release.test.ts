// What lasts longer than nginx's idle timeout, and the commands that build URLs of their own. All run at the same time.
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { setTimeout as sleep } from "node:timers/promises";
import { describe, expect, test } from "vitest";
import { launchChromium, openTab } from "../support/chromium.ts";
import { runSteppe } from "../support/steppe.ts";
import { jobFile, steppe } from "./cli-cases.ts";
import { IDLE_TIMEOUT_MS, LOGIN, PREFIX } from "./nginx.ts";
import { describeSetups } from "./setups.ts";
import { parameterizedJob } from "./shell-job.ts";

const QUIET_S = IDLE_TIMEOUT_MS / 1000 + 5;

describeSetups((setup) => {
  async function allocationOf(job: string): Promise<string> {
    await steppe(setup, ["job", "run", "-"], jobFile(job));
    return (await setup.client.jobs.allocations(job))[0]?.ID ?? "";
  }

  test("a blocking query returns at the end of its wait, or with a late change, with no second attempt", async () => {
    const client = setup.client.with({ retryForMs: 0 });
    const { JobModifyIndex } = await client.jobs.register({ Job: parameterizedJob("quiet") });
    const { index } = await client.jobs.get.reply("quiet");
    const changed = client.jobs.get("quiet", { query: { index, wait: "5m" } });
    expect(await client.jobs.get("quiet", { query: { index, wait: `${QUIET_S}s` } })).toMatchObject({ JobModifyIndex });
    await client.jobs.register({ Job: { ...parameterizedJob("quiet"), Priority: 60 } });
    expect(await changed).toMatchObject({ Version: 1 });
  });

  test("`alloc exec` outlasts a silent command", async () => {
    const command = ["/bin/sh", "-c", `sleep ${QUIET_S}; echo awake`];
    expect(await steppe(setup, ["alloc", "exec", await allocationOf("exec"), ...command])).toBe("awake\n");
  });

  test("`ui`, `operator api` and `operator debug` keep the prefix, and show no password", async ({
    onTestFinished,
  }) => {
    const url = setup.env.NOMAD_ADDR.replace(/\/\/.*@/, "//");
    expect(await steppe(setup, ["ui", "-show-url"])).toBe(`URL for web UI: ${url}/ui/\n`);
    expect(await steppe(setup, ["operator", "api", "/v1/regions"])).toContain(setup.region);
    const folder = mkdtempSync(`${tmpdir()}/steppe-debug-`);
    onTestFinished(() => rmSync(folder, { recursive: true }));
    await steppe(setup, ["operator", "debug", "-duration", "1s", "-interval", "1s", "-output", folder]);
  });

  if (!setup.isProxied) return;

  test("the password can be in NOMAD_HTTP_AUTH, and without it the CLI says so", async () => {
    const env = { ...setup.env, NOMAD_ADDR: setup.env.NOMAD_ADDR.replace(/\/\/.*@/, "//") };
    const NOMAD_HTTP_AUTH = `${LOGIN.username}:${LOGIN.password}`;
    expect(await runSteppe(["node", "status"], { ...env, NOMAD_HTTP_AUTH })).toMatchObject({ code: 0 });
    expect(await runSteppe(["node", "status"], env)).toEqual({
      code: 1,
      output: "steppe: 401 Authorization Required: check the user and password, in the address or in NOMAD_HTTP_AUTH\n",
    });
  });

  if (setup.system !== "Steppe") return;

  test("the web UI works under the prefix, and its terminal outlasts silence", async ({ onTestFinished }) => {
    const allocation = await allocationOf("terminal");
    const browser = await launchChromium();
    onTestFinished(() => browser.close());
    const page = await openTab(browser, { httpCredentials: LOGIN });
    await page.addInitScript(`sessionStorage.setItem("steppe-token", "${setup.env.NOMAD_TOKEN}")`);
    const url = `${new URL(setup.env.NOMAD_ADDR).origin}${PREFIX}`;
    await page.goto(`${url}/#/jobs/terminal@${setup.namespace}`);
    await page.getByText(allocation.slice(0, 8)).first().waitFor();

    await page.goto(`${url}/ui/terminal.html#region=${setup.region}&allocation=${allocation}&task=task`);
    await page
      .getByText(/[#$]\s*$/)
      .first()
      .waitFor();
    await sleep(QUIET_S * 1000);
    await page.keyboard.type("exit 7\n");
    expect(await page.getByRole("alert").textContent()).toContain("The shell exited with code 7.");
  });
}, describe.concurrent);
