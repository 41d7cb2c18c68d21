// The entry point of the hub, the process that runs a cluster's network. The hub owns one network namespace with a
// bridge and the emulator that injects network faults, and one namespace per cluster process. No namespace has an
// interface in the host's network, and each disappears with its last process.
import { execFileSync } from "node:child_process";
import { getServers } from "node:dns";
import { once } from "node:events";
import { existsSync, writeFileSync } from "node:fs";
import { type AddressInfo, isIPv4, type Socket } from "node:net";
import { Worker } from "node:worker_threads";
import { createMutex } from "@steppe/concurrency";
import { isFromOwner, openSocketQueries, ownerOf } from "@steppe/runtime/owner";
import { DiskServer } from "../../../disks/disk-server.ts";
import { createControlPort } from "../../../http/control-port.ts";
import type { Rule } from "../../../links/rules.ts";
import { Emulator, type Member, testRules } from "../../../network/emulator.ts";
import { forgetConnections } from "../../../network/forget-connections.ts";
import { ipBytes } from "../../../network/forwarder.ts";
import { andReturn, enterNewNamespace, inetSocket, inNamespace } from "../../../network/linux.ts";
import { forwardDns, forwardTcp, type SocketSource } from "./port-forward.ts";
import {
  AGENT_HTTP,
  type Attached,
  type Commands,
  DEVICE,
  isOnNetwork,
  type Machine,
  SECRET_VARIABLE,
  STARTED,
  SUBNET,
} from "./protocol.ts";

const BRIDGE = "bridge0";
const ADDRESS = `${SUBNET}.0.1`;
const LOOPBACK = "127.0.0.1";
/** The hub transparently proxies outbound SSH, HTTP and HTTPS, for example for artifact downloads. */
const OUTBOUND_PORTS = [22, 80, 443];
const UNDO_DIVERSION = ["rule add pref 0 lookup local", "rule del pref 1", "rule del pref 2"];
const NAME_SERVERS = [...new Set(getServers())].filter((it) => isIPv4(it) && it !== "0.0.0.0" && !isOnNetwork(it));

const secret = process.env[SECRET_VARIABLE];
if (!secret) throw new Error(`${SECRET_VARIABLE} is not set`);
const members = new Map<string, Member & Attached>();
/** The host ports already forwarded into a namespace, as "NAMESPACE PORT" keys. */
const forwarded = new Set<string>();
const inOrder = createMutex();
const diskServer = new DiskServer();
const latency = process.argv[2];
let rules: readonly Rule[] = [];
let emulator: Emulator | undefined;

const commands: Commands = {
  attach: (machine, isStarting) => inOrder(() => attach(machine, isStarting)),
  unplug: (machines) => inOrder(async () => void (await setSilence(machines, "unplugged"))),
  // Skips machines that have restarted since `unplug`.
  mute: (machines) =>
    inOrder(() =>
      setSilence(
        machines.filter((id) => members.get(id)?.silence),
        "muted",
      ),
    ),
  async setRules(newRules, tested = []) {
    rules = newRules;
    await steer();
    return await testRules(() => [...members.values()].map((it) => ({ ...it, addresses: [it.address] })), tested);
  },
  changeDisks: (disks, change) => diskServer.change(disks, change),
  impairDisks: (rules, halting) => diskServer.impair(rules, halting),
};

// The control port, and the means to open and identify sockets on the host's network, must be created before the hub
// leaves the host's network namespace.
const { hostSocket, hostTables } = startHostSockets();
openSocketQueries();
const control = createControlPort({ secret, commands, mayReach: isOnNetwork });
await once(control.listen(0, LOOPBACK), "listening");

const hub: Member = { id: undefined, address: ADDRESS, mac: macOf(ADDRESS), namespace: createNamespace() };
// A new namespace inherits the host's settings. The kernel must neither route the packets that are redirected to the
// network emulator, nor spend time on firewall rules.
setKernel("ipv4/ip_forward", 0);
setKernel("bridge/bridge-nf-call-iptables", 0);
// The last route makes the hub accept connections to any address outside the network.
ip(
  `link add ${BRIDGE} address ${hub.mac} type bridge`,
  ...setUp(BRIDGE, ADDRESS),
  "route add local default dev lo table main",
);
await openOutbound();
console.log(JSON.stringify({ msg: STARTED, port: (control.address() as AddressInfo).port, namespace: hub.namespace }));

async function attach(machine: Machine, isStarting: boolean): Promise<Attached> {
  const member = members.get(machine.id) ?? (await createMember(machine));
  members.set(machine.id, member);
  await (isStarting ? setSilence([machine.id], undefined) : steer());
  for (const port of machine.hostPorts) await forwardToHost(member.namespace, port);
  if (machine.apiPort !== undefined) await forwardToHost(hub.namespace, machine.apiPort);
  return member;
}

/**
 * Sets which packets of these powered-off machines are dropped (see `Station.silence`); undefined drops none. A real
 * reboot forgets all connections, but a machine's namespace is kept for the programs that the power loss spares, so its
 * connections are cleared explicitly. Resolves with false if sockets of killed processes remain.
 */
async function setSilence(machines: readonly string[], silence: Member["silence"]): Promise<boolean> {
  let hasOrphans = false;
  for (const [id, member] of members) {
    if (!machines.includes(id) || member.silence === silence) continue;
    inNamespace(member.namespace, () => {
      if (member.silence === "unplugged" && !forgetConnections()) hasOrphans = true;
      if (member.silence === undefined) ip(...divertOwnAddress(member.address));
      if (silence === undefined) ip(...UNDO_DIVERSION);
    });
    members.set(id, { ...member, silence });
  }
  await steer();
  return !hasOrphans;
}

/** `ip` commands that route packets for the namespace's own address via its interface, where they can be dropped. */
function divertOwnAddress(address: string): string[] {
  return [`rule add pref 1 iif lo to ${address} lookup main`, "rule add pref 2 lookup local", "rule del pref 0"];
}

async function createMember({ id, address, controlPorts, apiPort }: Machine): Promise<Member & Attached> {
  const mac = macOf(address);
  const port = `port${members.size}`;
  const namespace = andReturn(createNamespace);
  ip(`link add ${port} up master ${BRIDGE} type veth peer name ${DEVICE} address ${mac} netns ${namespace}`);
  inNamespace(namespace, () => ip(...setUp(DEVICE, address), `route add default via ${ADDRESS}`));
  await resolveNamesIn(namespace);
  const httpPort =
    apiPort === undefined
      ? 0
      : await forwardTcp(hostSocket, { host: LOOPBACK, port: 0 }, socketsIn(namespace), agentFor);
  return { id, address, mac, controlPorts, namespace, httpPort };
}

/** Only the cluster's API proxy has to reach an agent this way. */
async function agentFor(client: Socket): Promise<typeof AGENT_HTTP | undefined> {
  return (await isFromOwner(client, { ...ownerOf(), tables: await hostTables })) ? AGENT_HTTP : undefined;
}

async function forwardToHost(namespace: string, port: number): Promise<void> {
  if (forwarded.has(`${namespace} ${port}`)) return;
  forwarded.add(`${namespace} ${port}`);
  const address = { host: LOOPBACK, port };
  await forwardTcp(socketsIn(namespace), address, hostSocket, () => address).catch((error) => {
    // If a task already listens on this port in the namespace, leave the port to that task.
    if (error.code !== "EADDRINUSE") throw error;
  });
}

async function openOutbound(): Promise<void> {
  for (const port of OUTBOUND_PORTS) {
    await forwardTcp(inetSocket, { host: "0.0.0.0", port }, hostSocket, ({ localAddress: host }) =>
      host === undefined || isOnNetwork(host) ? undefined : { host, port },
    );
  }
  await resolveNamesIn(hub.namespace);
}

/**
 * Forwards DNS queries to the host. The host's name servers may be on loopback, so each namespace listens on their
 * addresses itself.
 */
async function resolveNamesIn(namespace: string): Promise<void> {
  for (const address of NAME_SERVERS) await forwardDns(socketsIn(namespace), address, hostSocket);
}

/**
 * Passes the current network faults to the network emulator. The emulator starts lazily, so that the cluster starts
 * sooner.
 */
async function steer(): Promise<void> {
  const isNeeded = rules.length > 0 || latency !== undefined || [...members.values()].some(({ silence }) => silence);
  if (emulator === undefined && !isNeeded) return;
  emulator ??= new Emulator({ device: BRIDGE, mac: hub.mac, latency, gateway: undefined });
  await emulator.ready;
  emulator.apply([hub, ...members.values()], rules);
}

/** Creates and enters a network namespace, and returns its path. */
function createNamespace(): string {
  const path = `/proc/${process.pid}/fd/${enterNewNamespace()}`;
  // Link-local IPv6 addresses would be a way around the faults.
  setKernel("ipv6/conf/default/disable_ipv6", 1);
  return path;
}

/** `ip` commands that give a namespace its addresses. */
function setUp(device: string, address: string): string[] {
  return [
    `address add ${address}/16 broadcast + dev ${device}`,
    `link set ${device} up`,
    "link set lo up",
    ...NAME_SERVERS.map((it) => `route replace local ${it} dev lo`),
  ];
}

function ip(...lines: readonly string[]): void {
  const env = { PATH: `${process.env.PATH}:/usr/sbin:/sbin` };
  execFileSync("ip", ["-batch", "-"], { input: `${lines.join("\n")}\n`, env, stdio: "pipe" });
}

/** Sets a network sysctl. Does nothing if the kernel lacks the setting. */
function setKernel(setting: string, value: number): void {
  if (existsSync(`/proc/sys/net/${setting}`)) writeFileSync(`/proc/sys/net/${setting}`, String(value));
}

function macOf(address: string): string {
  return `02:00:${[...ipBytes(address)].map((byte) => byte.toString(16).padStart(2, "0")).join(":")}`;
}

function socketsIn(namespace: string): SocketSource {
  return (protocol) => inNamespace(namespace, () => inetSocket(protocol));
}

function startHostSockets(): { hostSocket: SocketSource; hostTables: Promise<string> } {
  const waiting: ((fd: number) => void)[] = [];
  const thread = new Worker(new URL("./host-socket-thread.js", import.meta.url));
  thread.on("message", (message: number | string) => typeof message === "number" && waiting.shift()?.(message));
  return {
    hostSocket: (protocol) =>
      new Promise((resolve) => {
        waiting.push(resolve);
        thread.postMessage(protocol);
      }),
    hostTables: once(thread, "message").then(([path]) => path),
  };
}
