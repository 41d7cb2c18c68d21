// Behaviour that all routes share: OPTIONS, CORS, fixed headers, the root redirect, and the connection limit.
import { once } from "node:events";
import { type AddressInfo, connect } from "node:net";
import { text } from "node:stream/consumers";
import { describe, expect, onTestFinished, test } from "vitest";
import { createWorld } from "./testing/world.ts";

const CORS = {
  allowedOrigins: ["https://ui.example"],
  allowedHeaders: ["X-Mine"],
  allowCredentials: true,
  maxAgeMs: 60_000,
};

describe("OPTIONS", () => {
  test.each([
    ["/v1/regions", "GET, HEAD, OPTIONS"],
    ["/v1/jobs", "GET, PUT, POST, HEAD, OPTIONS"],
    ["/v1/job/a/evaluate", "PUT, POST, OPTIONS"],
  ])("%s returns 204 with the allowed methods", async (url, allow) => {
    const reply = await createWorld().app.inject({ method: "OPTIONS", url });
    expect([reply.statusCode, reply.headers.allow, reply.body]).toEqual([204, allow, ""]);
  });

  test("an unknown path returns 404", async () => {
    expect((await createWorld().app.inject({ method: "OPTIONS", url: "/v1/nothing" })).statusCode).toBe(404);
  });
});

describe("CORS", () => {
  const headersOf = async (cors: typeof CORS | undefined, origin: string, method: "GET" | "OPTIONS" = "GET") =>
    (await createWorld({ cors }).app.inject({ method, url: "/v1/regions", headers: { origin } })).headers;

  test("no origin is allowed by default", async () => {
    expect(await headersOf(undefined, "https://ui.example")).not.toHaveProperty("access-control-allow-origin");
  });

  test("an allowed origin may read the response and the API's headers", async () => {
    expect(await headersOf(CORS, "https://ui.example")).toMatchObject({
      "access-control-allow-origin": "https://ui.example",
      "access-control-allow-credentials": "true",
      "access-control-expose-headers": expect.stringContaining("X-Nomad-Index"),
    });
  });

  test("a preflight from an allowed origin returns the allowed methods and headers", async () => {
    expect(await headersOf(CORS, "https://ui.example", "OPTIONS")).toMatchObject({
      "access-control-allow-methods": "GET, HEAD, PUT, POST, DELETE",
      "access-control-allow-headers": expect.stringMatching(/X-Nomad-Token.*X-Mine/),
      "access-control-max-age": "60",
    });
  });

  test("any other origin is not allowed, and the response has Vary: Origin", async () => {
    const headers = await headersOf(CORS, "https://evil.example");
    expect(headers).not.toHaveProperty("access-control-allow-origin");
    expect(headers.vary).toContain("Origin");
  });

  test("the response has a wildcard if all origins are allowed", async () => {
    const open = { ...CORS, allowedOrigins: ["*"], allowCredentials: false };
    expect(await headersOf(open, "https://any.example")).toMatchObject({ "access-control-allow-origin": "*" });
  });
});

test("configured headers are added to every response, including errors and preflights", async () => {
  const { app } = createWorld({ responseHeaders: { "X-Frame-Options": "DENY" } });
  for (const [method, url] of [
    ["GET", "/v1/regions"],
    ["GET", "/v1/nothing"],
    ["DELETE", "/v1/regions"],
    ["OPTIONS", "/v1/regions"],
  ] as const) {
    expect((await app.inject({ method, url })).headers["x-frame-options"]).toBe("DENY");
  }
});

test("the root redirects to the web UI by a relative URL, which works behind a proxy", async () => {
  const reply = await createWorld().app.inject("/");
  expect([reply.statusCode, reply.headers.location]).toEqual([307, "ui/"]);
});

test("a connection above the per-client limit gets 429, and closing another makes room", async () => {
  const { app } = createWorld({ connsPerClientMax: 2 });
  await app.listen({ host: "127.0.0.1", port: 0 });
  onTestFinished(() => app.close());
  const { port } = app.server.address() as AddressInfo;
  const request = "GET /v1/regions HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n";
  const open = async () => {
    const socket = connect(port, "127.0.0.1");
    await once(socket, "connect");
    return socket;
  };
  const [first, second] = [await open(), await open()];
  const third = await open();
  third.write(request);
  const refused = await text(third);
  expect(refused).toMatch(/^HTTP\/1.1 429 Too Many Requests\r\n/);
  expect(refused).toMatch(/Your IP is issuing too many concurrent connections, please rate limit your calls/);
  first.write(request);
  expect(await text(first)).toMatch(/^HTTP\/1.1 200 OK/);
  const fourth = await open();
  fourth.write(request);
  expect(await text(fourth)).toMatch(/^HTTP\/1.1 200 OK/);
  second.destroy();
});
