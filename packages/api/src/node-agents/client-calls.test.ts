import { type HttpRegion, openHttpRegion } from "@steppe/agent/internal";
import { mockNode } from "@steppe/model/internal";
import { ClientCallRequest, ClientInputRequest, NodeAnswer } from "@steppe/proto";
import type { Channels } from "@steppe/regions";
import { createStepClock } from "@steppe/runtime/internal";
import { afterEach, beforeEach, expect, test } from "vitest";
import { createClientCalls } from "./client-calls.ts";
import { NodeCalls } from "./node-calls.ts";

const NodeID = "00000000-0000-4000-8000-000000000001";
const { signal } = new AbortController();

let region: HttpRegion;

beforeEach(async () => {
  region = await openHttpRegion();
  await region.run({ $case: "RegisterNode", value: { Node: mockNode({ ID: NodeID }) } });
});
afterEach(() => region.close());

/** Sends a request to the ready node, which has no request stream yet. */
function ask() {
  const [calls, clock] = [new NodeCalls(), createStepClock()];
  const parts = { view: region.replica.view, calls, clock, region: "eu", channels: {} as Channels, peers: () => [] };
  const request = ClientCallRequest.create({ CallID: "call", NodeID, Method: "stats" });
  const frames = createClientCalls(parts).open(request, { signal, timeoutMs: 10_000 });
  const first = frames[Symbol.asyncIterator]().next();
  return { calls, clock, answer: first.then(({ value }) => String(value.Data), String) };
}

test("a request to a node that has just become ready waits for its request stream", async () => {
  const { calls, clock, answer } = ask();
  await clock.advance(1_000);
  const taken = calls.requests(NodeID, signal).next();
  await clock.advance(100);
  expect((await Promise.race([taken, answer])) as unknown).toMatchObject({ value: { CallID: "call" } });
  await calls.answer({ ...NodeAnswer.create({ CallID: "call", Node: { NodeID } }), Data: Buffer.from("idle") });
  expect(await answer).toBe("idle");
});

test("a request to a ready node that never connects fails after three seconds", async () => {
  const { clock, answer } = ask();
  await clock.advance(3_000);
  expect(await answer).toContain("No path to node");
});

test("input is reported as missed unless a server has its call", async () => {
  const calls = new NodeCalls();
  const parts = { view: region.replica.view, calls, region: "eu", channels: {} as Channels, peers: () => [] };
  const service = createClientCalls({ ...parts, clock: createStepClock() });
  const send = (CallID: string) => service.input(ClientInputRequest.create({ CallID }), { signal, timeoutMs: 10_000 });
  const taken = calls.requests(NodeID, signal).next();
  void calls.open("open", NodeID, { Method: "alloc.exec", AllocID: "", Arguments: "" }, signal).next();
  await taken;

  expect([await send("open"), await send("other")]).toEqual([{ Missed: false }, { Missed: true }]);
});
