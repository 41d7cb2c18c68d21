// Creates group networks with the host's ip(8) and iptables(8), for tasks that need no container engine.
//
// Each network is a namespace with an address on a shared bridge. Its iptables rules are tagged with the allocation ID
// for later removal. The namespace is named after that ID too, so that a restarted agent finds it.
import { execFile } from "node:child_process";
import { existsSync, writeFileSync } from "node:fs";
import { promisify } from "node:util";
import { createMutex } from "@steppe/concurrency";
import type { GivenPort } from "@steppe/model";
import type { GroupNetwork, GroupNetworkRequest, NetworkManager } from "../drivers/driver.ts";

export const BRIDGE = "steppe";
/** 172.26.64.0/20, as in Nomad. */
const SUBNET = { prefix: [172, 26], first: 64, count: 16, bits: 20 } as const;
const GATEWAY = "172.26.64.1";
export const RANGE = "172.26.64.0/20";
const LOOPBACK = "127.0.0.0/8";
const CHAIN = "STEPPE-PORTS";

/** Undefined where the agent is not root, or the machine lacks the tools. */
export function hostNetworks(): HostNetworks | undefined {
  const tools = ["ip", "iptables"].every((tool) => ["/usr/sbin", "/sbin"].some((dir) => existsSync(`${dir}/${tool}`)));
  return tools && process.platform === "linux" && process.getuid?.() === 0 ? new HostNetworks() : undefined;
}

export class HostNetworks implements NetworkManager {
  /** Serializes changes, because a free address is chosen by inspecting the existing namespaces. */
  readonly #inOrder = createMutex();

  open(request: GroupNetworkRequest): Promise<GroupNetwork> {
    return this.#inOrder(() => open(request));
  }

  close(allocId: string): Promise<void> {
    return this.#inOrder(() => close(allocId));
  }

  /** Creates the bridge if it is missing, and adds any of its iptables rules that are missing. */
  makeBridge(): Promise<void> {
    return this.#inOrder(makeBridge);
  }
}

async function open({ allocId, mode, ports }: GroupNetworkRequest): Promise<GroupNetwork> {
  const name = namespaceOf(allocId);
  const known = existsSync(`/run/netns/${name}`) ? await addressIn(name) : undefined;
  if (known !== undefined && (known !== "" || mode === "none")) return networkOf(name, known);
  await close(allocId);
  try {
    await run("ip", "netns", "add", name);
    await run("ip", "-n", name, "link", "set", "lo", "up");
    if (mode === "none") return networkOf(name, "");
    await makeBridge();
    const address = await freeAddress(allocId);
    const outside = `st${allocId.replaceAll("-", "").slice(0, 12)}`;
    await run("ip", "link", "add", outside, "type", "veth", "peer", "name", "eth0", "netns", name);
    await run("ip", "link", "set", outside, "master", BRIDGE, "up");
    await run("ip", "-n", name, "addr", "add", `${address}/${SUBNET.bits}`, "dev", "eth0");
    await run("ip", "-n", name, "link", "set", "eth0", "up");
    await run("ip", "-n", name, "route", "add", "default", "via", GATEWAY);
    if (ports.some(({ hostIp }) => hostIp.startsWith("127."))) await routeLoopback();
    for (const port of ports) await forwardPort(port, address, allocId);
    return networkOf(name, address);
  } catch (error) {
    await close(allocId);
    throw error;
  }
}

async function close(allocId: string): Promise<void> {
  const name = namespaceOf(allocId);
  if (!existsSync(`/run/netns/${name}`)) return;
  const rules = await run("iptables", "-w", "-t", "nat", "-S", CHAIN).catch(() => "");
  for (const rule of rules.split("\n").filter((line) => line.includes(allocId))) {
    await run("iptables", "-w", "-t", "nat", ...rule.replace(/^-A/, "-D").replaceAll('"', "").split(" "));
  }
  await run("ip", "netns", "del", name);
}

/** Forwards a host port to the group's address, for both external and local traffic. */
async function forwardPort(port: GivenPort, address: string, allocId: string): Promise<void> {
  const to = `${address}:${port.to || port.value}`;
  for (const protocol of ["tcp", "udp"]) {
    const from = ["-d", port.hostIp, "-p", protocol, "--dport", String(port.value)];
    const comment = ["-m", "comment", "--comment", allocId];
    await run("iptables", "-w", "-t", "nat", "-A", CHAIN, ...from, ...comment, "-j", "DNAT", "--to-destination", to);
  }
}

/** Enables `route_localnet`, without which the kernel routes no packet from a loopback address to the bridge. */
async function routeLoopback(): Promise<void> {
  // Without this rule, `route_localnet` would let tasks reach services that listen only on the host's loopback.
  const unsolicited = ["-m", "conntrack", "!", "--ctstate", "RELATED,ESTABLISHED"];
  await ensure("filter", "INPUT", "-i", BRIDGE, "-d", LOOPBACK, ...unsolicited, "-j", "DROP");
  await ensure("nat", "POSTROUTING", "-s", LOOPBACK, "-o", BRIDGE, "-j", "MASQUERADE");
  writeFileSync(`/proc/sys/net/ipv4/conf/${BRIDGE}/route_localnet`, "1");
}

async function makeBridge(): Promise<void> {
  // Unlike /sys, /proc/sys/net shows the process's own network namespace, even after nsenter.
  if (!existsSync(`/proc/sys/net/ipv4/conf/${BRIDGE}`)) {
    await run("ip", "link", "add", BRIDGE, "type", "bridge").catch((error: Error) => {
      // Another agent on this machine may have just created the bridge.
      if (!error.message.includes("File exists")) throw error;
    });
    await run("ip", "addr", "replace", `${GATEWAY}/${SUBNET.bits}`, "dev", BRIDGE);
    await run("ip", "link", "set", BRIDGE, "up");
    writeFileSync("/proc/sys/net/ipv4/ip_forward", "1");
  }
  await run("iptables", "-w", "-t", "nat", "-N", CHAIN).catch(() => "it is there");
  await ensure("nat", "PREROUTING", "-m", "addrtype", "--dst-type", "LOCAL", "-j", CHAIN);
  await ensure("nat", "OUTPUT", "-m", "addrtype", "--dst-type", "LOCAL", "-j", CHAIN);
  await ensure("nat", "POSTROUTING", "-s", RANGE, "!", "-d", RANGE, "-j", "MASQUERADE");
  await ensure("filter", "FORWARD", "-i", BRIDGE, "-j", "ACCEPT");
  await ensure("filter", "FORWARD", "-o", BRIDGE, "-j", "ACCEPT");
}

async function ensure(table: string, chain: string, ...rule: readonly string[]): Promise<void> {
  const first = ["-w", "-t", table];
  await run("iptables", ...first, "-C", chain, ...rule).catch(() => run("iptables", ...first, "-I", chain, ...rule));
}

/** Starts at an offset derived from the allocation ID, because other agents on the machine may be choosing too. */
async function freeAddress(allocId: string): Promise<string> {
  const names = (await run("ip", "netns", "list")).split("\n").map((line) => line.split(" ")[0] ?? "");
  const taken = new Set([GATEWAY]);
  for (const name of names.filter((it) => it.startsWith(`${BRIDGE}-`))) taken.add((await addressIn(name)) ?? "");
  // Start in the subnet's first quarter: the CNI plugins use the upper half.
  const start = (Number.parseInt(allocId.slice(0, 8), 16) || 0) % (SUBNET.count * 64);
  for (let n = 2 + start; n < SUBNET.count * 256 - 1; n += 1) {
    const address = [...SUBNET.prefix, SUBNET.first + Math.floor(n / 256), n % 256].join(".");
    if (!taken.has(address)) return address;
  }
  throw new Error(`no free IP address in the bridge subnet ${RANGE}`);
}

/** The IPv4 address in a network namespace. Empty if it has none; undefined if the namespace is gone. */
async function addressIn(name: string): Promise<string | undefined> {
  try {
    const text = await run("ip", "-n", name, "-4", "-o", "addr", "show", "scope", "global");
    return /inet ([\d.]+)/.exec(text)?.[1] ?? "";
  } catch {
    return undefined;
  }
}

const namespaceOf = (allocId: string): string => `${BRIDGE}-${allocId}`;

const networkOf = (name: string, address: string): GroupNetwork => ({
  namespace: `/run/netns/${name}`,
  container: "",
  address,
});

/** Resolves with the tool's stdout. Rejects with an error that includes its stderr. */
async function run(tool: string, ...args: readonly string[]): Promise<string> {
  const env = { PATH: "/usr/sbin:/usr/bin:/sbin:/bin" };
  try {
    return (await promisify(execFile)(tool, args, { env, timeout: 30_000 })).stdout;
  } catch (error) {
    const { stderr = "", message } = error as Error & { readonly stderr?: string };
    throw new Error(`${tool} ${args.join(" ")}: ${stderr.trim() || message}`, { cause: error });
  }
}
