// Nodes that register and are never heard from again. Nomad has no simulated nodes, so this is the most that both
// systems can be given alike: servers place allocations, and nobody fetches them or reports on them.
import { randomUUID } from "node:crypto";
import { once } from "node:events";
import { connect } from "node:net";
import { startSteppe } from "../../../test/support/steppe.ts";

const CPU_MHZ = 16_000;
const MEMORY_MB = 32_768;
const DISK_MB = 102_400;
/** Nomad takes one request at a time from each, and allows an address 100. */
const CONNECTIONS = 50;
/** The first byte of a connection chooses the protocol: this one is plain RPC in MessagePack. */
const PLAIN_RPC = Buffer.of(1);

export async function registerWithSteppe(rpcPort: number, _region: string, count: number): Promise<void> {
  const flags = { servers: `127.0.0.1:${rpcPort}`, count, cpu: CPU_MHZ, memory: MEMORY_MB, disk: DISK_MB };
  const args = Object.entries(flags).map(([name, value]) => `-${name}=${value}`);
  const nodes = await startSteppe(["simulate-nodes", "-log-json", ...args]);
  try {
    await nodes.line(({ msg }) => msg === "simulated nodes registered");
  } finally {
    await nodes.kill();
  }
}

/** Replies are not read: the caller counts the nodes afterwards. */
export async function registerWithNomad(rpcPort: number, Region: string, count: number): Promise<void> {
  const request = (Seq: number) => [pack({ ServiceMethod: "Node.Register", Seq }), pack({ Region, Node: node(Seq) })];
  const send = async (first: number) => {
    const socket = connect(rpcPort, "127.0.0.1").resume();
    socket.write(PLAIN_RPC);
    for (let n = first; n < count; n += CONNECTIONS) socket.write(Buffer.concat(request(n)));
    await once(socket.end(), "close");
  };
  await Promise.all(Array.from({ length: CONNECTIONS }, (_, first) => send(first)));
}

function node(n: number): Packable {
  return {
    ID: randomUUID(),
    SecretID: randomUUID(),
    Name: `node-${n}`,
    Datacenter: "dc1",
    Status: "ready",
    Attributes: { "kernel.name": "linux", "nomad.version": "1.11.3", "driver.mock_driver": "1" },
    NodeResources: {
      Cpu: { CpuShares: CPU_MHZ, TotalCpuCores: 8 },
      Memory: { MemoryMB: MEMORY_MB },
      Disk: { DiskMB: DISK_MB },
      Networks: [{ Mode: "host", Device: "lo", CIDR: "127.0.0.1/32" }],
    },
  };
}

type Packable = string | number | Packable[] | { readonly [key: string]: Packable };

/** MessagePack's uint 32, str 32, array 32 and map 32: a type byte and four more. */
function pack(value: Packable): Buffer {
  const head = (type: number, size: number) => Buffer.of(type, size >>> 24, size >>> 16, size >>> 8, size);
  if (typeof value === "number") return head(0xce, value);
  if (typeof value === "string") return Buffer.concat([head(0xdb, Buffer.byteLength(value)), Buffer.from(value)]);
  if (Array.isArray(value)) return Buffer.concat([head(0xdd, value.length), ...value.map(pack)]);
  const entries = Object.entries(value);
  return Buffer.concat([head(0xdf, entries.length), ...entries.flatMap((entry) => entry.map(pack))]);
}
