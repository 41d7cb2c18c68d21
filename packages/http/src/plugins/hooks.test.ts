// The app as other fastify plugins see it, and the hooks that count requests.
import { once } from "node:events";
import { get, type IncomingMessage } from "node:http";
import { connect } from "node:net";
import { gunzipSync } from "node:zlib";
import type { Call } from "@steppe/model";
import { EventBatch, Job, JobListStub } from "@steppe/proto";
import type { FastifyInstance } from "fastify";
import { expect, onTestFinished, test } from "vitest";
import { WebSocket } from "ws";
import { createWorld, META } from "../testing/world.ts";

const Jobs = Array.from({ length: 300 }, (_, n) => JobListStub.create({ ID: `job-${n}` }));
const answers = {
  jobs: { get: async () => ({ Job: Job.create({ ID: "web" }), Meta: META }), list: async () => ({ Jobs, Meta: META }) },
  events: {
    async *stream() {
      yield EventBatch.create();
    },
  },
};

function listen(app: FastifyInstance): Promise<string> {
  onTestFinished(() => app.close());
  return app.listen({ host: "127.0.0.1", port: 0 });
}

test.each([
  ["GET", "/v1/job/web", 200, "/v1/job/*"],
  ["HEAD", "/v1/job/web", 200, "none"],
  ["GET", "/v1/jobs", 200, "/v1/jobs"],
  ["GET", "/v1/event/stream", 200, "/v1/event/stream"],
  ["GET", "/v1/jobs?index=x", 400, "/v1/jobs"],
  ["PUT", "/v1/jobs", 413, "/v1/jobs"],
  ["GET", "/v1/nodes", 500, "/v1/nodes"],
  ["OPTIONS", "/v1/jobs", 204, "none"],
  ["GET", "/nothing", 404, "none"],
] as const)("a plugin's onSend hook runs once for %s %s", async (method, url, status, route) => {
  const { app } = createWorld({ answers, bodyLimit: 1 });
  let runs = 0;
  app.addHook("onSend", async (request, reply) => {
    runs += 1;
    reply.header("x-route", request.routeOptions.url ?? "none");
  });
  const reply = await app.inject({ method, url, payload: "{}" });
  expect([reply.statusCode, reply.headers["x-route"], runs]).toEqual([status, route, 1]);
});

test.each([
  ["/v1/regions", '<["us"]>'],
  ["/nothing", "<>"],
])("a plugin changes the body of %s before it is compressed", async (url, expected) => {
  const { app } = createWorld();
  app.addHook("onSend", async (_request, _reply, body) => `<${body}>`);
  const reply = await app.inject({ url, headers: { "accept-encoding": "gzip" } });
  expect(gunzipSync(reply.rawPayload).toString()).toBe(expected);
});

test("a plugin's onRequest hook can refuse a websocket", async () => {
  const { app } = createWorld();
  app.addHook("onRequest", async (_request, reply) => reply.code(401).send());
  const [error] = await once(new WebSocket(`${await listen(app)}/v1/job/web/action`), "error");
  expect(error.message).toContain("401");
});

test("a plugin's error keeps its 4xx status and is not logged", async () => {
  const { app, logged } = createWorld();
  app.addHook("onRequest", () => Promise.reject(Object.assign(new Error("slow down"), { statusCode: 429 })));
  const reply = await app.inject("/v1/regions");
  expect([reply.statusCode, reply.body, logged]).toEqual([429, "slow down", []]);
});

test("an upgrade pipelined behind another request closes the connection", async () => {
  const { port } = new URL(await listen(createWorld().app));
  const socket = connect(Number(port), "127.0.0.1").resume();
  const head = "GET /v1/job/web/action HTTP/1.1\r\nHost: localhost\r\n";
  socket.write(`${head}\r\n${head}Connection: Upgrade\r\nUpgrade: websocket\r\n\r\n`);
  expect(await once(socket, "close")).toEqual([false]);
});

test.each([
  ["/v1/job/web", "Content-Length"],
  ["/v1/jobs", "Transfer-Encoding"],
])("header names of %s keep their case, and JSON has no charset", async (path, framing) => {
  const address = await listen(createWorld({ answers, responseHeaders: { "X-XSS-Protection": "0" } }).app);
  const reply = await new Promise<IncomingMessage>((resolve) => get(address + path, resolve));
  await once(reply.resume(), "end");
  const expected = ["Content-Type", "application/json", "X-Nomad-Index", "X-Nomad-KnownLeader", "X-XSS-Protection"];
  expect(reply.rawHeaders).toEqual(expect.arrayContaining([...expected, framing]));
});

test("requests are reported by path, except blocking queries and unknown paths", async () => {
  const { app, served, waiting } = createWorld({ answers });
  for (const url of ["/v1/jobs", "/v1/job/a/b", "/v1/job/web?index=1", "/nothing"]) await app.inject(url);
  await app.inject({ method: "DELETE", url: "/v1/jobs" });
  expect(served).toEqual(["GET /v1/jobs 200", "GET /v1/job/ 200", "DELETE /v1/jobs 405"]);
  expect(waiting.requests).toBe(0);
});

test("a request stops counting as waiting when its client has gone", async () => {
  const arrived = Promise.withResolvers<void>();
  const sent = Promise.withResolvers<void>();
  const list = async (_request: object, { signal }: Call) => {
    arrived.resolve();
    await once(signal, "abort");
    throw signal.reason;
  };
  const { app, waiting } = createWorld({ answers: { jobs: { list } } });
  app.addHook("onSend", async () => sent.resolve());
  const request = get(`${await listen(app)}/v1/jobs`).on("error", () => undefined);
  await arrived.promise;
  expect(waiting.requests).toBe(1);
  request.destroy();
  await sent.promise;
  expect(waiting.requests).toBe(0);
});

test.each(["identity", "gzip"])("an endless stream in %s stops when its client has gone", async (encoding) => {
  const stopped = Promise.withResolvers<void>();
  async function* open() {
    try {
      for (;;) yield { Data: Buffer.alloc(100_000) };
    } finally {
      stopped.resolve();
    }
  }
  const { app, logged } = createWorld({ answers: { clientCalls: { open } } });
  const url = `${await listen(app)}/v1/client/fs/cat/a?path=b`;
  get(url, { headers: { "accept-encoding": encoding } }, (reply) => reply.destroy());
  await stopped.promise;
  expect(logged).toEqual([]);
});
