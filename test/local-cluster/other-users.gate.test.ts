// What another user of the machine can do to a local cluster. That user is `nobody`, so these tests need root.
import { execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { chmodSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { createServer, request as httpRequest } from "node:http";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { promisify } from "node:util";
import { Cluster, type ClusterStatus, NO_TASK, request } from "@steppe/cluster";
import { steppeCommand } from "@steppe/cluster/internal";
import { DEADLINE_MS, until } from "@steppe/runtime/internal";
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from "vitest";
import { mockTaskJob } from "../support/jobs.ts";

const run = promisify(execFile);
const [COMMAND = "", ...FIRST] = await steppeCommand();
const NOBODY = { uid: 65534, gid: 65534, cwd: "/", env: { PATH: process.env.PATH } };
const GRPC = "--http2-prior-knowledge -H 'content-type: application/grpc' -X POST";
const GRPC_METHOD = "/steppe.v1.NodeAgents/UpdateAllocations";
const OUTPUT = "what the task printed";

type Status = ClusterStatus & { readonly controlUrl: string; readonly token?: string };

/** What the shell command prints, however it exits. */
async function asNobody(command: string): Promise<string> {
  return (await run("bash", ["-c", `${command}; true`], NOBODY)).stdout.trim();
}

async function asOwner(command: string): Promise<string> {
  return (await run("bash", ["-c", `${command}; true`])).stdout.trim();
}

function httpStatus(flags: string, as = asNobody): Promise<string> {
  return as(`curl -s -m ${DEADLINE_MS / 1000} -o /dev/null -w '%{http_code}' ${flags}`);
}

/** How many of the process's ports serve the user, over HTTP or gRPC. */
async function servingPorts(pid: number | undefined, as: typeof asOwner): Promise<number> {
  const serves = async (port: string): Promise<boolean> =>
    (await httpStatus(`http://127.0.0.1:${port}/v1/jobs`, as)) === "200" ||
    (await httpStatus(`${GRPC} http://127.0.0.1:${port}${GRPC_METHOD}`, as)) === "200";
  return (await Promise.all((await listeningPorts(pid)).map(serves))).filter(Boolean).length;
}

/** A cluster in the background whose directory anybody may enter, with a task that serves HTTP on an undeclared port. */
function useCluster(...flags: readonly string[]) {
  const dir = mkdtempSync(join(tmpdir(), "steppe-users-"));
  const folder = join(dir, "cluster");
  const steppe = (verb: string, ...args: readonly string[]) =>
    run(COMMAND, [...FIRST, "cluster", verb, "-dir", folder, ...args]);
  const it = { folder, steppe, status: {} as Status, task: "", declaredPort: 0 };
  beforeAll(async () => {
    chmodSync(dir, 0o755);
    it.status = JSON.parse((await steppe("up", "-json", "-regions", "us", "-http-port", "0", ...flags)).stdout);
    const script = `console.log("${OUTPUT}");
      const server = http.createServer((_, response) => response.end("served"));
      server.listen(0, "127.0.0.1", () => 
        fs.writeFileSync("${dir}/ports", [server.address().port, process.env.NOMAD_PORT_declared].join()))`;
    const config = { command: process.execPath, args: ["-e", script] };
    const group = { Networks: [{ DynamicPorts: [{ Label: "declared" }] }] };
    const Job = mockTaskJob("web", { driver: "raw_exec", config, group });
    const headers = { "X-Nomad-Token": it.status.token ?? "" };
    await request("PUT", `${partsOf(it.status, "server")[0]?.http}/v1/jobs`, { Job }, { headers });
    const ports = await until("the task listens", () => readFileSync(`${dir}/ports`, "utf8") || false);
    it.task = `127.0.0.1:${ports.split(",")[0]}`;
    it.declaredPort = Number(ports.split(",")[1]);
  });
  afterAll(async () => {
    await steppe("down").finally(() => rmSync(dir, { recursive: true }));
  });
  return it;
}

/** Resolves with the address. */
async function serve(body: string, port: number): Promise<string> {
  const server = createServer((_, response) => response.end(body));
  onTestFinished(() => void server.close());
  await once(server.listen(port, "127.0.0.1"), "listening");
  return `127.0.0.1:${(server.address() as AddressInfo).port}`;
}

function partsOf({ regions }: Status, role: string) {
  return regions.flatMap(({ parts }) => parts).filter((it) => it.role === role);
}

async function listeningPorts(pid: number | undefined): Promise<string[]> {
  const { stdout } = await run("ss", ["-Hltnp"]);
  return [...stdout.matchAll(new RegExp(`^LISTEN\\s+\\d+\\s+\\d+\\s+\\S+:(\\d+) .*pid=${pid},`, "gm"))].map(
    ([, port = ""]) => port,
  );
}

describe("with access control", () => {
  const cluster = useCluster("-acl", "-servers", "1", "-end-with", String(process.pid));

  test("the control API requires the token in a header, from the owner", async () => {
    const { controlUrl, token } = cluster.status;
    for (const flags of ["", "-H 'X-Nomad-Token: wrong'", "-H 'Origin: http://localhost:3000'"]) {
      expect(await httpStatus(`${flags} ${controlUrl}/v1/cluster`, asOwner)).toBe("403");
      expect(await httpStatus(`${flags} -d heal ${controlUrl}/v1/operations`, asOwner)).toBe("403");
      expect(await httpStatus(`${flags} -X POST ${controlUrl}/v1/logs`, asOwner)).toBe("403");
      expect(await httpStatus(`${flags} -X POST ${controlUrl}/v1/down`, asOwner)).toBe("403");
    }
    expect(await httpStatus(`${controlUrl}/v1/events?token=${token}`, asOwner)).toBe("403");
    expect(await httpStatus(`-H 'X-Nomad-Token: ${token}' ${controlUrl}/v1/cluster`, asOwner)).toBe("200");
    expect(await httpStatus(`-H 'X-Nomad-Token: ${token}' ${controlUrl}/v1/cluster`)).toBe("403");
  });

  test("a tunnel requires the token", async () => {
    const { controlUrl, token } = cluster.status;
    const through = (flags: string) =>
      asOwner(`curl -s -w ' %{http_connect}' -p -x ${controlUrl} ${flags} http://${cluster.task}/`);

    expect(await through("")).toBe("407");
    expect(await through(`--proxy-user :${token}`)).toBe("served 200");
    expect(await through(`--proxy-header 'X-Nomad-Token: ${token}'`)).toBe("served 200");
  });

  test("the process of -end-with needs no token, but its children and the owner's other processes do", async () => {
    const { controlUrl } = cluster.status;
    expect((await request("GET", `${controlUrl}/v1/cluster`)).status).toBe(200);
    const connecting = httpRequest(controlUrl, { method: "CONNECT", path: cluster.task }).end();
    const [{ statusCode }, tunnel] = await once(connecting, "connect");
    tunnel.destroy();
    expect(statusCode).toBe(200);
    expect((await run("curl", ["-s", `${controlUrl}/v1/cluster`])).stdout).toContain("send its management token");
  });

  test("the owner's commands work", async () => {
    expect((await cluster.steppe("heal")).stderr).toBe("");
    expect((await cluster.steppe("exec", "echo", "ran")).stdout).toBe("ran\n");
  });

  test("gRPC does not answer without a certificate", async () => {
    for (const { rpc } of partsOf(cluster.status, "server")) {
      expect(await httpStatus(`${GRPC} http://${rpc}${GRPC_METHOD}`, asOwner)).toBe("000");
      expect(await httpStatus(`${GRPC} -k https://${rpc}${GRPC_METHOD}`, asOwner)).toBe("000");
    }
  });

  test("no command line has a secret, and no readable file has a secret or a log", async () => {
    const { controlUrl, token = "" } = cluster.status;
    await request("POST", `${controlUrl}/v1/logs`, undefined, { headers: { "X-Nomad-Token": token } });
    const { nats } = JSON.parse(readFileSync(join(cluster.folder, "us/server-1/agent.json"), "utf8"));
    const commandLines = await asNobody("ps -eww -o args");
    const readable = await asNobody(`cd ${cluster.folder} && find . -type f -readable 2>/dev/null`);

    expect(commandLines).toContain("nats-server");
    for (const secret of [token, nats.password]) expect(commandLines).not.toContain(secret);
    // These files hold only names, ports and PIDs.
    const harmless = /^\.\/(\.steppe-cluster|\.doors\/\d+|us\/[\w-]+\/process\.json)$/;
    expect(readable.split("\n").filter((it) => !harmless.test(it))).toEqual([]);
  });
});

describe("without access control", () => {
  const cluster = useCluster("-servers", "1", "-nats-nodes", "3");

  test("the agents' own ports and the proxies serve the owner, and no other user", async () => {
    const { pid } = JSON.parse(readFileSync(join(cluster.folder, "cluster.json"), "utf8"));
    const [server, client] = ["server", "client"].map((role) => partsOf(cluster.status, role)[0]);
    const counts = (as: typeof asOwner) => Promise.all([server?.pid, client?.pid].map((it) => servingPorts(it, as)));

    expect([await counts(asOwner), await counts(asNobody)]).toEqual([
      [2, 1],
      [0, 0],
    ]);
    expect(await httpStatus(`${server?.http}/v1/jobs`, asOwner)).toBe("200");
    expect(await httpStatus(`${GRPC} http://${server?.rpc}${GRPC_METHOD}`, asOwner)).toBe("200");
    expect(await servingPorts(pid, asNobody)).toBe(0);
    expect(await asNobody(`curl -s ${server?.http}/v1/jobs`)).toContain("only the user who started it");
    const greeting = `exec 3<>/dev/tcp/${partsOf(cluster.status, "nats")[0]?.rpc.replace(":", "/")}; head -c4 <&3`;
    expect([await asOwner(greeting), await asNobody(greeting)]).toEqual(["INFO", ""]);
  });

  test("NATS admits neither a client nor a route", async () => {
    const ports = (await Promise.all(partsOf(cluster.status, "nats").map(({ pid }) => listeningPorts(pid)))).flat();
    expect(ports).toHaveLength(6);
    for (const port of ports) {
      const hello = String.raw`CONNECT {"verbose":false,"name":"other","cluster":"us"}\r\nPING\r\n`;
      const talk = `exec 3<>/dev/tcp/127.0.0.1/${port}; printf '${hello}' >&3; grep -aoEm1 '^(PONG|-ERR.*)' <&3`;
      expect(await asNobody(talk)).toBe("-ERR 'Authorization Violation'");
    }
  });

  test("the control API and its tunnels serve no other user", async () => {
    const { controlUrl } = cluster.status;

    expect(await httpStatus(`-d heal ${controlUrl}/v1/operations`)).toBe("403");
    expect(await asNobody(`curl -s -w '%{http_connect}' -p -x ${controlUrl} http://${cluster.task}/`)).toBe("403");
  });

  test("a task that runs as nobody can call the cluster, and gives no access to that user", async () => {
    const http = partsOf(cluster.status, "server")[0]?.http;
    const script = `curl -s -X PUT -d '{"Items":{"a":"b"}}' ${http}/v1/var/from-task; sleep 600`;
    const task = { User: "nobody" };
    const Job = mockTaskJob("caller", { driver: "raw_exec", config: { command: "sh", args: ["-c", script] }, task });
    await request("PUT", `${http}/v1/jobs`, { Job });

    await until("the task has written", async () => (await request("GET", `${http}/v1/var/from-task`)).status === 200);
    expect(await httpStatus(`${http}/v1/var/from-task`)).toBe("403");
  });

  test("a tunnel reaches a task, even while no agent runs, and nothing else", async () => {
    const bystander = await serve("private", 0);
    // Listen on the task's declared port from another process, as the Docker engine does.
    const published = await serve("published", cluster.declaredPort);
    const { controlUrl } = cluster.status;
    const through = (address: string) =>
      asOwner(`curl -s -w ' %{http_connect}' -p -x ${controlUrl} http://${address}/`);
    const server = partsOf(cluster.status, "server")[0];

    expect(await through(bystander)).toBe("502");
    expect(await through(server?.rpc ?? "")).toBe("502");
    expect(await httpStatus(`-d 'kill us' '${controlUrl}/v1/operations?observe=false'`, asOwner)).toBe("200");
    expect(await through(cluster.task)).toBe("served 200");
    expect(await through(published)).toBe("published 200");
    expect(await through(cluster.task.replace("127.0.0.1", "localhost"))).toBe("served 200");
  });

  test("a task's output stays private when it is saved, and when its node is wiped", async () => {
    const { controlUrl } = cluster.status;
    for (const operation of ["crash us/client-1", "wipe us/client-1"]) {
      expect(await httpStatus(`-d '${operation}' '${controlUrl}/v1/operations?observe=false'`, asOwner)).toBe("200");
    }
    expect(await httpStatus(`-X POST ${controlUrl}/v1/logs`, asOwner)).toBe("200");
    const search = `grep -rlx '${OUTPUT}' ${cluster.folder}`;

    expect((await run("sh", ["-c", search])).stdout).toMatch(/(?=.*\/saved\.logs\/)(?=.*\/wiped\.logs\/)/s);
    expect(await asNobody(`${search} 2>/dev/null`)).toBe("");
  });
});

test("nobody else can bootstrap access control before the cluster does", async () => {
  await using cluster = await Cluster.start({ regions: ["us"], natsNodes: 0, clients: 0, acl: true, logFolder: false });
  const server = cluster.process("us/server-1");
  await server.kill();
  await server.wipe();
  await server.start();
  const bootstrap = (BootstrapSecret?: string) =>
    request("PUT", `${server.http}/v1/acl/bootstrap`, { BootstrapSecret });

  expect(await bootstrap()).toMatchObject({ status: 400, text: expect.stringContaining("acl.bootstrap_secret") });
  expect((await bootstrap(cluster.token)).status).toBe(200);
});

test("a -dev agent serves no other user", async () => {
  const file = join(mkdtempSync(join(tmpdir(), "steppe-users-")), "ports.hcl");
  writeFileSync(file, "ports {\n  http = 0\n  rpc = 0\n}\n");
  const agent = spawn(COMMAND, [...FIRST, "agent", "-dev", "-config", file], { stdio: "ignore" });
  onTestFinished(async () => {
    agent.kill();
    await once(agent, "exit");
    rmSync(dirname(file), { recursive: true });
  });

  await until("HTTP and gRPC serve the owner", async () => (await servingPorts(agent.pid, asOwner)) === 2);
  expect(await servingPorts(agent.pid, asNobody)).toBe(0);
});

test("on a cluster's own network, other users reach no agent, and a tunnel neither NATS, nor gRPC, nor the host", async () => {
  await using cluster = await Cluster.start({
    regions: ["us"],
    servers: 1,
    network: true,
    logFolder: false,
  });
  const connect = (address: string, port = Number(address.split(":")[1])) =>
    cluster.connectToTask(address.split(":")[0] ?? "", port);
  const hub = cluster.state().network?.hub?.process.pid;

  expect([await servingPorts(hub, asOwner), await servingPorts(hub, asNobody)]).toEqual([2, 0]);
  for (const { rpc } of cluster.processes) await expect(connect(rpc)).rejects.toThrow(NO_TASK);
  await expect(connect(await serve("private", 0))).rejects.toThrow(NO_TASK);
  await expect(connect(cluster.process("us/client-1").rpc, 8080)).rejects.toThrow("ECONNREFUSED");
});
