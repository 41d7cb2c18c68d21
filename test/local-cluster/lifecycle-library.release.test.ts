// How a cluster of the library starts and ends.
import { spawnSync } from "node:child_process";
import { existsSync, globSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Cluster, ContainerCluster, request, startDaemon } from "@steppe/cluster";
import { identify, isRunning } from "@steppe/cluster/internal";
import { DEADLINE_MS, until } from "@steppe/runtime/internal";
import { afterEach, beforeEach, expect, test } from "vitest";
import { mockTaskJob } from "../support/jobs.ts";

const SMALL = { regions: ["us"], natsNodes: 0 } as const;
let logFolder: string;

beforeEach(() => {
  logFolder = mkdtempSync(join(tmpdir(), "steppe-logs-"));
});
afterEach(() => rmSync(logFolder, { recursive: true, force: true }));

const keptLogs = () => globSync("*/us-server-1.log", { cwd: logFolder });

/** Starts a cluster in a child process, runs the code there, and checks that only the logs remain. */
async function runScript(code: string): Promise<{ status: number | null; stderr: string }> {
  const script = `
    import { Cluster } from "@steppe/cluster";
    const cluster = await Cluster.start(${JSON.stringify({ ...SMALL, clients: 0, logFolder })});
    console.log(JSON.stringify([cluster.folder, cluster.parts[0].pid]));
    ${code}`;
  const options = { env: { ...process.env, VITEST: undefined }, encoding: "utf8", timeout: DEADLINE_MS } as const;
  const { status, stdout, stderr } = spawnSync(process.execPath, ["-e", script], options);
  const [folder, pid] = JSON.parse(stdout.split("\n", 1)[0] ?? "");
  await until("the cluster is gone", () => !existsSync(folder) && !isRunning(identify(pid)));
  expect(keptLogs()).toHaveLength(1);
  return { status, stderr };
}

test("addresses survive a restart and a crash; with ACLs enabled by config, jobs run or report why not", async () => {
  const options = { "driver.raw_exec.enable": "true", "driver.mock_driver.enable": "true" };
  const config = () => ({ acl: { enabled: true }, client: { options } });
  await using cluster = await Cluster.start({ ...SMALL, logFolder, config });
  const us = cluster.region("us");
  cluster.token = (await us.request<{ SecretID: string }>("PUT", "/v1/acl/bootstrap")).body.SecretID;
  const before = cluster.parts.map(({ http }) => http);
  await cluster.restart("us");
  await cluster.ready();
  for (const http of before) expect((await request("GET", `${http}/v1/regions`)).status).toBe(200);
  const [node] = (await us.request<{ ID: string }[]>("GET", "/v1/nodes")).body;
  const { body } = await us.request<{ HTTPAddr: string }>("GET", `/v1/node/${node?.ID}`);
  expect(`http://${body.HTTPAddr}`).toBe(before[1]);

  const group = { Update: { MinHealthyTime: 1e8 }, Services: [{ Name: "web", Provider: "nomad" }] };
  const broken = mockTaskJob("broken", { driver: "raw_exec", config: { command: "/bin/nope" } });
  await Promise.all([
    cluster.run(mockTaskJob("web", { group })),
    expect(cluster.run(broken)).rejects.toThrow(/^job broken has failed:.*Driver Failure: .*\/bin\/nope/s),
  ]);
  expect(await cluster.service("web")).toMatchObject([{ region: "us", node: "us/client-1" }]);

  await cluster.crash("us");
  expect(us.http).toBe(before[0]);
  expect(() => us.request("GET", "/v1/jobs")).toThrow("no server in us is running");
});

test("a new cluster cannot replace a suspended one, which is restored at its configured HTTP address", async () => {
  const folder = join(logFolder, "cluster");
  await using first = await Cluster.start({ ...SMALL, clients: 0, folder, logFolder });
  await first.suspend();
  await expect(Cluster.start({ ...SMALL, folder })).rejects.toThrow("contains a suspended cluster");
  await expect(ContainerCluster.start({ ...SMALL, folder })).rejects.toThrow("contains a suspended cluster");
  await expect(startDaemon(folder, [])).rejects.toThrow("contains a suspended cluster");

  const port = Number(new URL(first.process("us/server-1").http).port);
  const state = JSON.parse(JSON.stringify(first.state(), (key, value) => (key === "httpPort" ? undefined : value)));
  const config = () => ({ bind_addr: "0.0.0.0", insecure: true, ports: { http: port } });
  await using cluster = await Cluster.restore(folder, state, { config, logFolder });
  expect(new URL(cluster.region("us").http).port).toBe(String(port));
  const ask = () => request("GET", `http://127.0.0.2:${port}/v1/regions`);
  expect((await ask()).status).toBe(200);
  await cluster.apply("api-reset us");
  await expect(ask()).rejects.toThrow();
});

test.for([false, true])("an address beyond loopback needs insecure, with network = %s", async (network) => {
  const config = () => ({ bind_addr: "0.0.0.0" });
  await expect(Cluster.start({ ...SMALL, clients: 0, logFolder: false, network, config })).rejects.toThrow(
    "0.0.0.0 is not a loopback address",
  );
});

test("a failed start says where its logs are", async () => {
  const config = (): Record<string, unknown> => ({ ports: { rpc: "none" } });
  await expect(Cluster.start({ ...SMALL, clients: 0, logFolder, config })).rejects.toThrow(logFolder);
  expect(keptLogs()).toHaveLength(1);
});

test("after close the process exits, and prints nothing about logs", async () => {
  const code = "cluster.ledger.startWriting(); await cluster.close()";
  expect(await runScript(code)).toEqual({ status: 0, stderr: expect.not.stringContaining(logFolder) });
});

test.for([
  ["an uncaught error", "throw new Error()"],
  [
    "a failure in node:test",
    '(await import("node:test")).test(async () => { await cluster.close(); throw new Error() })',
  ],
] as const)("%s says where the logs are", async ([, code]) => {
  expect(await runScript(code)).toEqual({ status: 1, stderr: expect.stringContaining(logFolder) });
});

test("a process that is killed leaves only logs", async () => {
  expect((await runScript('process.kill(process.pid, "SIGKILL")')).status).toBeNull();
});
