import { mockNode } from "@steppe/model/internal";
import { expect, onTestFinished, test } from "vitest";
import { purgeRemovedNodes } from "./removed-nodes.ts";
import { TestCluster } from "./testing/cluster.ts";

test("a node is purged if its machine was removed before the term or during it, and again if it comes back", async () => {
  const { region, client } = new TestCluster();
  const [first = "", second = "", third] = [0, 1, 2].map((n) => mockNode({}, n).ID);
  const register = (n: number) => client.propose({ $case: "RegisterNode", value: { Node: mockNode({}, n) } }, {});
  const nodes = async () => {
    await region.clock.advance(2000);
    return [...client.view.nodes.slotOf.keys()];
  };
  await Promise.all([0, 1, 2].map(register));
  const removed = new Set([first]);
  let notify = () => {};
  const onRemoval = (listener: () => void) => {
    notify = listener;
    return () => undefined;
  };
  const term = new AbortController();
  onTestFinished(() => term.abort());
  const { view, propose, onApplied, clock, logger } = region.member("leader");
  const removals = { has: (id: string) => removed.has(id), onRemoval };
  void purgeRemovedNodes({ removals, view, propose, onApplied, clock, logger }, term.signal);
  expect(await nodes()).toEqual([second, third]);

  removed.add(second);
  notify();
  expect(await nodes()).toEqual([third]);

  expect((await register(0)).Refusal).toBeUndefined();
  expect(await nodes()).toEqual([third]);
});
