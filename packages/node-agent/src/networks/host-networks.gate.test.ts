// Real networks of this machine, which only root can make.
import { execFileSync, spawn } from "node:child_process";
import { existsSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { freePort } from "@steppe/log/internal";
import { eventually } from "@steppe/runtime/internal";
import { afterAll, beforeAll, expect, onTestFinished, test } from "vitest";
import type { GroupNetworkRequest, NetworkManager } from "../drivers/driver.ts";
import { CniNetworks } from "./cni-networks.ts";
import { hostNetworks } from "./host-networks.ts";

const own = hostNetworks();
/** Ports on 127.0.0.1 need rules of their own, so the test's network namespace gets an ordinary address. */
const ADDRESS = "192.0.2.1";
const changeAddress = (verb: string) => void execFileSync("ip", ["address", verb, `${ADDRESS}/32`, "dev", "lo"]);
beforeAll(() => changeAddress("add"));
afterAll(() => changeAddress("del"));

function requestFor(allocId: string, mode: string, value: number): GroupNetworkRequest {
  const port = { label: "http", value, to: 8080, hostIp: ADDRESS, task: "", shared: false };
  const dns = { servers: [], searches: [], options: [] };
  return { allocId, nodeId: "n", mode, ports: [port], args: {}, hostname: "", dns };
}

/** `again` stands for a restarted agent, which finds the existing network. */
async function isServed(maker: NetworkManager, again: NetworkManager, mode: string): Promise<void> {
  const id = `${process.pid}-${mode.replace("/", "-")}`;
  const port = await freePort();
  const made = await maker.open(requestFor(id, mode, port));
  const args = [`--net=${made.namespace}`, "busybox", "httpd", "-f", "-p", "8080", "-h", "/usr/share"];
  const server = spawn("nsenter", args, { stdio: "ignore" });
  try {
    const status = async () => (await fetch(`http://${ADDRESS}:${port}/`)).status;
    await eventually(async () => expect(await status()).toBe(404));
    expect(await again.open(requestFor(id, mode, port))).toEqual(made);
  } finally {
    server.kill("SIGKILL");
    await maker.close(id);
  }
  expect(existsSync(made.namespace)).toBe(false);
  expect(execFileSync("iptables", ["-t", "nat", "-S"], { encoding: "utf8" })).not.toContain(id);
}

test("host networks: a host port is forwarded to the group's port, and closing cleans up", async () => {
  await isServed(own as NetworkManager, hostNetworks() as NetworkManager, "bridge");
});

test("host networks: mode none has only loopback, and no default route", async () => {
  const id = `${process.pid}-none`;
  const made = await (own as NetworkManager).open(requestFor(id, "none", 0));
  const routes = execFileSync("nsenter", [`--net=${made.namespace}`, "cat", "/proc/net/dev", "/proc/net/route"], {
    encoding: "utf8",
  });
  await (own as NetworkManager).close(id);
  expect([made.address, routes.match(/^ *\w+:/gm)?.map((it) => it.trim())]).toEqual(["", ["lo:"]]);
  expect(routes).not.toMatch(/\t00000000\t/);
});

test("CNI plugins forward a host port, for the node's bridge and for an operator's network", async () => {
  const configDir = mkdtempSync(join(tmpdir(), "steppe-cni-"));
  onTestFinished(() => rmSync(configDir, { recursive: true }));
  const cni = own && new CniNetworks({ path: "/opt/cni/bin:/usr/lib/cni", configDir }, own);
  const ipam = { type: "host-local", subnet: "10.213.7.0/24", routes: [{ dst: "0.0.0.0/0" }] };
  const plugins = [
    { type: "ptp", ipMasq: true, ipam },
    { type: "portmap", capabilities: { portMappings: true } },
  ];
  writeFileSync(join(configDir, "own.conflist"), JSON.stringify({ cniVersion: "1.0.0", name: "own", plugins }));
  expect(cni?.modes).toEqual(["cni/own"]);
  const maker = () => cni?.on(own as NetworkManager) as NetworkManager;
  for (const mode of ["bridge", "cni/own"]) await isServed(maker(), maker(), mode);
});
