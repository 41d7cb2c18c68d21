// The system calls that Node does not offer. The structures have the layout of 64-bit little-endian Linux.
// A network namespace belongs to a thread, and a socket stays in the namespace where it was created.
//
// They go through `node:ffi`, because the package has no native code, and the images have no `ip`.
import { closeSync, openSync, readFileSync } from "node:fs";
import { checked, ffi } from "../host/libc.ts";
import { ipBytes, macBytes } from "./forwarder.ts";

const { functions: libc } = ffi.dlopen(null, {
  unshare: { return: "i32", arguments: ["i32"] },
  setns: { return: "i32", arguments: ["i32", "i32"] },
  socket: { return: "i32", arguments: ["i32", "i32", "i32"] },
  bind: { return: "i32", arguments: ["i32", "buffer", "u32"] },
  setsockopt: { return: "i32", arguments: ["i32", "i32", "i32", "buffer", "u32"] },
  ioctl: { return: "i32", arguments: ["i32", "u64", "buffer"] },
  if_nametoindex: { return: "u32", arguments: ["string"] },
  poll: { return: "i32", arguments: ["buffer", "u64", "i32"] },
  recv: { return: "i64", arguments: ["i32", "buffer", "u64", "i32"] },
  getsockname: { return: "i32", arguments: ["i32", "buffer", "buffer"] },
  sendto: { return: "i64", arguments: ["i32", "buffer", "u64", "i32", "buffer", "u32"] },
  inet_pton: { return: "i32", arguments: ["i32", "string", "buffer"] },
  send: { return: "i64", arguments: ["i32", "buffer", "u64", "i32"] },
});

const OWN_NAMESPACE = "/proc/thread-self/ns/net";
const CLONE_NEWNET = 0x4000_0000;
export const AF_INET = 2;
export const AF_INET6 = 10;
const [AF_NETLINK, AF_PACKET] = [16, 17];
const [SOCK_STREAM, SOCK_DGRAM, SOCK_RAW, SOCK_NONBLOCK, SOCK_CLOEXEC] = [1, 2, 3, 0x800, 0x8_0000];
const [SOL_SOCKET, SO_REUSEADDR, SO_SNDBUF, SO_RCVBUF, SO_RCVBUFFORCE] = [1, 2, 7, 8, 33];
const [SOL_PACKET, PACKET_VNET_HDR, PACKET_IGNORE_OUTGOING] = [263, 15, 23];
const [SIOCADDRT, SIOCDARP, SIOCSARP] = [0x890bn, 0x8953n, 0x8955n];
const [RTF_UP, RTF_GATEWAY, RTF_HOST] = [1, 2, 4];
const [ARPHRD_ETHER, ATF_COM, ATF_PERM] = [1, 2, 4];
const ETH_P_ALL = 3;
const POLLIN = 1;
/** Absorbs bursts while the emulator waits for a processor. Without privileges, `net.core.rmem_max` limits it. */
const SOCKET_BUFFER_BYTES = 16 * 2 ** 20;

/** Moves this thread into a new network namespace. Returns a descriptor that keeps the namespace alive. */
export function enterNewNamespace(): number {
  checked("unshare", libc.unshare(CLONE_NEWNET));
  return openSync(OWN_NAMESPACE, "r");
}

/** Runs `action`, and then returns this thread to the network namespace that it was in. */
export function andReturn<T>(action: () => T): T {
  const home = openSync(OWN_NAMESPACE, "r");
  try {
    return action();
  } finally {
    checked("setns", libc.setns(home, CLONE_NEWNET));
    closeSync(home);
  }
}

/** Runs a synchronous `action` in the network namespace at `path`. */
export function inNamespace<T>(path: string, action: () => T): T {
  const namespace = openSync(path, "r");
  try {
    return andReturn(() => {
      checked("setns", libc.setns(namespace, CLONE_NEWNET));
      return action();
    });
  } finally {
    closeSync(namespace);
  }
}

/** Runs `action`. Returns undefined if its namespace or interface is gone, as when a container has just stopped. */
export function ifPresent<T>(action: () => T): T | undefined {
  try {
    return action();
  } catch (error) {
    if (["ENOENT", "ESRCH", "ENODEV"].includes((error as NodeJS.ErrnoException).code ?? "")) return undefined;
    throw error;
  }
}

export type Protocol = "tcp" | "udp";

export function inetSocket(protocol: Protocol): number {
  const type = protocol === "tcp" ? SOCK_STREAM : SOCK_DGRAM;
  return checked("socket", libc.socket(AF_INET, type | SOCK_NONBLOCK | SOCK_CLOEXEC, 0));
}

/** Calls `use` with a temporary netlink socket. Returns undefined if the kernel lacks the protocol. */
export function withNetlinkSocket<T>(protocol: number, use: (socket: number) => T): T | undefined {
  const socket = libc.socket(AF_NETLINK, SOCK_RAW | SOCK_NONBLOCK | SOCK_CLOEXEC, protocol);
  if (socket < 0) return undefined;
  try {
    return use(socket);
  } finally {
    closeSync(socket);
  }
}

/** Binds the socket and returns it, or closes it and throws. */
export function bound(socket: number, host: string, port: number): number {
  setOption(socket, SOL_SOCKET, SO_REUSEADDR, 1);
  const address = inetAddress(host, port);
  try {
    checked("bind", libc.bind(socket, address, address.length));
    return socket;
  } catch (error) {
    closeSync(socket);
    throw error;
  }
}

/** Opens a UDP socket on a free port, bound to the family's wildcard address. */
export function datagramSocket(family: "IPv4" | "IPv6"): { fd: number; port: number } {
  const domain = family === "IPv4" ? AF_INET : AF_INET6;
  const fd = checked("socket", libc.socket(domain, SOCK_DGRAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0));
  const address = inetAddress(family === "IPv4" ? "0.0.0.0" : "::", 0);
  checked("bind", libc.bind(fd, address, address.length));
  checked("getsockname", libc.getsockname(fd, address, new Int32Array([address.length])));
  return { fd, port: address.readUInt16BE(2) };
}

/** `scope` is the interface for a link-local address. A datagram that cannot be sent is lost. */
export function sendTo(socket: number, bytes: Buffer, to: { address: string; port: number; scope: number }): void {
  const address = inetAddress(to.address, to.port, to.scope);
  libc.sendto(socket, bytes, BigInt(bytes.length), 0, address, address.length);
}

/** The addresses that have a permanent neighbour entry on the interface. */
export function pinnedNeighbours(device: string): string[] {
  const rows = readFileSync("/proc/thread-self/net/arp", "utf8")
    .split("\n")
    .map((line) => line.split(/\s+/));
  return rows.flatMap(([address = "", , flags, , , name]) =>
    name === device && Number(flags) & ATF_PERM ? address : [],
  );
}

/** Sets the permanent neighbour entry of each address, or deletes it where the MAC address is undefined. */
export function setNeighbours(device: string, macs: ReadonlyMap<string, string | undefined>): void {
  const socket = inetSocket("udp");
  try {
    for (const [address, mac] of macs) {
      // struct arpreq: protocol address, hardware address, flags, netmask and device.
      const request = Buffer.alloc(68);
      inetAddress(address, 0).copy(request);
      request.writeUInt16LE(ARPHRD_ETHER, 16);
      macBytes(mac ?? "").copy(request, 18);
      request.writeInt32LE(ATF_COM | ATF_PERM, 32);
      request.write(device, 52);
      checked("ioctl", libc.ioctl(socket, mac === undefined ? SIOCDARP : SIOCSARP, request));
    }
  } finally {
    closeSync(socket);
  }
}

/** Adds a host route. Does nothing if the route exists, or the gateway's interface is gone. */
export function addRoute(address: string, gateway: string): void {
  // struct rtentry: padding, destination, gateway, netmask and flags.
  const request = Buffer.alloc(120);
  inetAddress(address, 0).copy(request, 8);
  inetAddress(gateway, 0).copy(request, 24);
  request.writeUInt16LE(RTF_UP | RTF_GATEWAY | RTF_HOST, 56);
  const socket = inetSocket("udp");
  libc.ioctl(socket, SIOCADDRT, request);
  closeSync(socket);
}

/** Opens a raw socket for all frames that the interface receives, unsegmented and each with a virtio header. */
export function packetSocket(device: string): number {
  const socket = checked("socket", libc.socket(AF_PACKET, SOCK_RAW | SOCK_NONBLOCK | SOCK_CLOEXEC, 0));
  checked("setsockopt", setOption(socket, SOL_PACKET, PACKET_VNET_HDR, 1));
  // These options only save work and prevent packet loss, so failures are ignored.
  setOption(socket, SOL_PACKET, PACKET_IGNORE_OUTGOING, 1);
  for (const option of [SO_SNDBUF, SO_RCVBUF, SO_RCVBUFFORCE])
    setOption(socket, SOL_SOCKET, option, SOCKET_BUFFER_BYTES);
  // struct sockaddr_ll: family, protocol and interface.
  const address = Buffer.alloc(20);
  address.writeUInt16LE(AF_PACKET);
  address.writeUInt16BE(ETH_P_ALL, 2);
  address.writeInt32LE(libc.if_nametoindex(device), 4);
  checked("bind", libc.bind(socket, address, address.length));
  return socket;
}

/** Blocks this thread until the socket is readable or the time is up. */
export function awaitReadable(socket: number, timeoutMs: number): void {
  libc.poll(new Int32Array([socket, POLLIN]), 1n, Math.max(0, Math.ceil(timeoutMs)));
}

/** Returns the length of the next frame or datagram, or a negative number if there is none. */
export function receive(socket: number, buffer: Buffer): number {
  return Number(libc.recv(socket, buffer, BigInt(buffer.length), 0));
}

/** A frame that cannot be sent is lost, as on any network. */
export function send(socket: number, frame: Buffer): void {
  libc.send(socket, frame, BigInt(frame.length), 0);
}

/** Encodes a struct sockaddr_in or sockaddr_in6. */
function inetAddress(address: string, port: number, scope = 0): Buffer {
  const isV6 = address.includes(":");
  const bytes = Buffer.alloc(isV6 ? 28 : 16);
  bytes.writeUInt16LE(isV6 ? AF_INET6 : AF_INET);
  bytes.writeUInt16BE(port, 2);
  if (isV6) {
    libc.inet_pton(AF_INET6, address, bytes.subarray(8));
    bytes.writeUInt32LE(scope, 24);
  } else ipBytes(address).copy(bytes, 4);
  return bytes;
}

function setOption(socket: number, level: number, option: number, value: number): number {
  return libc.setsockopt(socket, level, option, new Int32Array([value]), 4);
}
