// biome-ignore-all lint/suspicious/noTemplateCurlyInString: HCL interpolations
// What an operator puts around a real agent: plugins for volumes and secrets, a proxy, and a private authority.
import { once } from "node:events";
import { existsSync, mkdirSync, mkdtempSync, readFileSync, writeFileSync } from "node:fs";
import { createServer as createProxy, type Server } from "node:http";
import { createServer } from "node:https";
import { type AddressInfo, connect } from "node:net";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { createAuthority, openAuthority } from "@steppe/runtime/certificates";
import { removeTreeSync } from "@steppe/runtime/remove-tree";
import { afterAll, beforeAll, expect, test } from "vitest";
import { jobFile, NO_RETRY } from "../nomad-parity/job-file.ts";
import { call, type Json, watchUntil } from "../support/api.ts";
import { logOf, runJob } from "../support/job-runs.ts";
import type { Process } from "../support/process.ts";
import { startSteppe } from "../support/steppe.ts";
import { manage } from "./login-contract.ts";
import { logInByJwt, type Put, providerReplies } from "./provider.ts";

const VOLUME_PLUGIN = `#!/bin/sh
echo "$1 $DHV_VOLUME_NAME $DHV_PARAMETERS" >>"\${0%/*}.calls"
case $1 in
  fingerprint) echo '{"version": "1.2.3"}' ;;
  create) mkdir -p "$DHV_VOLUMES_DIR/x"; echo "{\\"path\\": \\"$DHV_VOLUMES_DIR/x\\", \\"bytes\\": $DHV_CAPACITY_MIN_BYTES}" ;;
  delete) rmdir "$DHV_CREATED_PATH" ;;
esac`;
const SECRET_PLUGIN = `#!/bin/sh\necho "{\\"result\\": {\\"key\\": \\"$2 for $NOMAD_JOB_ID\\"}}"`;
const ANYBODY = 'namespace "*" {\npolicy = "write"\ncapabilities = ["host-volume-write"]\n}\nnode { policy = "read" }';

let folder: string;
let agent: Process;
let http: string;
let put: Put;
let servers: Server[];
const tunnels: string[] = [];

const portOf = (server: Server): number => (server.address() as AddressInfo).port;

function write(path: string, text: string): string {
  mkdirSync(dirname(join(folder, path)), { recursive: true });
  writeFileSync(join(folder, path), text, { mode: 0o755 });
  return join(folder, path);
}

/** `files.test` exists only behind the proxy, with a certificate of a private authority. */
async function startSiteAndProxy(): Promise<void> {
  const { cert, key } = await createAuthority("private", 1);
  write("ca.pem", cert);
  const signed = await (await openAuthority(cert, key)).sign({
    commonName: "files.test",
    dnsNames: ["files.test"],
    ipAddresses: [],
    days: 1,
  });
  const replies = await providerReplies("");
  const site = createServer(signed, ({ url }, response) =>
    response.end(url === "/jwks" ? JSON.stringify(replies[url]) : "fetched\n"),
  );
  const proxy = createProxy().on("connect", ({ url = "" }, socket) => {
    tunnels.push(url);
    socket.write("HTTP/1.1 200 OK\r\n\r\n");
    const onward = connect(portOf(site), "127.0.0.1").on("error", () => socket.destroy());
    socket
      .on("error", () => onward.destroy())
      .pipe(onward)
      .pipe(socket);
  });
  servers = [proxy, site];
  await Promise.all(servers.map((it) => once(it.listen(0, "127.0.0.1"), "listening")));
}

async function start(): Promise<void> {
  const config = write(
    "agent.hcl",
    'client {\nartifact { set_environment_variables = "HTTPS_PROXY,SSL_CERT_FILE" }\n}',
  );
  const proxy = `http://127.0.0.1:${portOf(servers[0] as Server)}`;
  const env = { HTTPS_PROXY: proxy, https_proxy: proxy, SSL_CERT_FILE: join(folder, "ca.pem") };
  const flags = ["-dev", "-acl-enabled", "-log-json", "-http-port=0", "-rpc-port=0"];
  agent = await startSteppe(["agent", ...flags, "-config", config, "-data-dir", join(folder, "data")], env);
  http = `http://${(await agent.line(({ msg }) => msg === "agent started")).http}`;
}

beforeAll(async () => {
  folder = mkdtempSync(join(tmpdir(), "steppe-settings-"));
  write("data/host_volume_plugins/sized", VOLUME_PLUGIN);
  write("data/common_plugins/secrets/own", SECRET_PLUGIN);
  await startSiteAndProxy();
  await start();
  put = await manage(http);
  await put("/v1/acl/policy/anonymous", { Name: "anonymous", Rules: ANYBODY });
});
afterAll(async () => {
  await agent?.stop();
  for (const server of servers) server.close().closeAllConnections();
  removeTreeSync(folder);
});

async function outputOf(id: string, task: string, script: string): Promise<string> {
  return await logOf(
    http,
    await runJob(http, jobFile({ id, type: "batch", group: NO_RETRY, task, script }), "complete"),
    "\n",
  );
}

test("an artifact and a login's keys come through the proxy", async () => {
  expect(await outputOf("fetch", 'artifact { source = "https://files.test/a.txt" }', "cat local/a.txt")).toBe(
    "fetched\n",
  );
  expect(await logInByJwt(put, { JWKSURL: "https://files.test/jwks" })).toMatchObject({ status: 200 });
  expect(tunnels).toEqual(["files.test:443", "files.test:443"]);
});

test("a secret block reads from a plugin", async () => {
  const task = 'secret "s" {\nprovider = "own"\npath = "db"\n}\nenv { KEY = "${secret.s.key}" }';
  expect(await outputOf("shop", task, "echo $KEY")).toBe("db for shop\n");
});

test("a volume's plugin creates it, restores it when the agent starts, and deletes it", async () => {
  const sizes = { RequestedCapacityMinBytes: 5, RequestedCapacityMaxBytes: 9 };
  const created = await call("PUT", `${http}/v1/volume/host/create`, {
    Volume: { Name: "v", PluginID: "sized", Parameters: { a: "b" }, ...sizes },
  });
  expect(created.body).toMatchObject({ Volume: { CapacityBytes: 5, State: "ready" } });
  const { ID, HostPath } = created.body.Volume;
  await agent.stop();
  await start();
  await watchUntil(`${http}/v1/volumes?type=host`, ([it]: Json[]) => it?.State === "ready");
  expect(await call("DELETE", `${http}/v1/volume/host/${ID}`)).toMatchObject({ status: 200 });
  expect(existsSync(HostPath)).toBe(false);
  const calls = readFileSync(join(folder, "data/host_volume_plugins.calls"), "utf8").trim().split(/ *\n/);
  expect(calls).toEqual([
    "fingerprint",
    'create v {"a":"b"}',
    "fingerprint",
    'create v {"a":"b"}',
    'delete v {"a":"b"}',
  ]);
});
