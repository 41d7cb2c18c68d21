// The core of the network emulator: drops or delays each Ethernet frame that a network fault redirects to it. Pure.
import { ETHERNET, IP, PAYLOAD, TCP, transportStart, UDP_HEADER_BYTES } from "./frame.ts";
import { type Conditions, keyOf, type Link, LinkModel } from "./link-model.ts";
import { segmentsOf } from "./segments.ts";

/** A network namespace on the cluster's network. */
export interface Station {
  /** The station's machine, such as `eu/client-1`; for a docker task, its node. Undefined if no fault applies. */
  readonly id: string | undefined;
  readonly address: string;
  readonly mac: string;
  /** Maps each TCP port that accepts connections between Steppe's processes to the ID of the process behind it. */
  readonly controlPorts?: Readonly<Record<number, string>> | undefined;
  /**
   * Set while the station's machine has no power. `unplugged`: all packets are dropped. `muted`: only the kernel's TCP
   * resets and ICMP replies are dropped, so that programs that the fault spares can still reach other machines.
   */
  readonly silence?: "unplugged" | "muted" | undefined;
}

export interface Network extends Conditions {
  readonly stations: readonly Station[];
  /** The emulator's MAC address. */
  readonly mac: string;
  /**
   * The Docker host's IP address. During a fault the stations ignore ARP, and rely on permanent ARP entries. The
   * emulator sets no such entries on the host, so it answers the host's ARP requests on behalf of the stations.
   */
  readonly gateway: string | undefined;
  /**
   * The 16-byte prefix that marks a control datagram, with which `probe.ts` tests that a path goes through the
   * emulator. Control datagrams are forwarded under any fault.
   */
  readonly token?: Uint8Array;
}

interface Queue {
  readonly link: Link;
  frames: { readonly frame: Buffer; readonly dueMs: number }[];
}

const ETHER_TYPE = ETHERNET + 12;
const ARP = {
  operation: PAYLOAD + 6,
  sender: PAYLOAD + 8,
  senderIp: PAYLOAD + 14,
  target: PAYLOAD + 18,
  targetIp: PAYLOAD + 24,
  end: PAYLOAD + 28,
};
const [TYPE_IP, TYPE_ARP] = [0x0800, 0x0806];
const [ARP_REQUEST, ARP_REPLY] = [1, 2];
const [ICMP, ICMP_ECHO_REQUEST] = [1, 8];
const [TCP_FLAGS, TCP_RST] = [13, 4];
/** Limits the queued frames, so that a sender without flow control cannot exhaust memory. */
const HELD_BYTES_MAX = 256 * 2 ** 20;
const OUTSIDE_FAULTS: Link = { from: undefined, to: undefined, isControl: false };
export const TOKEN_BYTES = 16;

export class Forwarder {
  readonly #queues = new Map<string, Queue>();
  #stations = new Map<number, Station & { readonly macBytes: Buffer }>();
  #model = new LinkModel({ rules: [], latency: undefined });
  #mac: Buffer = Buffer.alloc(6);
  #gateway: number | undefined;
  #token: Uint8Array | undefined;
  #heldBytes = 0;

  /** The new fault rules also apply to frames that are already queued, so that a fault begins and ends at once. */
  configure(network: Network, nowMs: number): void {
    this.#stations = new Map(
      network.stations.map((it) => [ipNumber(it.address), { ...it, macBytes: macBytes(it.mac) }]),
    );
    this.#model = new LinkModel(network);
    this.#mac = macBytes(network.mac);
    this.#gateway = network.gateway === undefined ? undefined : ipNumber(network.gateway);
    this.#token = network.token;
    this.#heldBytes = 0;
    for (const queue of this.#queues.values()) {
      const latencyMs = this.#model.latencyMaxMs(queue.link);
      queue.frames =
        latencyMs === undefined
          ? []
          : queue.frames.map(({ frame, dueMs }) => ({ frame, dueMs: Math.min(dueMs, nowMs + latencyMs) }));
      for (const { frame } of queue.frames) this.#heldBytes += frame.length;
    }
  }

  /** Handles a received frame. Queued frames are copied, so the caller may reuse the buffer. */
  accept(frame: Buffer, nowMs: number): void {
    if (frame.length < IP.end) return;
    const type = frame.readUInt16BE(ETHER_TYPE);
    if (type === TYPE_ARP && frame.length >= ARP.end) this.#answerArp(frame, nowMs);
    // Check the destination MAC address, because a bridge also floods frames that are meant for other stations.
    if (type === TYPE_IP && this.#mac.compare(frame, ETHERNET, ETHERNET + 6) === 0) this.#route(frame, nowMs);
  }

  /** Sends the frames that are due, in order per link. Returns the time at which the next frame is due, or infinity. */
  release(nowMs: number, send: (frame: Buffer) => void): number {
    let nextMs = Number.POSITIVE_INFINITY;
    for (const [key, { frames }] of this.#queues) {
      const waiting = frames.findIndex(({ dueMs }) => dueMs > nowMs);
      for (const { frame } of frames.splice(0, waiting < 0 ? frames.length : waiting)) {
        this.#heldBytes -= frame.length;
        send(frame);
      }
      if (frames[0] === undefined) this.#queues.delete(key);
      else nextMs = Math.min(nextMs, frames[0].dueMs);
    }
    return nextMs;
  }

  #route(frame: Buffer, nowMs: number): void {
    const source = this.#stations.get(frame.readUInt32BE(IP.source));
    const destination = this.#stations.get(frame.readUInt32BE(IP.destination));
    // The kernel itself delivers packets for the emulator's own address.
    if (source === undefined || destination === undefined || destination.macBytes.equals(this.#mac)) return;
    if (source.silence !== undefined && isKernelReply(frame)) return;
    if (this.#token !== undefined && markOf(frame).equals(this.#token)) {
      const control = Buffer.from(frame);
      stamp(markOf(control));
      this.#hold(OUTSIDE_FAULTS, control, destination.macBytes, nowMs);
      return;
    }
    const [sourcePort, destinationPort] = tcpPorts(frame);
    const [from, to] = [source.controlPorts?.[sourcePort], destination.controlPorts?.[destinationPort]];
    const link = { from: from ?? source.id, to: to ?? destination.id, isControl: (from ?? to) !== undefined };
    // Split an offloaded frame into packets, or it would be lost as a whole, or fill a slow link's queue for seconds.
    for (const packet of this.#model.countsPackets(link) ? segmentsOf(frame) : [Buffer.from(frame)]) {
      const dueMs = this.#model.arrivalMs(link, packet.length - PAYLOAD, nowMs);
      if (dueMs !== undefined) this.#hold(link, packet, destination.macBytes, dueMs);
    }
  }

  #answerArp(request: Buffer, nowMs: number): void {
    const target = this.#stations.get(request.readUInt32BE(ARP.targetIp));
    const isRequest = request.readUInt16BE(ARP.operation) === ARP_REQUEST;
    if (!isRequest || target === undefined || request.readUInt32BE(ARP.senderIp) !== this.#gateway) return;
    const reply = Buffer.from(request);
    reply.writeUInt16BE(ARP_REPLY, ARP.operation);
    target.macBytes.copy(reply, ARP.sender);
    request.copy(reply, ARP.senderIp, ARP.targetIp, ARP.end);
    request.copy(reply, ARP.target, ARP.sender, ARP.target);
    this.#hold(OUTSIDE_FAULTS, reply, request.subarray(ARP.sender, ARP.senderIp), nowMs);
  }

  #hold(link: Link, frame: Buffer, destination: Buffer, dueMs: number): void {
    if (this.#heldBytes + frame.length > HELD_BYTES_MAX) return;
    this.#heldBytes += frame.length;
    destination.copy(frame, ETHERNET);
    // Rewrite the source MAC address, or the bridge would learn that the sender has moved to the emulator's port.
    this.#mac.copy(frame, ETHERNET + 6);
    const queue = this.#queues.get(keyOf(link)) ?? { link, frames: [] };
    queue.frames.push({ frame, dueMs });
    this.#queues.set(keyOf(link), queue);
  }
}

/** The first bytes of the UDP payload, where a test datagram of `probe.ts` carries `Network.token`. */
function markOf(frame: Buffer): Buffer {
  const start = transportStart(frame) + UDP_HEADER_BYTES;
  return frame.subarray(start, start + TOKEN_BYTES);
}

/**
 * Alters a test datagram's token, so that `probe.ts` can tell that the datagram went through the emulator. Reversing
 * the token's 16-bit words keeps the UDP checksum valid.
 */
export function stamp(token: Buffer): void {
  token.reverse().swap16();
}

/** Returns zeros if the packet has no TCP header. */
function tcpPorts(frame: Buffer): [source: number, destination: number] {
  const start = transportStart(frame);
  if (!hasHeaderOf(TCP, frame) || frame.length < start + 4) return [0, 0];
  return [frame.readUInt16BE(start), frame.readUInt16BE(start + 2)];
}

function isKernelReply(frame: Buffer): boolean {
  const start = transportStart(frame);
  if (hasHeaderOf(ICMP, frame)) return frame[start] !== ICMP_ECHO_REQUEST;
  return hasHeaderOf(TCP, frame) && ((frame[start + TCP_FLAGS] ?? 0) & TCP_RST) !== 0;
}

/** Whether the frame has this protocol's header. Only the first fragment of an IP packet does. */
function hasHeaderOf(protocol: number, frame: Buffer): boolean {
  return frame.readUInt8(IP.protocol) === protocol && (frame.readUInt16BE(IP.fragment) & 0x1fff) === 0;
}

export function macBytes(mac: string): Buffer {
  return Buffer.from(mac.replaceAll(":", ""), "hex");
}

export function ipBytes(address: string): Buffer {
  return Buffer.from(address.split(".").map(Number));
}

function ipNumber(address: string): number {
  return ipBytes(address).readUInt32BE();
}
