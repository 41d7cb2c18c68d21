// What the commands tell a newcomer, in order on one cluster of real processes with one worker in each region.
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type ClusterEvent, type ClusterStatus, request } from "@steppe/cluster";
import { eventually } from "@steppe/runtime/internal";
import type { Browser } from "playwright-core";
import { afterAll, beforeAll, expect, test } from "vitest";
import { pathWithSteppe, run, type Shell } from "../cli/session.ts";
import { launchChromium, openTab } from "../support/chromium.ts";
import { mockTaskJob } from "../support/jobs.ts";
import { onTerminal } from "../support/pseudo-terminal.ts";

const NO_WORKER = /Region eu cannot schedule: no worker has contacted the leader for \w+\./;
const [GREEN, RED] = ["\x1b[32m", "\x1b[31m"];

const cwd = mkdtempSync(join(tmpdir(), "steppe-first-use-"));
let shell: Shell;
let browser: Browser;
let started: string;
let status: ClusterStatus;

const steppe = (command: string) => run(`steppe ${command}`, shell);
const report = async (command: string): Promise<ClusterEvent> => JSON.parse(await steppe(`cluster ${command} -json`));
const effectInEu = ({ effects }: ClusterEvent) => effects.find(({ region }) => region === "eu");
const processOf = (id: string) => status.regions.flatMap(({ parts }) => parts).find((it) => it.id === id);
const healthOfEu = () =>
  request<{ server: { message: string } }>("GET", `${processOf("eu/server-1")?.http}/v1/agent/health`);

async function runningInEu(job: string): Promise<number> {
  const url = `${shell.env.NOMAD_ADDR}/v1/job/${job}/allocations?region=eu`;
  const { body } = await request<{ ClientStatus: string }[]>("GET", url);
  return body.filter(({ ClientStatus }) => ClientStatus === "running").length;
}

beforeAll(async () => {
  const { NO_COLOR: _, FORCE_COLOR: __, ...inherited } = process.env;
  const env = { ...inherited, PATH: await pathWithSteppe(cwd), XDG_CACHE_HOME: cwd, TERM: "xterm", CI: undefined };
  shell = { cwd, env };
  [started, browser] = await Promise.all([
    steppe("cluster up -regions us,eu -workers 1 -http-port 0"),
    launchChromium(),
  ]);
  status = JSON.parse(await steppe("cluster status -json"));
  shell = { cwd, env: { ...env, NOMAD_ADDR: processOf("us/server-1")?.http } };
});

afterAll(async () => {
  await Promise.all([steppe("cluster down"), browser?.close()]);
  rmSync(cwd, { recursive: true, force: true });
});

test("cluster up ends with the UI, the gRPC addresses, and a request that runs a job in another region", async () => {
  expect(started).toContain(`Web UI  ${shell.env.NOMAD_ADDR}/ui/\n`);
  expect(started).toContain(`us ${processOf("us/server-1")?.rpc}, eu ${processOf("eu/server-1")?.rpc}\n`);
  expect(started).toMatch(/^Process +State +HTTP API +PID$.*\nReady after [^\n]*\n$/ms);

  expect(await run(`${/^ +(curl .*)$/m.exec(started)?.[1]} --silent`, shell)).toContain('"EvalID"');
  await eventually(async () => expect(await runningInEu("hello")).toBe(3));
});

test("`not found` names the region that was asked, and the one that has the job", async () => {
  expect(await steppe("job status hello")).toBe(
    'steppe: job "hello" not found in region "us"\nIt is registered in eu: add -region eu.\n[exit 1]\n',
  );
  expect(await steppe("job status")).toMatch(/^No running jobs\nThat is in region "us"\./);
  expect(await steppe("region status mars")).not.toContain("in region");
  expect(await steppe("var get -region eu none")).toBe('steppe: variable not found in region "eu"\n[exit 1]\n');
});

test("a region whose only worker is killed says so in four places, and places the job once it is back", async () => {
  const killed = await steppe("cluster kill eu/worker-1");
  expect(killed).toMatch(NO_WORKER);
  expect(killed).toContain("Run `steppe cluster restart eu/worker-1`.");
  expect(killed).toContain("eu accepted writes to Steppe's own state throughout.");

  const Job = mockTaskJob("late", { count: 1 });
  expect((await request("PUT", `${shell.env.NOMAD_ADDR}/v1/job/late?region=eu`, { Job })).status).toBe(200);
  for (const command of ["job status late", "job status", "operator autopilot health"]) {
    // An election on a busy machine makes the new leader count the silence anew.
    await eventually(async () => expect(await steppe(`${command} -region eu`)).toMatch(NO_WORKER));
  }
  await eventually(async () => {
    expect(await healthOfEu()).toMatchObject({
      status: 200,
      body: { server: { ok: true, message: expect.stringMatching(NO_WORKER) } },
    });
  });
  const page = await openTab(browser);
  await page.goto(`${shell.env.NOMAD_ADDR}/ui/#/jobs/late@default?region=eu`);
  await page
    .getByText(/cannot schedule.*no worker has contacted the leader/)
    .first()
    .waitFor();
  expect(await runningInEu("late")).toBe(0);

  const restarted = await report("restart eu/worker-1");
  expect(effectInEu(restarted)?.scheduling).toMatchObject({ wasScheduling: false, isScheduling: true });
  await eventually(async () => expect(await runningInEu("late")).toBe(1));
  await eventually(async () => expect((await healthOfEu()).body.server.message).toBe("ok"));
  await page
    .getByText(/cannot schedule/)
    .first()
    .waitFor({ state: "hidden" });
  await page.close();
});

test("a region without its log has no leader, and says so in the report, `job status` and its health", async () => {
  const noLeader = /Region eu cannot schedule: .*no leader/;
  const killed = await steppe("cluster kill eu/nats-1");
  expect(killed).toMatch(noLeader);
  expect(killed).toContain("Run `steppe cluster restart eu/nats-1`.");
  await eventually(async () => expect(await steppe("job status -region eu hello")).toMatch(noLeader));
  expect(await healthOfEu()).toMatchObject({ status: 500, text: expect.stringMatching(noLeader) });

  expect(await steppe("cluster undo")).toContain("eu could schedule again after");
});

test("eu/leader is the server that leads, and its death pauses scheduling", async () => {
  const killed = await report("kill eu/leader");
  const { formerLeader, leader, scheduling } = effectInEu(killed) ?? {};
  expect(killed.operation).toEqual({ kind: "kill", target: formerLeader });
  expect(killed.lines[1]).toBe(`The leader of eu is now ${leader} (was ${formerLeader}).`);
  expect(scheduling).toMatchObject({ wasScheduling: true, isScheduling: true });
  // The next leader must wait for the lease to expire.
  expect(scheduling?.longestPauseMs).toBeGreaterThan(0);
});

test("states have colour on a terminal, unless NO_COLOR is set", async () => {
  const coloured = await run(onTerminal("steppe cluster status"), shell);
  expect(coloured).toContain(`${RED}killed`);
  expect(coloured).toContain(`${GREEN}running`);
  expect(await run(onTerminal("NO_COLOR=1 steppe cluster status"), shell)).not.toContain("\x1b");
  expect(await run("FORCE_COLOR=1 steppe cluster status", shell)).not.toContain("\x1b");
});

test("undo lists several faults, heal names what remains, and undo needs no ID for the last", async () => {
  await steppe("cluster api-refuse eu");
  expect(await steppe("cluster undo")).toMatch(/undo 3 +# kill eu\/server-\d\n.*undo 4 +# api-refuse eu\n\[exit 1\]/);
  expect(await steppe("cluster heal")).toMatch(
    /Still active: kill eu\/server-\d\. Undo it with `steppe cluster undo 3`/,
  );
  expect(await steppe("cluster undo")).toMatch(/^Undid fault 3\.\nThe fault was `kill eu\/server-\d`\./);
  expect(await steppe("cluster undo")).toBe("steppe: there is no active fault to undo\n[exit 1]\n");
});

test("a chaos run can aim at eu/leader", async () => {
  const output = await steppe("chaos run -probe true -fault 'pause eu/leader' -duration 1s");
  expect(output).toMatch(/pause eu\/leader: pause eu\/server-\d/);
});
