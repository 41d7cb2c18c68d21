import { type HttpRegion, openHttpRegion } from "@steppe/agent/internal";
import type { SteppeError } from "@steppe/model";
import { mockNode } from "@steppe/model/internal";
import { ClientCallRequest, ClientInputRequest, NodeAnswer } from "@steppe/proto";
import type { Channels } from "@steppe/rpc";
import { createStepClock } from "@steppe/runtime/internal";
import { afterEach, beforeEach, describe, expect, test } from "vitest";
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
  expect((await Promise.race([taken, answer])) as unknown).toMatchObject({
    value: { Kind: { value: { ID: "call" } } },
  });
  const CallID = (await taken).value?.CallID ?? "";
  await calls.answer({ ...NodeAnswer.create({ CallID, Node: { NodeID } }), Data: Buffer.from("idle") });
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

describe("a restart whose node loses its stream after a minute", () => {
  /** The node connects again after `awayMs`, and ends the call if it gets it. */
  async function restart(awayMs: number) {
    const [calls, clock, connection] = [new NodeCalls(), createStepClock(), new AbortController()];
    const parts = { view: region.replica.view, calls, clock, region: "eu", channels: {} as Channels, peers: () => [] };
    const delivered: (string | undefined)[] = [];
    const take = async (until: AbortSignal) => {
      for await (const { CallID, Kind } of calls.requests(NodeID, until)) {
        if (Kind?.$case !== "Call") continue;
        delivered.push(Kind.value.ID);
        if (delivered.length > 1) await calls.answer(NodeAnswer.create({ CallID, Node: { NodeID }, End: true }));
      }
    };
    void take(connection.signal);
    const request = ClientCallRequest.create({ CallID: "call", NodeID, Method: "alloc.restart" });
    const frames = createClientCalls(parts).open(request, { signal, timeoutMs: 10_000 });
    const ended = frames[Symbol.asyncIterator]().next();
    const outcome = ended.then(
      () => "answered",
      (error: SteppeError) => error.code,
    );
    await clock.advance(60_000);
    connection.abort();
    await clock.advance(awayMs);
    void take(signal);
    await clock.advance(100);
    return [await outcome, delivered];
  }

  test("is repeated when the node is back, even after an election", async () => {
    expect(await restart(10_000)).toEqual(["answered", ["call", "call"]]);
  });

  test("has an unknown outcome if the node stays away", async () => {
    expect(await restart(15_000)).toEqual(["outcome-unknown", ["call"]]);
  });
});
