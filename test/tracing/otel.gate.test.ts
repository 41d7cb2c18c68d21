// Real processes export their spans to OTLP receivers that others wrote, and do not depend on a collector.
import { spawn } from "node:child_process";
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { globSync, readFileSync, rmSync } from "node:fs";
import { type AddressInfo, createServer } from "node:net";
import { dirname, join } from "node:path";
import { Cluster } from "@steppe/cluster";
import { freePort, releasePort } from "@steppe/log/internal";
import { eventually } from "@steppe/runtime/internal";
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from "vitest";
import { layOutPackage } from "../install/laid-out-package.ts";
import { call, type Json, watchUntil } from "../support/api.ts";
import { mockTaskJob } from "../support/jobs.ts";
import { ok } from "../support/leader.ts";
import { NO_READ_REPLICAS } from "../support/no-read-replicas.ts";
import { Process } from "../support/process.ts";
import { onTerminal } from "../support/pseudo-terminal.ts";
import { PROTOCOLS, type Receiver, startReceiver } from "./otel.receiver.ts";

const CALLER = "00f067aa0ba902b7";
const SOON = { OTEL_BSP_SCHEDULE_DELAY: "20" };

describe("a job that is sent to us for eu", () => {
  let receiver: Receiver;
  let cluster: Cluster;

  beforeAll(async () => {
    receiver = await startReceiver();
    const regions = [
      { name: "us", servers: 1, workers: 0, clients: 0, natsNodes: 0 },
      { name: "eu", servers: 2, workers: 1, clients: 1 },
    ] as const;
    cluster = await Cluster.start({
      regions,
      config: ({ role }) => (role === "server" ? NO_READ_REPLICAS : {}),
      env: () => ({ ...receiver.variables(), ...SOON }),
    });
  });

  afterAll(async () => {
    await cluster.close();
    await receiver[Symbol.asyncDispose]();
  });

  /** Resolves with the ID of the caller's trace. */
  async function register(id: string): Promise<string> {
    const trace = randomBytes(16).toString("hex");
    const url = `${cluster.region("us").servers[0]?.http}/v1/jobs?region=eu`;
    const headers = { traceparent: `00-${trace}-${CALLER}-01` };
    const { status, text } = await call("PUT", url, { Job: mockTaskJob(id) }, { headers });
    expect(status, text).toBe(200);
    return trace;
  }

  /** Each span that the receiver has, as the steps that lead to it from the caller. */
  function pathsOf(trace: string): string[] {
    const spans = receiver.spans.filter(({ traceId }) => traceId === trace);
    const pathTo = (id: string): string => {
      const span = spans.find(({ spanId }) => spanId === id);
      if (span === undefined) return id === CALLER ? "caller" : "missing";
      const [, role, region] = /([a-z]+)-\d+\.(\w+)$/.exec(span.resource["service.instance.id"]) ?? [];
      return `${pathTo(span.parentSpanId)} > ${span.name} (${region} ${role})`;
    };
    return spans.map(({ spanId }) => pathTo(spanId));
  }

  /** Retries and later evaluations may add spans. */
  function untilReceived(trace: string, paths: string[]): Promise<void> {
    return eventually(async () => expect(pathsOf(trace)).toEqual(expect.arrayContaining(paths)));
  }

  const FORWARD = "caller > jobs.register (us server) > forward (us server)";
  const COMMIT = `${FORWARD} > jobs.register (eu server) > commit (eu server)`;
  const EVALUATION = `${COMMIT} > evaluation (eu worker)`;
  const ALLOCATION = `${EVALUATION} > allocation (eu client)`;
  const PATHS = [
    "caller > jobs.register (us server)",
    FORWARD,
    `${FORWARD} > jobs.register (eu server)`,
    COMMIT,
    EVALUATION,
    ALLOCATION,
    `${ALLOCATION} > task (eu client)`,
    `${EVALUATION} > plan (eu worker)`,
    `${EVALUATION} > schedule (eu worker)`,
  ];

  test("is one tree of spans from us's server and from eu's server, worker and node agent", async () => {
    const trace = await register("web");

    await untilReceived(trace, PATHS);
    const requests = receiver.spans.filter(({ traceId, name }) => traceId === trace && name === "jobs.register");
    expect(requests.map(({ attributes }) => attributes)).toEqual(
      expect.arrayContaining([
        expect.objectContaining({ "http.route": "/v1/jobs", "http.response.status_code": 200, "url.scheme": "http" }),
        expect.objectContaining({ "rpc.method": "steppe.v1.Jobs/Register", "rpc.response.status_code": "OK" }),
      ]),
    );
  });

  test("is still one tree if eu's leader is killed while the evaluation is pending", async () => {
    const { servers, workers } = cluster.region("eu");
    await workers[0]?.kill();
    const trace = await register("pending");
    // A process that is killed takes its unsent spans with it.
    await untilReceived(trace, PATHS.slice(0, 4));
    const api = `${servers[0]?.http}/v1`;
    expect(await ok("GET", `${api}/job/pending/evaluations`)).toMatchObject([{ Status: "pending" }]);

    const leader = await cluster.region("eu").leader();
    expect(leader).toBeDefined();
    await servers.find(({ id }) => id === leader)?.kill();
    await workers[0]?.start();

    await untilReceived(trace, PATHS);
  });
});

describe("the package", async () => {
  const { project, installed, dist } = await layOutPackage();
  afterAll(() => rmSync(project, { recursive: true }));

  /** Starts a `-dev` agent, and runs a task to its end. Resolves with the agent, and with the task's environment. */
  async function runTask(variables: Record<string, string>): Promise<{ agent: Process; environment: string }> {
    const args = "agent -dev -log-json -log-level info -http-port 0 -rpc-port 0".split(" ");
    const env = { ...variables, PATH: `${dirname(process.execPath)}:${process.env.PATH}`, XDG_CACHE_HOME: project };
    const agent = new Process("steppe", join(installed, "bin/steppe"), args, { env });
    onTestFinished(() => agent.stop());
    const api = `http://${(await agent.line(({ msg }) => msg === "agent started")).http}/v1`;
    const Job = mockTaskJob("env", { type: "batch", driver: "raw_exec", config: { command: "/usr/bin/env" } });
    await ok("PUT", `${api}/jobs`, { Job });
    const { body } = await watchUntil<Json[]>(`${api}/job/env/allocations`, ([it]) => it?.ClientStatus === "complete");
    const environment = await eventually(async () => {
      const { text } = await call("GET", `${api}/client/fs/logs/${body[0].ID}?task=task&type=stdout&plain=true`);
      expect(text).toContain("NOMAD_ALLOC_ID=");
      return text;
    });
    return { agent, environment };
  }

  const messages = ({ lines }: Process) => lines.map(({ msg }) => msg).filter((msg) => /spans|SDK/.test(String(msg)));

  test("exports to the OpenTelemetry Collector's receiver over each protocol, with a token that it does not log", async () => {
    const [http, grpc] = [await freePort(), await freePort()];
    // otel-tui is a build of the Collector whose only exporter is the screen.
    const command = `otel-tui --host 127.0.0.1 --http ${http} --grpc ${grpc} --disable-internal-metrics`;
    const env = { ...process.env, AUTH_TOKEN: "hunter2", TERM: "xterm" };
    const collector = spawn("sh", ["-c", onTerminal(`stty cols 250 rows 100; exec ${command}`)], { env });
    const ended = once(collector, "close");
    onTestFinished(async () => {
      collector.stdin.on("error", () => {}).write("\x03");
      await ended;
      for (const port of [http, grpc]) releasePort(port);
    });
    let screen = "";
    collector.stdout.on("data", (text) => {
      screen += text;
    });
    await eventually(async () => expect((await call("POST", `http://127.0.0.1:${http}/v1/traces`)).status).toBe(401));

    for (const protocol of PROTOCOLS) {
      const { agent, environment } = await runTask({
        ...SOON,
        OTEL_EXPORTER_OTLP_ENDPOINT: `http://127.0.0.1:${protocol === "grpc" ? grpc : http}`,
        OTEL_EXPORTER_OTLP_PROTOCOL: protocol,
        OTEL_EXPORTER_OTLP_HEADERS: "Authorization=Bearer%20hunter2",
        OTEL_SERVICE_NAME: `over-${protocol}`,
      });

      await eventually(async () => expect(screen).toContain(`over-${protocol}`));
      expect(messages(agent)).toEqual(["exporting spans"]);
      expect(JSON.stringify(agent.lines)).not.toContain("hunter2");
      expect(environment).toContain("OTEL_EXPORTER_OTLP_ENDPOINT=");
      expect(environment).not.toContain("hunter2");
      await agent.stop();
    }
  });

  test("runs a job while the collector is dead, and warns once", async () => {
    const port = await freePort();
    onTestFinished(() => releasePort(port));
    const endpoint = { OTEL_EXPORTER_OTLP_ENDPOINT: `http://127.0.0.1:${port}`, OTEL_EXPORTER_OTLP_TIMEOUT: "100" };
    const { agent } = await runTask({ ...endpoint, OTEL_BSP_MAX_EXPORT_BATCH_SIZE: "1" });
    await agent.stop();

    expect(agent.child.exitCode).toBe(0);
    expect(messages(agent)).toEqual(["exporting spans", "cannot export spans"]);
  });

  test("runs a job while the collector hangs, and stops without its answer", async () => {
    const collector = createServer((socket) => socket.on("error", () => {}).resume()).listen(0, "127.0.0.1");
    onTestFinished(() => void collector.close());
    await once(collector, "listening");
    const { agent } = await runTask({
      ...SOON,
      OTEL_EXPORTER_OTLP_ENDPOINT: `http://127.0.0.1:${(collector.address() as AddressInfo).port}`,
      OTEL_EXPORTER_OTLP_TIMEOUT: "3600000",
      OTEL_BSP_EXPORT_TIMEOUT: "3600000",
    });
    await agent.stop();

    expect(agent.child.exitCode).toBe(0);
    expect(messages(agent)).toEqual(["exporting spans", "stopping before the collector has accepted the last spans"]);
  });

  // The last test, because it damages the package.
  test("loads no file of the SDK without an endpoint", async () => {
    const ofSdk = globSync(join(dist, "*.{js,cjs}")).filter((it) =>
      readFileSync(it, "utf8").includes("@opentelemetry/"),
    );
    expect(ofSdk).not.toEqual([]);
    for (const file of ofSdk) rmSync(file);

    const { agent } = await runTask({ OTEL_SERVICE_NAME: "steppe" });

    expect(messages(agent)).toEqual([]);
  });
});
