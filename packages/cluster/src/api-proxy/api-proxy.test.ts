import { execFileSync } from "node:child_process";
import { once } from "node:events";
import { createServer, type IncomingMessage, type ServerResponse, request as send } from "node:http";
import { type AddressInfo, connect, createServer as createTcpServer, type Server } from "node:net";
import { text } from "node:stream/consumers";
import { gzipSync } from "node:zlib";
import { DEADLINE_MS, eventually } from "@steppe/runtime/internal";
import { afterAll, expect, onTestFinished, test } from "vitest";
import { type RequestOptions, request } from "../http/request.ts";
import { ApiProxy, type ApiWrite, type RequestRule } from "./api-proxy.ts";

const proxy = new ApiProxy();
const reported: ApiWrite[] = [];
proxy.onWrite((write) => reported.push(write));
afterAll(() => proxy.close());
let serial = 0;

async function behindProxy(server: Server) {
  await once(server.listen(0, "127.0.0.1"), "listening");
  onTestFinished(() => void server.close());
  const part = `us/server-${++serial}`;
  const target = { host: "127.0.0.1", port: (server.address() as AddressInfo).port };
  const listener = await proxy.open(part);
  await listener.forwardTo(target);
  return { part, listener, target };
}

/** An API that echoes bodies. The test itself answers requests under `/held`. */
async function api() {
  const seen: string[] = [];
  const server = createServer(async (request, response) => {
    seen.push(`${request.method} ${request.url}`);
    if (!request.url?.startsWith("/held")) response.end(await text(request));
  });
  const { part, listener, target } = await behindProxy(server);
  return {
    part,
    listener,
    target,
    server,
    seen,
    /** Resolves with the HTTP status, or with the error code. Connections are kept alive. */
    call: (method: string, path: string, body?: unknown, options?: RequestOptions) =>
      request(method, listener.url + path, body, options).then(
        ({ status }) => status,
        ({ code }) => code,
      ),
    held: async () => (await once(server, "request"))[1] as ServerResponse,
    async inject(action: RequestRule["action"], options: object = {}) {
      const id = ++serial;
      await proxy.add(id, { action, status: 503, name: "api-refuse", processes: [part], ...options } as RequestRule);
      return id;
    },
    async writes() {
      await proxy.flush();
      return reported.filter((write) => write.part === part);
    },
  };
}

test("no fault: large bodies, keep-alive and 100-continue work", async () => {
  const { listener, server, call, writes } = await api();
  let connections = 0;
  server.on("connection", () => connections++);
  const large = "x".repeat(8e6);
  expect((await request("PUT", listener.url, large)).text === large).toBe(true);
  expect([await call("GET", "/"), await call("GET", "/")]).toEqual([200, 200]);
  expect(connections).toBe(1);
  const upload = send(listener.url, { method: "PUT", headers: { Expect: "100-continue" } });
  await once(upload, "continue");
  expect(await text((await once(upload.end("body"), "response"))[0])).toBe("body");
  expect(await writes()).toMatchObject(Array(2).fill({ status: 200, delivered: true }));
});

test("no fault: a client's disconnect aborts the agent's request, and the write is reported without status", async () => {
  const { listener, held, writes } = await api();
  const client = send(`${listener.url}/held`, { method: "PUT" })
    .on("error", () => undefined)
    .end();
  const response = await held();
  client.destroy();
  await once(response, "close");
  await eventually(async () => expect(await writes()).toMatchObject([{ status: undefined, delivered: false }]));
});

test("no fault: the client gets a connection error if the agent dies mid-response", async () => {
  const { call, held } = await api();
  const outcome = call("GET", "/held");
  const response = await held();
  response.write("half", () => response.destroy());
  expect(await outcome).toBe("ECONNRESET");
});

test("websocket frames are forwarded until a reset is injected", async () => {
  const { listener, server, inject } = await api();
  server.on("upgrade", (_, socket) => {
    socket.write("HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n\r\n");
    socket.pipe(socket);
  });
  const [, socket] = await once(
    send(listener.url, { headers: { Connection: "Upgrade", Upgrade: "websocket" } }).end(),
    "upgrade",
  );
  const frame = Buffer.from([0x81, 1, 65]);
  socket.write(frame);
  expect(await once(socket, "data")).toEqual([frame]);
  const [[error]] = await Promise.all([once(socket, "error"), inject("reset")]);
  expect(error.code).toBe("ECONNRESET");
});

test("HTTPS traffic is forwarded unchanged, and faults on it are rejected", async () => {
  const { part, listener, target } = await behindProxy(createTcpServer((socket) => socket.pipe(socket)));
  await listener.forwardTo({ ...target, isTls: true });
  const socket = connect(listener.port, "127.0.0.1");
  const record = Buffer.from([0x16, 3, 1, 0, 0]);
  socket.write(record);
  expect(await once(socket, "data")).toEqual([record]);
  socket.destroy();
  await expect(proxy.add(0, { action: "reset", processes: [part] })).rejects.toThrow(`${part} serves HTTPS`);
});

test("while an agent is down, its port refuses connections but stays reserved", async () => {
  const { listener, target, call } = await api();
  await listener.forwardTo(undefined);
  expect(await call("GET", "/")).toBe("ECONNREFUSED");
  await expect(proxy.open("eu/server-1", listener.port)).rejects.toThrow("is in use");
  await listener.forwardTo(target);
  expect(await call("GET", "/")).toBe(200);
});

test("waits for its port while a child process, between fork and exec, still holds the closed socket", async () => {
  const { listener, target, call } = await api();
  await listener.forwardTo(undefined);
  const held = createTcpServer().listen(listener.port, "127.0.0.1");
  await once(held, "listening");
  setTimeout(() => held.close(), 100);

  await listener.forwardTo(target);

  expect(await call("GET", "/")).toBe(200);
});

test.each([
  ["reject", 503],
  ["reset", "ECONNRESET"],
] as const)("%s: filters by path, also on open connections, with one count for all agents", async (kind, outcome) => {
  const [first, second, spared] = [await api(), await api(), await api()];
  await first.call("GET", "/v1/jobs");
  const id = await first.inject(kind, { processes: [first.part, second.part], count: 2, path: "/v1/job" });
  expect([await first.call("GET", "/v1/nodes"), await spared.call("GET", "/v1/jobs")]).toEqual([200, 200]);
  expect([await first.call("PUT", "/v1/jobs"), proxy.isActive(id)]).toEqual([outcome, true]);
  expect([await second.call("GET", "/v1/job/a"), proxy.isActive(id)]).toEqual([outcome, false]);
  expect([first.seen, second.seen, await first.writes()]).toEqual([["GET /v1/jobs", "GET /v1/nodes"], [], []]);
  expect(await first.call("PUT", "/v1/jobs")).toBe(200);
});

test("reject: responds to a large upload, and to pipelined requests in order", async () => {
  const { listener, call, inject } = await api();
  await inject("reject", { path: "/b" });
  expect(await call("PUT", "/b", "x".repeat(8e6))).toBe(503);
  const socket = connect(listener.port, "127.0.0.1");
  socket.write("HEAD /a HTTP/1.1\r\nHost: x\r\n\r\nGET /b HTTP/1.1\r\nHost: x\r\n\r\n");
  expect(await text(socket)).toMatch(/^HTTP\/1.1 200.*HTTP\/1.1 503.*not forwarded/s);
});

test("reset: ends an open stream only if the rule has no count and matches the path", async () => {
  const { listener, held, inject } = await api();
  const client = send(`${listener.url}/held`)
    .on("error", () => undefined)
    .end();
  const response = await held();
  response.flushHeaders();
  const [stream] = (await once(client, "response")) as [IncomingMessage];
  await inject("reset", { count: 1 });
  await inject("reset", { path: "/other" });
  response.write("event");
  expect(String(await once(stream, "data"))).toBe("event");
  await Promise.all([once(stream, "error"), once(response, "close"), inject("reset")]);
});

test("lose-response: the write takes effect; reads pass and do not count", async () => {
  const { call, seen, inject, writes } = await api();
  await inject("lose-response", { count: 1 });
  expect([await call("GET", "/v1/jobs"), await call("PUT", "/v1/jobs/parse")]).toEqual([200, 200]);
  expect([await call("PUT", "/v1/jobs", { ID: "a" }), await call("PUT", "/v1/jobs", { ID: "a" })]).toEqual([
    "ECONNRESET",
    200,
  ]);
  expect(seen).toHaveLength(4);
  const [lost, retried] = await writes();
  expect(lost).toMatchObject({ status: 200, response: { ID: "a" }, delivered: false });
  expect(retried).toMatchObject({ delivered: true, bodyDigest: lost?.bodyDigest });
});

test("delay: holds a request for the latency, or until the rule is removed", async () => {
  const { call, seen, inject } = await api();
  await inject("delay", { latencyMs: 50, count: 1 });
  const begun = performance.now();
  await call("GET", "/a");
  expect(performance.now() - begun).toBeGreaterThan(48);
  const id = await inject("delay", { latencyMs: 3_600_000, count: 1 });
  const outcome = call("GET", "/b");
  await eventually(() => expect(proxy.isActive(id)).toBe(false));
  expect(seen).toEqual(["GET /a"]);
  await proxy.remove(id);
  expect(await outcome).toBe(200);
});

test("a reported write includes IDs, even from a compressed response, but no secrets", async () => {
  const { call, held, writes } = await api();
  const headers = { "X-Nomad-Token": "hush", "Idempotency-Key": "key" };
  const body = {
    job: { ID: "shop", VaultToken: "hush", Multiregion: { regions: [{ Name: "eu" }] } },
    Items: { Name: "hush" },
  };
  const outcome = call("PUT", "/held?region=eu&X-Nomad-Token=hush", body, { headers });
  const answer = gzipSync(JSON.stringify({ EvalID: "e", SecretID: "hush" }));
  (await held()).writeHead(200, { "Content-Encoding": "gzip", "X-Nomad-Index": 7 }).end(answer);
  await outcome;
  const [write] = await writes();
  expect(write).toMatchObject({ url: "/held?region=eu", idempotencyKey: "key", index: 7 });
  expect(write).toMatchObject({ request: { Job: { ID: "shop", Regions: ["eu"] } }, response: { EvalID: "e" } });
  expect(JSON.stringify(write)).not.toContain("hush");
});

test("the proxy responds while the main thread is blocked on a client", async () => {
  const { listener, inject } = await api();
  await inject("reject");
  const script = `http.get("${listener.url}", (response) => response.pipe(process.stdout))`;
  expect(String(execFileSync(process.execPath, ["-e", script], { timeout: DEADLINE_MS }))).toContain("api-refuse");
});
