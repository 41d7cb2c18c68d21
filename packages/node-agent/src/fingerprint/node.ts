// Builds the `Node` that the agent registers, from the machine's fingerprint and the configuration. Pure.

import { SteppeError } from "@steppe/model";
import { API_VERSION, STEPPE_VERSION } from "@steppe/model/version";
import {
  HostVolumeInfo,
  NetworkResource,
  Node,
  NodeDiskResources,
  NodeMemoryResources,
  NodeNetworkAddress,
  NodeNetworkResource,
  NodeReservedResources,
  NodeResources,
  NodeTopology,
  NodeTopologyCore,
  Resources,
} from "@steppe/proto";
import type { CompiledConfig } from "../config.ts";
import type { NodeCredentials } from "./identity.ts";
import { isInNetwork } from "./in-network.ts";
import type { Machine } from "./machine.ts";

const MIB = 2 ** 20;

interface Capacity {
  readonly cpuMhz: number;
  /** The IDs of the cores on which tasks may run. */
  readonly cores: readonly number[];
  readonly memoryMb: number;
  readonly diskMb: number;
}

export function buildNode(machine: Machine, config: CompiledConfig, credentials: NodeCredentials): Node {
  const capacity = capacityOf(machine, config);
  return Node.create({
    ID: credentials.id,
    SecretID: credentials.secretId,
    Name: config.name,
    Datacenter: config.datacenter,
    NodeClass: config.nodeClass,
    NodePool: config.nodePool,
    HTTPAddr: config.httpAddress,
    Meta: { ...config.meta },
    Attributes: { ...attributes(machine, config, capacity), ...config.attributes },
    Status: "initializing",
    SchedulingEligibility: "eligible",
    HostVolumes: hostVolumes(config),
    ...resourceFields(capacity, machine, config),
  });
}

function capacityOf(machine: Machine, config: CompiledConfig): Capacity {
  const fingerprinted = machine.cores.reduce((sum, core) => sum + core.mhz, 0);
  const isUsable = (id: number) => config.reservableCores?.includes(id) ?? !config.reserved.cores.includes(id);
  const cores = machine.cores.map(({ id }) => id).filter(isUsable);
  if (cores.length === 0) {
    const problem = `leave tasks none of this machine's ${machine.cores.length} cores`;
    throw new SteppeError("invalid", `client.reserved.cores and client.reservable_cores ${problem}`);
  }
  return {
    cores,
    cpuMhz: config.cpuTotalCompute || fingerprinted,
    memoryMb: config.memoryTotalMb || Math.floor(machine.memoryBytes / MIB),
    diskMb: config.diskTotalMb || Math.floor(machine.storage.bytesFree / MIB),
  };
}

function attributes(machine: Machine, config: CompiledConfig, capacity: Capacity): Record<string, string> {
  const usableMhz = Math.round((capacity.cpuMhz * capacity.cores.length) / machine.cores.length);
  const result: Record<string, string> = {
    "cpu.arch": machine.arch,
    "cpu.frequency": String(Math.max(0, ...machine.cores.map((core) => core.mhz))),
    "cpu.modelname": machine.cpuModel,
    "cpu.numcores": String(machine.cores.length),
    "cpu.reservablecores": String(capacity.cores.length),
    "cpu.totalcompute": String(capacity.cpuMhz),
    "cpu.usablecompute": String(usableMhz - config.reserved.cpu),
    "kernel.arch": machine.kernelArch,
    "kernel.name": machine.kernelName,
    // An alias of `kernel.name` that the earliest job files used.
    "kernel.os": machine.kernelName,
    "kernel.version": machine.kernelVersion,
    "memory.totalbytes": String(capacity.memoryMb * MIB),
    "nomad.service_discovery": "true",
    "nomad.version": API_VERSION,
    "numa.node.count": "1",
    "os.name": machine.osName,
    "os.signals": machine.signals.join(","),
    "os.version": machine.osVersion,
    "steppe.version": STEPPE_VERSION,
    "unique.advertise.address": config.httpAddress,
    "unique.hostname": machine.hostname,
    "unique.network.ip-address": machine.network.address,
    "unique.storage.bytesfree": String(machine.storage.bytesFree),
    "unique.storage.bytestotal": String(machine.storage.bytesTotal),
    "unique.storage.volume": machine.storage.volume,
  };
  if (machine.cgroupsVersion > 0) result["os.cgroups.version"] = String(machine.cgroupsVersion);
  return result;
}

function hostVolumes(config: CompiledConfig): Record<string, HostVolumeInfo> {
  const volumes = Object.entries(config.hostVolumes);
  return Object.fromEntries(
    volumes.map(([Name, { path, readOnly }]) => [
      Name,
      HostVolumeInfo.create({ Name, Path: path, ReadOnly: readOnly }),
    ]),
  );
}

type ResourceFields = Pick<Node, "NodeResources" | "ReservedResources" | "Resources" | "Reserved">;

function resourceFields(capacity: Capacity, machine: Machine, config: CompiledConfig): ResourceFields {
  const { reserved } = config;
  const network = NetworkResource.create({
    Mode: "host",
    Device: machine.network.device,
    CIDR: machine.network.cidr,
    IP: machine.network.address,
  });
  return {
    NodeResources: NodeResources.create({
      Cpu: {
        CpuShares: capacity.cpuMhz,
        TotalCpuCores: machine.cores.length,
        ReservableCpuCores: [...capacity.cores],
      },
      Processors: { Topology: topology(machine, config) },
      Memory: NodeMemoryResources.create({ MemoryMB: capacity.memoryMb }),
      Disk: NodeDiskResources.create({ DiskMB: capacity.diskMb }),
      NodeNetworks: [hostNetwork(machine), ...namedNetworks(machine, config.hostNetworks)],
      Networks: [network],
      MinDynamicPort: config.dynamicPorts.min,
      MaxDynamicPort: config.dynamicPorts.max,
    }),
    ReservedResources: NodeReservedResources.create({
      Cpu: { CpuShares: reserved.cpu, ReservedCpuCores: [] },
      Memory: { MemoryMB: reserved.memoryMb },
      Disk: { DiskMB: reserved.diskMb },
      Networks: { ReservedHostPorts: reserved.ports },
    }),
    Resources: Resources.create({
      CPU: capacity.cpuMhz,
      MemoryMB: capacity.memoryMb,
      DiskMB: capacity.diskMb,
      Networks: [network],
    }),
    Reserved: Resources.create({ CPU: reserved.cpu, MemoryMB: reserved.memoryMb, DiskMB: reserved.diskMb }),
  };
}

function topology(machine: Machine, config: CompiledConfig): NodeTopology {
  return NodeTopology.create({
    Nodes: new Uint8Array([0]),
    Distances: [new Uint8Array([10])],
    Cores: machine.cores.map((core) => NodeTopologyCore.create({ ID: core.id, Grade: true, BaseSpeed: core.mhz })),
    OverrideTotalCompute: config.cpuTotalCompute,
  });
}

function hostNetwork(machine: Machine): NodeNetworkResource {
  const address = NodeNetworkAddress.create({ Family: "ipv4", Alias: "default", Address: machine.network.address });
  return NodeNetworkResource.create({
    Mode: "host",
    Device: machine.network.device,
    MacAddress: machine.network.mac,
    Addresses: [address],
  });
}

/** The machine's addresses that match a configured `host_network`, each with the names of those networks. */
function namedNetworks({ addresses }: Machine, networks: CompiledConfig["hostNetworks"]): NodeNetworkResource[] {
  return addresses.flatMap(({ device, address, family, mac }) => {
    const names = Object.entries(networks).filter(([, it]) => {
      const isThere = it.cidrs.length === 0 || isInNetwork(address, it.cidrs);
      return isThere && (it.interface === "" || it.interface === device);
    });
    if (names.length === 0) return [];
    const Addresses = names.map(([Alias, { reservedPorts }]) => {
      const Family = family === "IPv4" ? "ipv4" : "ipv6";
      return NodeNetworkAddress.create({ Family, Alias, Address: address, ReservedPorts: reservedPorts });
    });
    return [NodeNetworkResource.create({ Mode: "host", Device: device, MacAddress: mac, Addresses })];
  });
}
