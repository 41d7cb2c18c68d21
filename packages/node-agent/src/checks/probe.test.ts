// These tests probe real sockets on loopback.
import { createServer, type Server as HttpServer } from "node:http";
import { type AddressInfo, createServer as createTcpServer, type Server as TcpServer } from "node:net";
import { Server, ServerCredentials } from "@grpc/grpc-js";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { type NetworkQuestion, probeNetwork } from "./probe.ts";

let http: HttpServer;
let silent: TcpServer;
const never = new AbortController().signal;
const portOf = (server: TcpServer | HttpServer) => (server.address() as AddressInfo).port;

beforeAll(async () => {
  http = createServer((request, response) => {
    const { method, url, headers } = request;
    response.statusCode = Number(/\d+/.exec(url ?? "")?.[0] ?? 200);
    response.end(`${method} ${url} ${headers["x-asked"]} ${"y".repeat(4000)}`);
  });
  // Accepts connections but never responds.
  silent = createTcpServer();
  for (const server of [http, silent]) {
    await new Promise<void>((listening) => server.listen(0, "127.0.0.1", listening));
  }
});
afterAll(() => {
  http.close();
  silent.close();
});

const get = (fields: Partial<NetworkQuestion & { kind: "http" }>): NetworkQuestion => ({
  kind: "http",
  host: "127.0.0.1",
  port: portOf(http),
  tls: false,
  verify: true,
  path: "/",
  method: "GET",
  headers: {},
  body: "",
  ...fields,
});

describe("probe", () => {
  test.each([
    [200, true, "nomad: http ok"],
    [302, true, "POST /302 a, b yyy"],
    [404, false, "POST /404 a, b yyy"],
    [503, false, "POST /503 a, b yyy"],
  ])("an HTTP check that gets status %i passes: %j", async (statusCode, ok, output) => {
    const question = get({ path: `/${statusCode}`, method: "POST", headers: { "X-Asked": ["a", "b"] }, body: "?" });
    const answer = await probeNetwork(question, 5000, never);
    expect(answer).toMatchObject({ ok, statusCode });
    expect(answer.output).toContain(output);
    expect(answer.output.length).toBeLessThanOrEqual(3072);
  });

  test("a TCP check passes if the port accepts connections", async () => {
    const answer = await probeNetwork({ kind: "tcp", host: "127.0.0.1", port: portOf(silent) }, 5000, never);
    expect(answer).toEqual({ ok: true, output: "nomad: tcp ok", statusCode: 0 });
  });

  test("a check of a closed port fails with the reason", async () => {
    const port = 1;
    const tcp = await probeNetwork({ kind: "tcp", host: "127.0.0.1", port }, 5000, never);
    expect(tcp).toMatchObject({ ok: false, output: expect.stringContaining("dial tcp 127.0.0.1:1: ") });
    const answer = await probeNetwork(get({ port }), 5000, never);
    expect(answer).toMatchObject({ ok: false, output: expect.stringContaining("ECONNREFUSED"), statusCode: 0 });
  });

  test("an HTTP check that gets no response times out", async () => {
    const answer = await probeNetwork(get({ port: portOf(silent) }), 50, never);
    expect(answer).toEqual({ ok: false, output: "nomad: timed out after 50 ms", statusCode: 0 });
  });

  test("a gRPC check returns the health of the server, or of a named service", async () => {
    const grpc = new Server();
    const raw = { requestStream: false, responseStream: false, requestSerialize: same, requestDeserialize: same };
    const Check = { path: "/grpc.health.v1.Health/Check", ...raw, responseSerialize: same, responseDeserialize: same };
    grpc.addService(
      { Check },
      {
        // A service "ill" is NOT_SERVING, which is 2.
        Check: (call: { request: Buffer }, reply: (error: null, answer: Buffer) => void) =>
          reply(
            null,
            call.request.includes("huge")
              ? Buffer.alloc(2 ** 20)
              : Buffer.from([0x08, call.request.includes("ill") ? 2 : 1]),
          ),
      },
    );
    const port = await new Promise<number>((bound, failed) =>
      grpc.bindAsync("127.0.0.1:0", ServerCredentials.createInsecure(), (error, it) =>
        error ? failed(error) : bound(it),
      ),
    );
    const ask = (service: string) =>
      probeNetwork({ kind: "grpc", host: "127.0.0.1", port, tls: false, verify: true, service }, 5000, never);
    expect([await ask(""), await ask("ill")]).toMatchObject([{ ok: true }, { ok: false, output: "not serving" }]);
    expect(await ask("huge")).toMatchObject({ ok: false, output: expect.stringContaining("larger than") });
    grpc.forceShutdown();
  });
});

const same = (bytes: Buffer): Buffer => bytes;
