import { expect, test } from "vitest";
import { compileConfig } from "../config.ts";
import type { Machine } from "./machine.ts";
import { buildNode } from "./node.ts";

const machine: Machine = {
  hostname: "n1",
  arch: "amd64",
  cores: [{ id: 0, mhz: 2000 }],
  cpuModel: "",
  memoryBytes: 2 ** 30,
  kernelName: "linux",
  kernelArch: "x86_64",
  kernelVersion: "6.1",
  cgroupsVersion: 2,
  signals: ["SIGHUP", "SIGINT"],
  osName: "debian",
  osVersion: "12",
  network: { device: "eth0", address: "10.0.0.1", mac: "", cidr: "10.0.0.1/32" },
  addresses: [
    { device: "lo", address: "127.0.0.1", family: "IPv4", mac: "" },
    { device: "eth0", address: "10.0.0.1", family: "IPv4", mac: "aa" },
    { device: "eth0", address: "fe80::1", family: "IPv6", mac: "aa" },
    { device: "eth1", address: "192.168.1.7", family: "IPv4", mac: "bb" },
  ],
  storage: { volume: "/dev/vda", bytesTotal: 2 ** 40, bytesFree: 2 ** 40 },
};

test("a node has the configured ports and host volumes", () => {
  const config = compileConfig(
    {
      servers: ["127.0.0.1:4647"],
      dataDir: "/data",
      dynamicPorts: { min: 21_000, max: 21_999 },
      hostVolumes: { certs: { path: "/etc/certs", readOnly: true } },
      reserved: { ports: "22,80" },
    },
    "n1",
  );
  const node = buildNode(machine, config, { id: "id", secretId: "secret" });
  expect(node.NodeResources).toMatchObject({ MinDynamicPort: 21_000, MaxDynamicPort: 21_999 });
  expect(node.NodeResources?.NodeNetworks[0]?.Addresses).toMatchObject([{ Alias: "default", Address: "10.0.0.1" }]);
  expect(node.ReservedResources?.Networks?.ReservedHostPorts).toBe("22,80");
  expect(node.HostVolumes).toEqual({ certs: { Name: "certs", Path: "/etc/certs", ReadOnly: true, ID: "" } });
});

test("a node has the attributes that job constraints use", () => {
  const config = compileConfig({ servers: ["a"], dataDir: "/data", reserved: { cpu: 500 } }, "n1");
  expect(buildNode(machine, config, { id: "id", secretId: "secret" }).Attributes).toMatchObject({
    "cpu.usablecompute": "1500",
    "kernel.arch": "x86_64",
    "os.cgroups.version": "2",
    "os.signals": "SIGHUP,SIGINT",
    "unique.storage.volume": "/dev/vda",
  });
});

test("a host network has the addresses that match its CIDRs and its interface", () => {
  const hostNetworks = {
    lan: { cidrs: ["192.168.0.0/16", "10.0.0.0/8"], interface: "", reservedPorts: "22" },
    public: { cidrs: [], interface: "eth0", reservedPorts: "" },
    none: { cidrs: ["172.16.0.0/12"], interface: "", reservedPorts: "" },
  };
  const config = compileConfig({ servers: ["127.0.0.1:4647"], dataDir: "/data", hostNetworks }, "n1");
  const node = buildNode(machine, config, { id: "id", secretId: "secret" });
  const named = node.NodeResources?.NodeNetworks.flatMap(({ Device, Addresses }) =>
    Addresses.map(({ Alias, Address }) => `${Alias} ${Device} ${Address}`),
  );
  expect(named).toEqual([
    "default eth0 10.0.0.1",
    "lan eth0 10.0.0.1",
    "public eth0 10.0.0.1",
    "public eth0 fe80::1",
    "lan eth1 192.168.1.7",
  ]);
});
