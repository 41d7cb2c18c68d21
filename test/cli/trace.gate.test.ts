// `steppe trace` and `eval status` on real processes: under faults, with access control, and against Nomad, which has no traces.
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { ClusterStatus } from "@steppe/cluster";
import { freePort } from "@steppe/log/internal";
import { eventually } from "@steppe/runtime/internal";
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from "vitest";
import { nomadAgent } from "../nomad-parity/systems.ts";
import { call } from "../support/api.ts";
import { mockTaskJob } from "../support/jobs.ts";
import { pathWithSteppe, run, type Shell } from "./session.ts";

const cwd = mkdtempSync(join(tmpdir(), "steppe-trace-"));
let shell: Shell;

const steppe = (command: string) => run(`steppe ${command}`, shell);

/** Resolves with the command's output once it matches. */
const prints = (command: string, pattern: RegExp) =>
  eventually(async () => {
    const output = await steppe(command);
    expect(output).toMatch(pattern);
    return output;
  });

beforeAll(async () => {
  shell = { cwd, env: { ...process.env, PATH: await pathWithSteppe(cwd), XDG_CACHE_HOME: cwd, NO_COLOR: "1" } };
});

afterAll(() => rmSync(cwd, { recursive: true, force: true }));

describe("in two regions, in order", () => {
  let status: ClusterStatus & { readonly token: string };

  async function register(id: string, query = "", parts = {}) {
    const headers = { "X-Nomad-Token": status.token };
    const url = `${shell.env.NOMAD_ADDR}/v1/job/${id}?region=eu${query}`;
    const response = await fetch(url, {
      method: "PUT",
      headers,
      body: JSON.stringify({ Job: mockTaskJob(id, parts) }),
    });
    const { EvalID } = (await response.json()) as { EvalID: string };
    return { EvalID, trace: response.headers.get("Steppe-Trace-Id") };
  }

  beforeAll(async () => {
    await steppe("cluster up -regions us,eu -servers 1 -workers 1 -acl -http-port 0");
    status = JSON.parse(await steppe("cluster status -json"));
    const NOMAD_ADDR = status.regions.flatMap(({ parts }) => parts).find(({ id }) => id === "us/server-1")?.http;
    shell = { cwd, env: { ...shell.env, NOMAD_ADDR, NOMAD_TOKEN: status.token } };
  });

  afterAll(async () => void (await steppe("cluster down")));

  test("a job, its evaluation and their prefixes name the same trace, and `eval status` its worker", async () => {
    const { EvalID, trace } = await register("hello", "", { group: { Update: { MinHealthyTime: 1e6 } } });
    await prints(
      "trace hello",
      new RegExp(`^Trace ${trace}, .* took .*task task +eu +eu-client-1 .* health +eu +eu-client-1 `, "s"),
    );
    for (const name of ["hel", EvalID.slice(0, 7), trace, `00-${trace}-00f067aa0ba902b7-01`])
      expect(await steppe(`trace ${name}`)).toContain(`Trace ${trace}, `);
    const spans = JSON.parse(await steppe("trace -json hello"));
    expect(spans).toContainEqual(expect.objectContaining({ TraceID: trace, Name: "evaluation", EvalID }));

    expect(await steppe(`eval status -region eu ${EvalID}`)).toMatch(
      new RegExp(`\nWorker += eu-worker-1\nTrace ID += ${trace}\n\nPlaced Allocations\nID .*\n.* group .*\n$`),
    );
  });

  test("an unknown name, an unknown trace and a missing permission each have their message", async () => {
    expect(await steppe("trace none")).toMatch(/^steppe: no job or evaluation matches "none"\n.*\n\[exit 1\]\n$/);
    expect(await steppe("trace -region us hello")).toContain('matches "hello" in region "us"');
    expect(await steppe(`trace ${"a".repeat(32)}`)).toMatch(/^steppe: trace a{32} not found\. /);
    expect(await steppe("trace -token '' hello")).toMatch(/Permission denied\n.*read-job.*\n\[exit 1\]/);
  });

  test("a task that cannot start is named with escapes, and the advice gives the reason", async () => {
    await register("broken", "", { config: { start_error: "no such program" }, task: { Name: "a\x1b[31m" } });
    const output = await prints("trace broken", /task a\\u001b\[31m .*×\n +└ failed: Driver Failure/);
    expect(await steppe(/^For details: steppe (.*)$/m.exec(output)?.[1] ?? "")).toContain("no such program");
  });

  test("without a worker, the evaluation waits for one", async () => {
    await steppe("cluster kill eu/worker-1");
    await register("late");
    await prints("trace late", /still waiting.*░\n +└ waiting for a worker\n +Region eu cannot schedule/s);
  });

  test("a write for a region that is cut off waits in its queue, and that region is named", async () => {
    await steppe("cluster cut eu");
    await register("queued", "&queue=10m");
    for (const command of ["trace queued", "trace -region eu queued"])
      await prints(command, /└ waiting for region eu\nTime .*\nSteps may be missing: eu did not answer\.\n$/);
    expect(await steppe("trace hello")).toMatch(/in the regions that answered; it may be in eu\n\[exit 1\]/);
  });
});

async function startNomad(): Promise<string> {
  const [http, rpc, serf] = await Promise.all([freePort(), freePort(), freePort()]);
  const blocks = `ports { http = ${http}, rpc = ${rpc}, serf = ${serf} }
    advertise { http = "127.0.0.1", rpc = "127.0.0.1", serf = "127.0.0.1" }
    server { enabled = true, bootstrap_expect = 1 }`;
  const nomad = nomadAgent(cwd, "global", "nomad", blocks);
  onTestFinished(async () => void (await nomad.kill()));
  return `http://127.0.0.1:${http}`;
}

test("against Nomad, `trace` says that there are none, and `eval status` works", async () => {
  const http = await startNomad();
  const { EvalID } = await eventually(async () => {
    const { status, body } = await call("PUT", `${http}/v1/jobs`, { Job: mockTaskJob("web") });
    expect(status).toBe(200);
    return body;
  });
  const flags = `-token '' -address ${http}`;

  for (const name of ["web", "a".repeat(32)])
    expect(await steppe(`trace ${flags} ${name}`)).toMatch(/^steppe: the agent at .* has no traces: /);
  expect(await steppe(`eval status -monitor ${flags} ${EvalID}`)).toMatch(/failed to place.*\[exit 2\]/s);
  expect(await steppe(`eval status ${flags} ${EvalID}`)).toMatch(/Next Eval += <none>\nBlocked Eval += \w+\n\nFailed/);
});
