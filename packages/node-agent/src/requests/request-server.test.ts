import { type NodeAnswer, NodeCall, NodeIdentity } from "@steppe/proto";
import { createClock, createRandom } from "@steppe/runtime";
import { expect, onTestFinished, test } from "vitest";
import type { NodeAgentServer } from "../server-api.ts";
import { ServerPool } from "../server-pool.ts";
import { silent } from "../testing/fixtures.ts";
import { createServerDouble } from "../testing/server-double.ts";
import { RequestServer } from "./request-server.ts";

test.each([
  ["with an ID runs", "call", ["alloc.restart"], undefined],
  ["without an ID, as from a server before 0.5.0, is refused", undefined, [], expect.stringContaining("0.5.0")],
])("a call %s", async (_, ID, expected, refusal) => {
  const [clock, random] = [createClock(), createRandom()];
  const ended = Promise.withResolvers<NodeAnswer>();
  const double = createServerDouble().connect("server");
  const server: NodeAgentServer = {
    ...double,
    async *takeRequests(request, signal) {
      yield { CallID: "delivery", Kind: { $case: "Call", value: NodeCall.create({ Method: "alloc.restart", ID }) } };
      yield* double.takeRequests(request, signal);
    },
    async answer(answer) {
      if (answer.End) ended.resolve(answer);
      return { Gone: false };
    },
  };
  const ran: string[] = [];
  async function* answer({ Method }: NodeCall) {
    ran.push(Method);
    yield new Uint8Array();
  }
  const pool = new ServerPool(["server"], () => server, clock, random);
  const requests = new RequestServer({ identity: NodeIdentity.create(), pool, answer, clock, random, logger: silent });
  onTestFinished(() => requests.close());

  void requests.run();

  expect((await ended.promise).Refusal?.Message).toEqual(refusal);
  expect(ran).toEqual(expected);
});
