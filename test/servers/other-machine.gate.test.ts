// What a caller on another machine gets without credentials. The agents run in a network namespace of their own, at the
// far end of a cable from this test. Needs `scripts/isolated.sh`.
import { execFileSync } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { Agent } from "node:https";
import { connect } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { nodeTransport, rawRequest } from "@steppe/api-client";
import { steppeCommand } from "@steppe/cluster/internal";
import { request } from "@steppe/cluster/testing";
import { silentLogger } from "@steppe/model";
import { AclBootstrapRequest } from "@steppe/proto";
import { createChannels, createServerClient } from "@steppe/rpc";
import { createClock } from "@steppe/runtime";
import { createAuthority } from "@steppe/runtime/certificates";
import { DEADLINE_MS, eventually } from "@steppe/runtime/internal";
import { afterAll, beforeAll, expect, onTestFinished, test } from "vitest";
import { Process } from "../support/process.ts";

const MACHINE = "agents";
const [HERE, THERE] = ["192.0.2.1", "192.0.2.2"];
const [SERVER, NODE] = [`http://${THERE}:4646`, `http://${THERE}:5646`];

const ip = (line: string) => execFileSync("ip", line.split(" "), { encoding: "utf8" });
const folder = mkdtempSync(join(tmpdir(), "steppe-machine-"));

beforeAll(() => {
  // scripts/isolated.sh sets this variable.
  if (process.env.STEPPE_DOCKER_HOME === undefined)
    throw new Error("this adds network interfaces: run it under scripts/isolated.sh");
  ip(`netns add ${MACHINE}`);
  ip(`link add cable type veth peer name cable netns ${MACHINE}`);
  ip(`address add ${HERE}/24 dev cable`);
  ip(`-n ${MACHINE} address add ${THERE}/24 dev cable`);
  for (const link of ["link set cable", `-n ${MACHINE} link set cable`, `-n ${MACHINE} link set lo`]) ip(`${link} up`);
});

afterAll(() => {
  ip(`netns delete ${MACHINE}`);
  rmSync(folder, { recursive: true, force: true });
});

/** Starts an agent on the far machine, until the test ends. */
async function launch(name: string, flags: readonly string[], hcl = ""): Promise<Process> {
  const file = join(folder, `${name}.hcl`);
  writeFileSync(file, `data_dir = "${join(folder, name)}"\n${hcl}\n`);
  const command = [...(await steppeCommand()), "agent", "-log-json", "-config", file, ...flags];
  const agent = new Process(name, "ip", ["netns", "exec", MACHINE, ...command], { env: { XDG_STATE_HOME: folder } });
  onTestFinished(async () => void (await agent.stop()));
  return agent;
}

const started = (agent: Process) => agent.line(({ msg }) => msg === "agent started");

/** The local `address:port` of every TCP and UDP socket that listens on the far machine. */
function listeners(): string[] {
  const lines = ip(`netns exec ${MACHINE} ss -Hlntu`).trim().split("\n");
  return lines.map((line) => line.split(/\s+/)[4] ?? "");
}

async function expectAllClosed(): Promise<void> {
  for (const listener of listeners()) {
    expect(listener).toMatch(/^127\.0\.0\.1:/);
    const socket = connect(Number(listener.split(":")[1]), THERE);
    // A refusal, unlike a timeout, shows that the machine is reachable.
    await expect(once(socket, "connect")).rejects.toMatchObject({ code: "ECONNREFUSED" });
  }
}

test("every port of a default agent is closed", async () => {
  await started(await launch("default", ["-server", "-client"]));
  expect(listeners()).toEqual(expect.arrayContaining(["127.0.0.1:4646", "127.0.0.1:4647"]));
  await expectAllClosed();
});

test("every port of a default server that runs NATS is closed", async () => {
  await launch("replicated", ["-server", "-bootstrap-expect", "3"]);
  const ports = [4646, 4647, 4648].map((port) => expect.stringMatching(`:${port}$`));
  await eventually(() => expect(listeners()).toEqual(expect.arrayContaining(ports)));
  await expectAllClosed();
});

const authority = await createAuthority("authority", 1);
const sign = (role: string) => {
  const name = `${role}.global.steppe`;
  return authority.sign({ commonName: name, dnsNames: [name], ipAddresses: [THERE], days: 1 });
};

async function tlsBlock(role: string, ...options: string[]): Promise<string> {
  const { cert, key } = await sign(role);
  const files = Object.entries({ ca: authority.cert, cert, key }).map(([name, text]) => {
    writeFileSync(join(folder, `${role}-${name}.pem`), text);
    return `${name}_file = "${join(folder, `${role}-${name}.pem`)}"`;
  });
  return ["tls {", "rpc = true", ...options, ...files, "}"].join("\n");
}

test("a secured server lets another machine bootstrap with a client certificate", async () => {
  const tls = await tlsBlock("server", "http = true", "verify_https_client = true");
  await started(await launch("secured", ["-server", "-acl-enabled", "-bind", THERE], tls));
  const [ca, user] = [authority.cert, await sign("cli")];
  const bootstrap = (agent: Agent) =>
    rawRequest(nodeTransport({ agent }), "PUT", `https://${THERE}:4646/v1/acl/bootstrap`);
  await expect(bootstrap(new Agent({ ca }))).rejects.toThrow();
  expect(await bootstrap(new Agent({ ca, cert: user.cert, key: user.key }))).toMatchObject({ status: 200 });
});

test("a secured node does not pass another machine on to a server without ACLs", async () => {
  await started(await launch("behind", ["-server"], await tlsBlock("server")));
  const flags = ["-client", "-servers", "127.0.0.1:4647", "-acl-enabled", "-http-port", "5646"];
  await started(await launch("in-front", flags, await tlsBlock("client")));
  await eventually(async () =>
    expect(await request("GET", `${NODE}/v1/jobs`)).toMatchObject({
      status: 403,
      text: expect.stringContaining("The servers have ACLs off"),
    }),
  );
});

test("agents that are open to the network check Host, and once ACLs are on, tokens and the bootstrap secret", async () => {
  const secret = "5e1c2c1a-7d0b-4a56-9a53-0d1b6c0e7f11";
  const open = 'insecure = true\nbind_addr = "0.0.0.0"';
  const status = async (url: string, headers = {}) => (await request("GET", url, undefined, { headers })).status;
  const client = `client {\n enabled = true\n servers = ["127.0.0.1:4647"]\n}`;
  const node = await launch("node", ["-http-port", "5646"], `${open}\n${client}`);
  await node.line(({ msg }) => msg === "HTTP listens");
  expect(await request("PUT", `${NODE}/v1/agent/reload`)).toMatchObject({
    status: 500,
    text: expect.stringContaining("cannot tell whether the request needs an ACL token"),
  });

  const server = await launch("server", ["-server"], open);
  await Promise.all([started(server), started(node)]);
  for (const url of [SERVER, NODE]) {
    expect(await status(`${url}/v1/agent/self`)).toBe(200);
    expect(await status(`${url}/v1/jobs`, { Host: "page.example:4646" })).toBe(403);
  }
  await server.stop();
  expect(await status(`${NODE}/v1/agent/self`)).toBe(200);

  await started(
    await launch("server", ["-server"], `${open}\nacl {\n enabled = true\n replication_token = "${secret}"\n}`),
  );
  await eventually(async () => expect(await status(`${NODE}/v1/agent/self`)).toBe(403));
  expect(await status(`${SERVER}/v1/regions`, { Host: "steppe.example:4646" })).toBe(200);

  const refusal = expect.stringContaining("acl.bootstrap_secret");
  for (const url of [SERVER, NODE]) {
    expect(await request("PUT", `${url}/v1/acl/bootstrap`)).toMatchObject({ status: 403, text: refusal });
  }
  const channels = createChannels({ clock: createClock(), logger: silentLogger });
  onTestFinished(() => channels.close());
  const { acl } = createServerClient(() => [`${THERE}:4647`], "global", channels);
  const call = { signal: AbortSignal.timeout(DEADLINE_MS), timeoutMs: DEADLINE_MS };
  await expect(acl.bootstrap(AclBootstrapRequest.create({ NeedsSecret: false }), call)).rejects.toMatchObject({
    code: "permission-denied",
    message: refusal,
  });
  expect(await request("PUT", `${NODE}/v1/acl/bootstrap`, { BootstrapSecret: secret })).toMatchObject({ status: 200 });
  expect(await status(`${NODE}/v1/agent/self`, { "X-Nomad-Token": secret })).toBe(200);
});
