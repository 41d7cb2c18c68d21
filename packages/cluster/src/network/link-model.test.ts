import { expect, test } from "vitest";
import { OPERATIONS } from "../faults/operations.ts";
import { parseOperation } from "../faults/read-operation.ts";
import { parseLatency } from "./latency.ts";
import { LinkModel } from "./link-model.ts";

function modelOf(faults: string[], latency?: string, random = () => 0.5) {
  const rules = faults.map(parseOperation).flatMap((it) => OPERATIONS[it.kind].rules?.(it) ?? []);
  return new LinkModel({ rules, latency }, random);
}

const link = (from: string | undefined, to: string, isControl = false) => ({ from, to, isControl });
const [US, EU, EU2, AP] = ["us/client-1", "eu/client-1", "eu/client-2", "ap/client-1"];

test.each([
  ["partition eu", US, EU, undefined],
  ["partition eu", EU, US, undefined],
  ["partition eu", EU, EU2, 0],
  ["partition eu", US, AP, 0],
  ["partition eu", undefined, EU, 0],
  ["partition eu -from us", AP, EU, 0],
  ["partition eu -one-way", EU, US, 0],
  ["partition eu/client-1", EU, EU2, undefined],
  ["partition eu/client-1 -from eu", EU, EU, 0],
  ["partition eu", "eu/container:db", US, undefined],
  ["cut eu", US, EU, 0],
  ["slow us eu -latency 9ms", US, EU, 0],
])("under %s, a task's packet from %s to %s arrives at %s", (fault, from, to, arrivalMs) => {
  expect(modelOf([fault]).arrivalMs(link(from, to), 100, 0)).toBe(arrivalMs);
});

test("the standing latency, every degrade and the last slow add up", () => {
  const faults = [
    "degrade us eu -latency 1ms",
    "degrade eu * -latency 2ms",
    "slow us eu -latency 4ms",
    "slow us eu -latency 8ms",
  ];
  const model = modelOf(faults, "100ms,eu:us=16ms");

  expect(model.arrivalMs(link(US, EU), 100, 0)).toBe(19);
  expect(model.arrivalMs(link(US, "eu/server-1", true), 100, 0)).toBe(27);
  expect(model.arrivalMs(link(US, AP), 100, 0)).toBe(100);
  expect(model.isImpaired(link(EU, EU2))).toBe(false);
});

test.each([
  [0, 30],
  [1, 50],
])("jitter moves the latency either way (random number %d)", (random, arrivalMs) => {
  const model = modelOf(["degrade us eu -latency 40ms -jitter 10ms"], undefined, () => random);
  expect(model.arrivalMs(link(US, EU), 100, 0)).toBe(arrivalMs);
});

test("the nodes of a region share a rate in each direction, and a long backlog is dropped", () => {
  const model = modelOf(["degrade us eu -rate 100000"]);
  const arrivals = [EU, EU2, EU, EU2].map((from) => model.arrivalMs(link(from, US), 10_000, 0));

  expect(arrivals).toEqual([100, 200, 300, undefined]);
  expect(model.arrivalMs(link(US, EU), 10_000, 0)).toBe(100);
});

test("a slow link buffers six packets of tasks, whatever Steppe's own connections send", () => {
  const model = modelOf(["degrade us eu -rate 10000"]);
  const burst = (length: number, isControl: boolean) =>
    Array.from({ length }, () => model.arrivalMs(link(EU, US, isControl), 1500, 0));

  expect(burst(3, true)).toEqual([150, 300, undefined]);
  expect(burst(7, false)).toEqual([150, 300, 450, 600, 750, 900, undefined]);
});

test("a full queue still has room for a small packet", () => {
  const model = modelOf(["degrade us eu -rate 1000"]);
  expect([1500, 1500, 100].map((bytes) => model.arrivalMs(link(EU, US), bytes, 0))).toEqual([1500, undefined, 1600]);
});

test.each([
  "degrade eu eu",
  "degrade eu eu/client-1",
  "degrade eu/client-1 *",
  "degrade * eu/client-2",
  "slow eu eu",
  "slow * *",
])("%s acts once in each direction", (fault) => {
  let draws = 0;
  const model = modelOf([`${fault} -latency 80ms -loss 5% -rate 1000`], undefined, () => (draws++ < 2 ? 0.5 : 0));
  for (const it of [link(EU, EU2, true), link(EU2, EU, true)]) {
    draws = 0;
    expect(model.latencyMaxMs(it)).toBe(80);
    // A second draw for the loss would drop the packet.
    expect(model.arrivalMs(it, 100, 0)).toBe(180);
  }
});

test.each([
  ["", "latency must be a list"],
  ["us-eu=40ms", 'got "us-eu=40ms"'],
  ["us:eu=2m", "each at most 1m"],
  ["us:mars=1ms", "unknown region mars"],
  ["us:us=1ms", "between two regions"],
  ["us:eu=1ms,eu:us=2ms", "given twice for eu:us"],
])("the latency %j is rejected", (text, message) => {
  expect(() => parseLatency(text, ["us", "eu"])).toThrow(message);
});
