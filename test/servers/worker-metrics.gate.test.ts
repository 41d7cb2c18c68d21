// A worker process serves its own metrics if it is given a port.
import { execFile } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import { Cluster } from "@steppe/cluster";
import { steppeCommand } from "@steppe/cluster/internal";
import { freePort, releasePort } from "@steppe/log/internal";
import { eventually } from "@steppe/runtime/internal";
import { expect, onTestFinished, test } from "vitest";
import { call, type Json } from "../support/api.ts";
import { mockTaskJob } from "../support/jobs.ts";
import { ok } from "../support/leader.ts";
import { runSteppe, startSteppe } from "../support/steppe.ts";

const run = promisify(execFile);

test("a worker serves its scheduler, plan and runtime metrics in both formats", async () => {
  await using cluster = await Cluster.start({
    regions: ["us"],
    servers: 1,
    workers: 2,
    clients: 1,
    config: ({ id }) => (id === "us/worker-1" ? { worker: { http_port: 0 } } : {}),
  });
  const { servers, workers } = cluster.region("us");
  const ports = workers.map(
    ({ logFile }) => /"port":(\d+).*"serving metrics"/.exec(readFileSync(logFile, "utf8"))?.[1],
  );
  expect(ports).toEqual([expect.any(String), undefined]);
  await workers[1]?.stop();
  const api = `http://127.0.0.1:${ports[0]}/v1`;

  await ok("PUT", `${servers[0]?.http}/v1/jobs`, { Job: mockTaskJob("web") });

  await eventually(async () => {
    const { text } = await call("GET", `${api}/metrics?format=prometheus`);
    expect(text).toMatch(/^steppe_worker_processed\{host="[^"]*worker-1",worker="0"\} [1-9]/m);
    expect(text).toMatch(/^steppe_plan_placed\{.*\} 1$/m);
  });
  const { Gauges, Samples } = await ok<Json>("GET", `${api}/metrics`);
  expect([...Gauges, ...Samples].map(({ Name }) => Name)).toEqual(
    expect.arrayContaining([
      "steppe.runtime.cpu_seconds",
      "steppe.log.applied_index",
      "nomad.nomad.worker.invoke_scheduler.service",
      "nomad.nomad.worker.submit_plan",
    ]),
  );
  expect((await call("GET", `${api}/jobs`)).status).toBe(404);
});

test("with tls.http, the port uses the worker's certificate and verifies clients, even before NATS is reachable", async () => {
  const cwd = mkdtempSync(join(tmpdir(), "steppe-worker-"));
  onTestFinished(() => rmSync(cwd, { recursive: true }));
  const [command = "", ...first] = await steppeCommand();
  for (const words of ["ca create", "cert create -worker", "cert create -cli"]) {
    await run(command, [...first, "tls", ...words.split(" ")], { cwd });
  }
  const ca = join(cwd, "steppe-agent-ca.pem");
  const files = {
    ca_file: ca,
    cert_file: `${cwd}/global-worker-steppe.pem`,
    key_file: `${cwd}/global-worker-steppe-key.pem`,
  };
  const config = { bind_addr: "127.0.0.1", tls: { http: true, rpc: true, verify_https_client: true, ...files } };
  writeFileSync(join(cwd, "worker.json"), JSON.stringify(config));
  const nats = await freePort();
  onTestFinished(() => releasePort(nats));
  const args = ["-config", join(cwd, "worker.json"), "-nats", `127.0.0.1:${nats}`, "-http-port", "0", "-log-json"];
  const worker = await startSteppe(["worker", ...args]);
  onTestFinished(() => worker.kill());
  const { port } = await worker.line(({ msg }) => msg === "serving metrics");

  const read = ["operator", "metrics", `-address=https://127.0.0.1:${port}`, `-ca-cert=${ca}`];
  const client = [`-client-cert=${cwd}/global-cli-steppe.pem`, `-client-key=${cwd}/global-cli-steppe-key.pem`];
  expect((await runSteppe([...read, ...client])).output).toContain("steppe.runtime.rss_bytes");
  expect((await runSteppe(read)).code).toBe(1);

  worker.signal("SIGHUP");
  await worker.line(({ msg }) => msg === "TLS certificates reloaded");
});
