// What the machine says of itself.
import { existsSync, readFileSync, statfsSync } from "node:fs";
import os from "node:os";
import { own, quote, SteppeError } from "@steppe/model";
import { readIfThere } from "../durable-files.ts";
import { isInside } from "../inside-dir.ts";

export interface Machine {
  readonly hostname: string;
  readonly arch: string;
  readonly cores: readonly Core[];
  readonly cpuModel: string;
  readonly memoryBytes: number;
  readonly kernelName: string;
  readonly kernelArch: string;
  readonly kernelVersion: string;
  /** 1 or 2; 0 where there are none. */
  readonly cgroupsVersion: number;
  readonly signals: readonly string[];
  readonly osName: string;
  readonly osVersion: string;
  readonly network: { readonly device: string; readonly address: string; readonly mac: string; readonly cidr: string };
  /** All there are. */
  readonly addresses: readonly MachineAddress[];
  /** `volume`: the device, empty where nobody says. */
  readonly storage: { readonly volume: string; readonly bytesTotal: number; readonly bytesFree: number };
}

export interface MachineAddress {
  readonly device: string;
  readonly address: string;
  readonly family: "IPv4" | "IPv6";
  readonly mac: string;
}

export interface Core {
  readonly id: number;
  readonly mhz: number;
}

/** A core whose speed the system does not tell (many virtual machines). */
const GUESSED_MHZ = 2000;
/** These come and go with containers, so the address of a machine without a network would change at each start. */
const CONTAINER_BRIDGE = /^(docker\d+|br-[0-9a-f]{12}|(cni-)?podman\d+|nomad|steppe)$/;

/**
 * `storagePath` is on the disk that allocations use; `device` names the network interface, empty: the one that others
 * can reach. Throws `invalid` when there is none of that name.
 */
export function readMachine(storagePath: string, device = ""): Machine {
  const release = osRelease();
  return {
    hostname: os.hostname(),
    arch: architecture(os.arch()),
    cores: readCores(),
    cpuModel: os.cpus()[0]?.model.trim() ?? "",
    memoryBytes: os.totalmem(),
    kernelName: os.platform(),
    kernelArch: os.machine(),
    kernelVersion: os.release(),
    cgroupsVersion: cgroupsVersion(),
    signals: Object.keys(os.constants.signals),
    osName: release.ID ?? os.platform(),
    osVersion: release.VERSION_ID ?? "",
    network: networkOf(device),
    addresses: allAddresses(),
    storage: storageOf(storagePath),
  };
}

function readCores(): Core[] {
  const cpus = os.cpus();
  // Linux lists none without /proc.
  const length = cpus.length || os.availableParallelism();
  return Array.from({ length }, (_, id) => ({ id, mhz: coreMhz(id, cpus[id]?.speed ?? 0) }));
}

function cgroupsVersion(): number {
  if (existsSync("/sys/fs/cgroup/cgroup.controllers")) return 2;
  return existsSync("/sys/fs/cgroup/memory") ? 1 : 0;
}

/** Go's names, which jobs constrain on. */
function architecture(name: string): string {
  const names: Record<string, string> = { x64: "amd64", ia32: "386" };
  return own(names, name) ?? name;
}

/** The highest speed the core is rated for; what it runs at now only where nothing better is known. */
function coreMhz(id: number, nowMhz: number): number {
  const rated = readIfThere(`/sys/devices/system/cpu/cpu${id}/cpufreq/base_frequency`);
  const highest = rated ?? readIfThere(`/sys/devices/system/cpu/cpu${id}/cpufreq/cpuinfo_max_freq`);
  const khz = Number(highest ?? 0);
  if (khz > 0) return Math.round(khz / 1000);
  return nowMhz > 0 ? nowMhz : GUESSED_MHZ;
}

function osRelease(): Record<string, string> {
  if (!existsSync("/etc/os-release")) return {};
  const lines = readFileSync("/etc/os-release", "utf8").split("\n");
  const pairs = lines.map((line) => /^([A-Z_]+)=(.*)$/.exec(line)).filter((match) => match !== null);
  return Object.fromEntries(pairs.map(([, key, value]) => [key, (value ?? "").replace(/^"(.*)"$/, "$1")]));
}

function allAddresses(): MachineAddress[] {
  return Object.entries(os.networkInterfaces()).flatMap(([device, addresses = []]) =>
    addresses.map(({ address, family, mac }) => ({ device, address, family, mac })),
  );
}

/** Of the interface that leads to others, which bridges for containers may stand before; undefined: nobody says. */
function defaultDevice(): string | undefined {
  const routes = (readIfThere("/proc/net/route") ?? "").split("\n").map((line) => line.split("\t"));
  return routes.find(([, destination]) => destination === "00000000")?.[0];
}

/** An address that others can reach, else the loopback. `wanted`: an interface's name, or one of its IPv4 addresses. */
function networkOf(wanted: string): Machine["network"] {
  const first = defaultDevice();
  const all = Object.entries(os.networkInterfaces())
    .sort(([a], [b]) => Number(b === first) - Number(a === first))
    .flatMap(([device, addresses]) => (addresses ?? []).map((address) => ({ device, ...address })))
    .filter(({ device, address, family }) =>
      wanted === ""
        ? device === first || !CONTAINER_BRIDGE.test(device)
        : device === wanted || (family === "IPv4" && address === wanted),
    );
  if (wanted !== "" && all.length === 0) {
    throw new SteppeError(
      "invalid",
      `client.network_interface: interface ${quote(wanted)} does not exist or has no address`,
    );
  }
  const found =
    all.find((entry) => entry.family === "IPv4" && !entry.internal) ?? all.find((entry) => entry.family === "IPv4");
  if (found === undefined) return { device: "", address: "127.0.0.1", mac: "", cidr: "127.0.0.1/32" };
  return { device: found.device, address: found.address, mac: found.mac, cidr: `${found.address}/32` };
}

function storageOf(path: string): Machine["storage"] {
  const stat = statfsSync(path);
  return { volume: deviceOf(path), bytesTotal: stat.blocks * stat.bsize, bytesFree: stat.bavail * stat.bsize };
}

/** Of the mount that the path is below. */
function deviceOf(path: string): string {
  let found = { device: "", at: "" };
  for (const line of (readIfThere("/proc/self/mounts") ?? "").split("\n")) {
    const [device = "", at = ""] = line.split(" ");
    if (at.length >= found.at.length && isInside(at, path)) found = { device, at };
  }
  return found.device;
}
