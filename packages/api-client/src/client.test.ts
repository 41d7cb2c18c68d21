import { once } from "node:events";
import { createServer, type RequestListener } from "node:http";
import type { AddressInfo } from "node:net";
import { Readable } from "node:stream";
import { describe, expect, onTestFinished, test } from "vitest";
import { ApiClient, fetchTransport, nodeTransport, readLines, readText } from "./index.ts";

test("a URL escapes its ID, repeats arrays and omits empty parameters", () => {
  const api = new ApiClient({ transport: fetchTransport, region: "eu", namespace: "" });
  expect(api.url("GET /v1/job/{id}/summary", { id: "a/$&?" })).toBe("/v1/job/a%2F%24%26%3F/summary?region=eu");
  expect(api.url("GET /v1/var/{id}", { id: "a/b#", region: "" })).toBe("/v1/var/a/b%23");
  expect(api.url("GET /v1/var/{id}", { id: "a/../b", region: "" })).toBe("/v1/var/a%2F..%2Fb");
  const query = { topic: ["Job", "Node"], index: "0", wait: undefined };
  expect(api.url("GET /v1/event/stream", { query })).toBe("/v1/event/stream?region=eu&topic=Job&topic=Node&index=0");
});

test("lines and characters may span chunks", async () => {
  const bytes = Readable.from([...Buffer.from("é\n\nend")].map((byte) => Uint8Array.of(byte)));
  expect(await Readable.from(readLines(bytes)).toArray()).toEqual(["é", "", "end"]);
});

describe.each(Object.entries({ fetch: fetchTransport, node: nodeTransport() }))("over %s", (_, transport) => {
  async function serve(listener: RequestListener): Promise<ApiClient> {
    const server = createServer(listener).listen(0, "127.0.0.1");
    onTestFinished(() => server.close().closeAllConnections());
    await once(server, "listening");
    return new ApiClient({ transport, baseUrl: `http://127.0.0.1:${(server.address() as AddressInfo).port}` });
  }

  test("token and body are sent, and headers are read", async () => {
    const api = await serve(async (request, response) => {
      response.writeHead(200, { "X-Nomad-Index": 7, "X-Nomad-NextToken": "b", "Steppe-Missing-Regions": "eu, us" });
      response.end(JSON.stringify([request.method, request.headers["x-nomad-token"], await readText(request)]));
    });
    const reply = await api.with({ token: "secret" }).reply("PUT /v1/jobs", { body: { Job: { ID: "é" } } });
    expect(reply).toMatchObject({
      body: ["PUT", "secret", '{"Job":{"ID":"é"}}'],
      index: 7,
      nextToken: "b",
      missing: ["eu", "us"],
      copied: [],
      lastContactMs: 0,
    });
  });

  test("an error has the status and the agent's text", async () => {
    const api = await serve((_, response) => response.writeHead(404).end("job not found\n"));
    // @ts-expect-error The ID is required.
    await expect(api.call("GET /v1/job/{id}")).rejects.toMatchObject({ status: 404, message: "job not found" });
  });

  test("a watch blocks on the last index, and yields only changes", async () => {
    const indexes = [7, 7, 9];
    const api = await serve(({ url }, response) =>
      response.setHeader("X-Nomad-Index", indexes.shift() ?? 0).end(JSON.stringify([url, indexes.length])),
    );
    const watch = api.watch("GET /v1/jobs");
    expect((await watch.next()).value).toEqual(["/v1/jobs", 2]);
    expect((await watch.next()).value).toEqual(["/v1/jobs?wait=10s&index=7", 0]);
  });

  test("a signal or a timeout ends a request", async () => {
    const controller = new AbortController();
    const api = await serve(() => controller.abort(new Error("cancelled")));
    await expect(api.call("GET /v1/jobs", { signal: controller.signal })).rejects.toThrow("cancelled");
    await expect(api.call("GET /v1/jobs", { timeoutMs: 1 })).rejects.toThrow("aborted");
  });
});
