// Agents and workers whose certificates end while they run.
import { writeFileSync } from "node:fs";
import { createAuthority } from "@steppe/runtime/certificates";
import { eventually } from "@steppe/runtime/internal";
import { expect, onTestFinished, test } from "vitest";
import { call, type Json } from "../support/api.ts";
import { type Machine, Machines } from "../support/machines.ts";
import { writeCertificate } from "../support/short-certificates.ts";
import { runSteppe, startSteppe } from "../support/steppe.ts";
import { logged } from "./replicated.ts";

const authority = await createAuthority("ca", 10);
const HOUR = 3600;

async function health({ http }: Machine): Promise<[number, Json]> {
  const { status, text } = await call("GET", `${http}/v1/agent/health`);
  return [status, JSON.parse(text)];
}

async function tlsBlock({ file }: Machine, role: string, seconds: number, use = "rpc"): Promise<string> {
  return `tls {\n${use} = true\n${await writeCertificate(authority, `${role}.global.steppe`, seconds, file)}}`;
}

test("a server starts with an expired certificate, is healthy after a reload, and warns before the next end", async () => {
  await using machines = new Machines();
  const server = await machines.add("server");
  server.configure("global", 1, [], await tlsBlock(server, "server", -10));
  await server.start();
  await logged(server, "the agent's certificate expired at");
  expect(await health(server)).toEqual([500, { server: { ok: false, message: expect.stringContaining("expired") } }]);
  const { output } = await runSteppe(["operator", "autopilot", "health", "-address", server.http]);
  expect(output).toMatch(/Healthy += false.*Expiring Certificates\nserver.global: the agent's certificate expired/s);

  await tlsBlock(server, "server", HOUR);
  server.process.signal("SIGHUP");
  await eventually(async () => expect(await health(server)).toEqual([200, { server: { ok: true, message: "ok" } }]));

  await tlsBlock(server, "server", 6);
  server.process.signal("SIGHUP");
  const warning = { ok: true, message: expect.stringContaining("the agent's certificate expires at") };
  await eventually(async () => expect(await health(server)).toEqual([200, { server: warning }]));
  const { text } = await call("GET", `${server.http}/v1/metrics?format=prometheus`);
  expect(text).toMatch(/^steppe_certificate_expiring\{.*certificate="agent".*\} 1$/m);
  expect(text).toMatch(/^steppe_certificate_expiring\{.*certificate="ca".*\} 0$/m);
});

test("a node with an expired certificate says why it cannot register, and does after a reload", async () => {
  await using machines = new Machines();
  const [server, node] = [await machines.add("server"), await machines.add("node")];
  server.configure("global", 1, [], await tlsBlock(server, "server", HOUR));
  const client = `client {\nenabled = true\nservers = ["127.0.0.1:${server.ports.rpc}"]\n}`;
  node.configure("global", 1, [], `server { enabled = false }\n${client}\n${await tlsBlock(node, "client", -10)}`);
  await server.start();
  const { err } = await (await node.launch()).line(({ msg }) => msg.includes("node registration failed"));
  expect(err).toMatchObject({ message: expect.stringContaining("the agent's certificate expired at") });
  expect(await health(node)).toEqual([500, { client: { ok: false, message: expect.stringContaining("expired") } }]);
  await tlsBlock(node, "client", HOUR);
  node.process.signal("SIGHUP");
  await logged(node, "agent started");
});

test("a worker reports the certificate with which it connects to NATS", async () => {
  await using machines = new Machines();
  const { file, ports } = await machines.add("worker");
  const files = await writeCertificate(authority, "worker.global.steppe", -10, file);
  writeFileSync(file, `nats {\nservers = ["tls://127.0.0.1:${ports.serf}"]\ntls {\n${files}}\n}\n`);
  const worker = await startSteppe(["worker", "-config", file, "-http-port", "0", "-log-json"]);
  onTestFinished(() => worker.kill());
  const { port } = await worker.line(({ msg }) => msg === "serving metrics");
  await worker.line(({ msg }) => msg.includes("the certificate of nats.tls expired at"));
  const { text } = await call("GET", `http://127.0.0.1:${port}/v1/metrics?format=prometheus`);
  expect(text).toMatch(/^steppe_certificate_expiry_seconds\{.*certificate="nats".*\} -\d+$/m);
});

test("if the certificate lacks the address, the CLI suggests a -tls-server-name that works", async () => {
  await using machines = new Machines();
  const server = await machines.add("server");
  server.configure("global", 1, [], await tlsBlock(server, "server", HOUR, "http"));
  await server.start();
  const members = [
    "server",
    "members",
    `-address=https://127.0.0.1:${server.ports.http}`,
    `-ca-cert=${server.file}.ca.pem`,
  ];
  const [advice = ""] = /-tls-server-name [\w.]+/.exec((await runSteppe(members)).output) ?? [];
  expect(await runSteppe([...members, ...advice.split(" ")])).toMatchObject({ code: 0 });
  expect(advice).toBe("-tls-server-name server.global.steppe");
});
