import { randomUUID } from "node:crypto";
import { once } from "node:events";
import { createServer, type RequestListener } from "node:http";
import type { AddressInfo } from "node:net";
import { json } from "node:stream/consumers";
import { formatHistory, parseHistory } from "@steppe/checkers";
import { eventually } from "@steppe/runtime/internal";
import { expect, onTestFinished, test } from "vitest";
import { Entries } from "./entries.ts";
import { FailoverClient } from "./failover-client.ts";
import { countWrites } from "./summary.ts";
import { TestVariable } from "./test-writer.ts";
import { Writer } from "./writer.ts";

const timeoutMs = 60_000;
const write = (client: FailoverClient) => client.send("PUT", "/");

async function serve(listener: RequestListener): Promise<string> {
  const server = createServer(listener).listen(0, "127.0.0.1");
  onTestFinished(() => server.close().closeAllConnections());
  await once(server, "listening");
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
}

test("a write fails over with the same Idempotency-Key, and the next write stays on the new server", async () => {
  const keys: unknown[] = [];
  const responding = (status: number) =>
    serve(({ headers }, response) => {
      keys.push(headers["idempotency-key"]);
      response.writeHead(status).end();
    });
  await using writer = new Writer({ servers: [await responding(503), await responding(200)], write, timeoutMs });
  await writer.more(2);
  expect(writer.failedAttempts).toMatchObject([{ status: 503 }]);
  expect(keys.slice(0, 3).map((key) => keys.indexOf(key))).toEqual([0, 0, 2]);
});

test("a writer's history is in the format of the checkers", async () => {
  let requests = 0;
  const servers = [await serve((_, response) => response.writeHead(requests++ === 0 ? 503 : 200).end("busy"))];
  await using writer = new Writer({ servers, write, retryForMs: 0, timeoutMs });
  await writer.more(1);
  expect(parseHistory(formatHistory(writer.history)).slice(0, 2)).toMatchObject([
    { call: 0, outcome: "failed", error: "busy" },
    { call: 1, outcome: "ok", result: null },
  ]);
});

test.each([
  [{}, "failed"],
  [{ "Steppe-Outcome": "unknown" }, "unknown"],
])("a 503 with the headers %j has the outcome %s", async (headers, outcome) => {
  const servers = [await serve((_, response) => response.writeHead(503, headers).end())];
  expect(await write(new FailoverClient({ servers, retryForMs: 0, timeoutMs }))).toMatchObject({ outcome });
});

test("a fixed-rate writer sends at most 32 requests to a hung server, and can still stop", async () => {
  let requests = 0;
  const writer = new Writer({ servers: [await serve(() => requests++)], write, perSecond: 10_000, timeoutMs });
  await eventually(() => expect(requests).toBe(32));
  await writer.stop(0);
  expect(writer.writes.map(({ outcome }) => outcome)).toEqual(Array(32).fill("unknown"));
});

test.each([
  ["replays its response", 200, 0],
  ["executes it again", 409, 1],
])("a retried test write whose server %s (status %i) counts as %i doubled", async (_, status, doubled) => {
  let stored: object | undefined;
  const server = await serve(async (request, response) => {
    if (stored)
      return void response.writeHead(status, { "Content-Type": "application/json" }).end(JSON.stringify(stored));
    stored = { ...((await json(request)) as object), ModifyIndex: 5 };
    response.destroy();
  });
  const entries = new Entries(randomUUID());
  await new TestVariable(entries, "eu").write(
    new FailoverClient({ servers: [server], isFinal: () => true, timeoutMs }),
  );
  expect(countWrites(entries.all())).toMatchObject({ acknowledged: 1, doubled });
});
