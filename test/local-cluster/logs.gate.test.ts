// `steppe cluster logs` and `up -log-level`, on a region with NATS, a server, a worker and a node agent.
import { execFile } from "node:child_process";
import { promisify } from "node:util";
import { type ProcessLine, request } from "@steppe/cluster";
import { steppeCommand } from "@steppe/cluster/internal";
import { shellQuote } from "@steppe/model/text";
import { until } from "@steppe/runtime/internal";
import { expect, onTestFinished, test, vi } from "vitest";
import { mockTaskJob } from "../support/jobs.ts";
import { onTerminal } from "../support/pseudo-terminal.ts";
import { apply, folder, json, signalHolder, steppe, useFolders } from "./background-cluster.ts";

useFolders();

function parse(output: string): ProcessLine[] {
  return output
    .split("\n")
    .slice(0, -1)
    .map((it) => JSON.parse(it));
}

async function logs(...args: readonly string[]): Promise<ProcessLine[]> {
  const { code, stdout, stderr } = await steppe("logs", ...args);
  expect({ code, stderr }).toEqual({ code: 0, stderr: "" });
  return parse(stdout);
}

/** Runs the shell command that `script` makes of a `cluster logs` command. */
async function shell(script: (command: string) => string): Promise<{ stdout: string; stderr: string }> {
  const command = [...(await steppeCommand()), "cluster", "logs", "-dir", folder].map(shellQuote).join(" ");
  const env = { ...process.env, NO_COLOR: "1" };
  return await promisify(execFile)("bash", ["-o", "pipefail", "-c", script(command)], { env });
}

test("logs are merged, filtered and followed through restarts, at the level given and without stack traces", async () => {
  // A time zone other than UTC, which nats-server would log in.
  vi.stubEnv("TZ", "Asia/Tokyo");
  onTestFinished(() => void vi.unstubAllEnvs());
  const begun = new Date().toISOString();
  const flags = ["-regions", "us", "-servers", "1", "-workers", "1", "-http-port", "0", "-log-level", "debug"];
  const { http, parts } = await json("up", ...flags);

  const follower = steppe("logs", "-f");
  onTestFinished(() => void follower.child.kill());
  let followed = "";
  follower.child.stdout?.on("data", (text) => {
    followed += text;
  });

  await until("the logs are followed", () => followed.includes("worker started"));
  const trace = "4bf92f3577b34da6a3ce929d0e0e4736";
  const job = "web\u202eforged";
  const headers = { traceparent: `00-${trace}-00f067aa0ba902b7-01` };
  await request("PUT", `${http}/v1/jobs`, { Job: mockTaskJob(job) }, { headers });
  await request("PUT", `${http}/v1/jobs`, { Job: mockTaskJob("other") });
  const writers = new Set(["us/server-1", "us/worker-1", "us/client-1"]);
  const hasRun = (id: string): boolean => {
    const lines = parse(followed).filter((it) => it.job === id);
    return lines.some(({ msg }) => msg === "task done") && lines.some((it) => it.process === "us/worker-1");
  };
  await until("both jobs have been logged", () => [job, "other"].every(hasRun));
  for (const lines of [await logs("-job", job), await logs("-trace", trace.slice(0, 8))]) {
    expect(new Set(lines.map((it) => it.job))).toEqual(new Set([job]));
    expect(new Set(lines.map((it) => it.process))).toEqual(writers);
  }
  const shown = await shell((command) => onTerminal(`${command} us/client-1 -trace ${trace}`));
  expect(shown.stdout).toMatch(/^[\d:.]{12} us\/client-1 INFO {2}task done .*job=web\\u202eforged /m);

  // The level must come from the saved cluster, since the daemon that was given the flag is gone.
  await signalHolder("SIGKILL");
  await until("the watchdog restores the API", () => request("GET", `${http}/v1/regions`));
  const killed = new Date().toISOString();
  await apply({ kind: "kill", target: "us/server-1" });
  await until("the worker logs why it has no work", () =>
    parse(followed).some((it) => it.level === "debug" && it.err !== undefined && String(it.time) > killed),
  );
  await apply({ kind: "restart", target: "us/server-1" });
  const isStart = (it: ProcessLine): boolean => it.process === "us/server-1" && it.msg === "agent started";
  await until("the second start is followed", () => parse(followed).filter(isStart).length === 2);
  const self = await request("GET", `${http}/v1/agent/self`);
  expect(self.body).toMatchObject({ config: { LogLevel: "DEBUG" } });
  follower.child.kill("SIGINT");
  expect((await follower).stderr).toBe("");

  await steppe("down", "-keep");
  const all = await logs();
  // Of NATS only one line, because its threads may log slightly out of order.
  const timed = all.filter((it) => it.process !== "us/nats-1" || it.msg === "Starting nats-server");
  const times = [begun, ...timed.map(({ time }) => time), new Date().toISOString()];
  expect(times).toEqual(times.toSorted());
  expect(new Set(all.map((it) => it.process))).toEqual(new Set(parts.map(({ id }) => id)));
  expect(all.filter((it) => JSON.stringify(it).includes("    at "))).toEqual([]);
  expect(await logs("-n", "3")).toEqual(all.slice(-3));
  expect(await logs("-n", "0")).toEqual([]);

  // The logs of a stopped cluster are silent, so no write reveals that the reader has gone.
  expect(await shell((command) => `${command} -f -n 1 | head -1`)).toEqual({
    stdout: `${JSON.stringify(all.at(-1))}\n`,
    stderr: "",
  });
  expect(await shell((command) => `${command} | true`)).toEqual({ stdout: "", stderr: "" });
});

test("at the level warn, processes start, and log nothing else below it", async () => {
  expect(await steppe("up", "-log-level", "loud")).toMatchObject({
    code: 1,
    stderr: expect.stringContaining("must be trace, debug, info, warn or error"),
  });
  await json("up", "-regions", "us", "-servers", "1", "-workers", "1", "-http-port", "0", "-log-level", "warn");
  const below = (await logs()).filter(({ level, process }) => level === "info" && !process.includes("nats"));
  expect(new Set(below.map(({ msg }) => msg))).toEqual(
    new Set(["gRPC listens", "HTTP listens", "agent started", "worker started"]),
  );
});
