// Fingerprints the machine's hardware, operating system and network.
import { existsSync, readFileSync, statfsSync } from "node:fs";
import os from "node:os";
import { own, quote, SteppeError } from "@steppe/model";
import { isInside } from "../inside-dir.ts";
import { readIfThere } from "../read-if-there.ts";

export interface Machine {
  readonly hostname: string;
  readonly arch: string;
  readonly cores: readonly Core[];
  readonly cpuModel: string;
  readonly memoryBytes: number;
  readonly kernelName: string;
  readonly kernelArch: string;
  readonly kernelVersion: string;
  /** 1 or 2; 0 if the machine has no cgroups. */
  readonly cgroupsVersion: number;
  readonly signals: readonly string[];
  readonly osName: string;
  readonly osVersion: string;
  readonly network: { readonly device: string; readonly address: string; readonly mac: string; readonly cidr: string };
  /** The addresses of all network interfaces. */
  readonly addresses: readonly MachineAddress[];
  /** `volume` is the disk's device, or empty if unknown. */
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

/** Used if the system does not report a core's frequency, as in many virtual machines. */
const GUESSED_MHZ = 2000;
/** Container bridges come and go. If one supplied an offline machine's address, that would change at each start. */
const CONTAINER_BRIDGE = /^(docker\d+|br-[0-9a-f]{12}|(cni-)?podman\d+|nomad|steppe)$/;

/**
 * `storagePath` is on the disk that allocations use. `device` names the network interface; if empty, an externally
 * reachable one is chosen. Throws `invalid` if the named interface does not exist.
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
  // On Linux, `os.cpus()` is empty without /proc.
  const length = cpus.length || os.availableParallelism();
  return Array.from({ length }, (_, id) => ({ id, mhz: coreMhz(id, cpus[id]?.speed ?? 0) }));
}

function cgroupsVersion(): number {
  if (existsSync("/sys/fs/cgroup/cgroup.controllers")) return 2;
  return existsSync("/sys/fs/cgroup/memory") ? 1 : 0;
}

/** Translates Node's architecture names to Go's, which job constraints use. */
function architecture(name: string): string {
  const names: Record<string, string> = { x64: "amd64", ia32: "386" };
  return own(names, name) ?? name;
}

/** The core's base frequency, else its maximum, else its current frequency. */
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

/** The interface of the default route, if known. The first listed interface may be a container bridge instead. */
function defaultDevice(): string | undefined {
  const routes = (readIfThere("/proc/net/route") ?? "").split("\n").map((line) => line.split("\t"));
  return routes.find(([, destination]) => destination === "00000000")?.[0];
}

/** Prefers an external IPv4 address to loopback. `wanted` is an interface's name, its IPv4 address, or empty. */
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

/** The device of the innermost mount that contains `path`. */
function deviceOf(path: string): string {
  let found = { device: "", at: "" };
  for (const line of (readIfThere("/proc/self/mounts") ?? "").split("\n")) {
    const [device = "", at = ""] = line.split(" ");
    if (at.length >= found.at.length && isInside(at, path)) found = { device, at };
  }
  return found.device;
}
