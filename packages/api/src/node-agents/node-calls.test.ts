import { setImmediate as nextTurn } from "node:timers/promises";
import { NodeAnswer, NodeCall, type NodeRequest } from "@steppe/proto";
import { expect, test } from "vitest";
import { NodeCalls } from "./node-calls.ts";

test.each([
  { bytes: 1024, buffered: 8 },
  { bytes: 256 * 1024, buffered: 2 },
])("a node waits after $buffered unread chunks of $bytes bytes", async ({ bytes, buffered }) => {
  const calls = new NodeCalls();
  const { signal } = new AbortController();
  const request = calls.requests("node", signal).next();
  const response = calls.open("call", "node", NodeCall.create(), signal);
  const first = response.next();
  const { CallID } = (await request).value as NodeRequest;
  const answer = NodeAnswer.create({ CallID, Node: { NodeID: "node" }, Data: new Uint8Array(bytes) });
  const send = () => Promise.race([calls.answer(answer), nextTurn("waits")]);
  await send();
  await first;

  for (let n = 0; n < buffered; n++) expect(await send()).toBe(true);
  expect(await send()).toBe("waits");
});
