import { expect, test } from "vitest";
import type { Rule } from "../links/rules.ts";
import { Forwarder, ipBytes, macBytes } from "./forwarder.ts";

const OWN_MAC = "02:00:00:00:00:ff";
const US = { id: "us/client-1", address: "10.0.0.2", mac: "02:00:00:00:00:02" };
const EU = { id: "eu/client-1", address: "10.0.0.3", mac: "02:00:00:00:00:03" };
const ROUTER = { id: undefined, address: "10.0.0.4", mac: "02:00:00:00:00:04", controlPorts: { 7002: "eu/server-1" } };
const CUT: Rule = { from: "*", to: "eu", quality: "cut", reachesTasks: true };
const slowBy = (latencyMs: number): Rule => ({
  ...CUT,
  quality: { latencyMs, loss: 0, rate: Number.POSITIVE_INFINITY },
});

function configure(forwarder: Forwarder, rules: Rule[], nowMs = 0): Forwarder {
  forwarder.configure(
    { stations: [US, EU, ROUTER], mac: OWN_MAC, gateway: "10.0.0.1", latency: undefined, rules },
    nowMs,
  );
  return forwarder;
}

const frame = (to: string, from: string, ...rest: (Buffer | string)[]) =>
  Buffer.concat([
    Buffer.alloc(10),
    macBytes(to),
    macBytes(from),
    ...rest.map((it) => Buffer.from(it as string, "hex")),
  ]);
const tcp = (source: string, destination: string, port: number, macs: [string, string] = [OWN_MAC, US.mac]) =>
  frame(
    ...macs,
    "0800",
    "450000280000400040060000",
    ipBytes(source),
    ipBytes(destination),
    "c000",
    port.toString(16).padStart(4, "0"),
  );

function released(forwarder: Forwarder, nowMs: number): Buffer[] {
  const frames: Buffer[] = [];
  forwarder.release(nowMs, (it) => frames.push(it));
  return frames;
}

test("a frame is held for the latency, and then goes to its station's MAC address", () => {
  const forwarder = configure(new Forwarder(), [slowBy(40)]);
  forwarder.accept(tcp(US.address, EU.address, 80), 0);

  expect(forwarder.release(39, () => expect.unreachable())).toBe(40);
  expect(released(forwarder, 40)).toEqual([tcp(US.address, EU.address, 80, [EU.mac, OWN_MAC])]);
});

/** A frame that stands for 44 packets. */
function offloaded(): Buffer {
  // The rest of a TCP header with the sequence number 1, and FIN and ACK.
  const header = Buffer.from("00000001000000005011ffff00000000", "hex");
  const frame = Buffer.concat([tcp(US.address, EU.address, 80), header, Buffer.alloc(44 * 1460)]);
  // The virtio header: TCP segments of 1460 bytes.
  frame.write("01013600b40522001000", "hex");
  return frame;
}

test("the packets of an offloaded frame are lost one by one", () => {
  const forwarder = configure(new Forwarder(), [{ ...CUT, quality: { latencyMs: 0, loss: 0.5, rate: Infinity } }]);

  forwarder.accept(offloaded(), 0);

  const { length } = released(forwarder, 0);
  expect(length).toBeGreaterThan(1);
  expect(length).toBeLessThan(44);
});

test("under a rate limit, an offloaded frame is split into packets, and does not block other packets", () => {
  const forwarder = configure(new Forwarder(), [{ ...CUT, quality: { latencyMs: 0, loss: 0, rate: 20_000 } }]);

  forwarder.accept(offloaded(), 0);
  forwarder.accept(tcp(US.address, EU.address, 80), 1);

  const frames = released(forwarder, 500);
  expect(frames.map(({ length }) => length - 24)).toEqual([1500, 1500, 1500, 1500, 1500, 1500, 24]);
  const headers = frames.slice(0, 3).map((it) => [it.readUInt16BE(26), it.readUInt32BE(48), it.readUInt8(57)]);
  expect(headers).toEqual([1, 1461, 2921].map((sequence) => [1500, sequence, 0x10]));
});

test.each([
  ["a partition drops them", [CUT], 0],
  ["a heal releases them", [], 1],
])("when frames are delayed by a minute, %s at once", (_, rules, count) => {
  const forwarder = configure(new Forwarder(), [slowBy(60_000)]);
  forwarder.accept(tcp(US.address, EU.address, 80), 0);

  expect(released(configure(forwarder, rules, 1), 1)).toHaveLength(count);
  expect(released(forwarder, 60_000)).toEqual([]);
});

test("a packet to a router port is subject to the faults of the process behind that port", () => {
  const forwarder = configure(new Forwarder(), [CUT]);
  for (const port of [7002, 7004]) forwarder.accept(tcp(US.address, ROUTER.address, port), 0);

  expect(released(forwarder, 0)).toEqual([tcp(US.address, ROUTER.address, 7004, [ROUTER.mac, OWN_MAC])]);
});

test("frames of unknown stations, flooded frames and truncated ones are dropped", () => {
  const forwarder = configure(new Forwarder(), []);
  const good = tcp(US.address, EU.address, 80);
  const flooded = tcp(US.address, EU.address, 80, [EU.mac, US.mac]);
  for (const it of [tcp("10.0.0.9", EU.address, 80), flooded, good.subarray(0, 30)]) forwarder.accept(it, 0);

  expect(released(forwarder, 0)).toEqual([]);
});

test("only the gateway's ARP requests are answered, with the station's own MAC address", () => {
  const forwarder = configure(new Forwarder(), [CUT]);
  const asker = "02:00:00:00:00:01";
  for (const address of ["10.0.0.1", "10.0.0.9"]) {
    const arp = ["0001080006040001", macBytes(asker), ipBytes(address), Buffer.alloc(6), ipBytes(EU.address)];
    forwarder.accept(frame("ff:ff:ff:ff:ff:ff", asker, "0806", ...arp), 0);
  }

  const reply = ["0001080006040002", macBytes(EU.mac), ipBytes(EU.address), macBytes(asker), ipBytes("10.0.0.1")];
  expect(released(forwarder, 0)).toEqual([frame(asker, OWN_MAC, "0806", ...reply)]);
});
