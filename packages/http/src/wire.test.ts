// Tests over real connections, for behaviour that `inject` cannot show.
import { once } from "node:events";
import { type AddressInfo, connect, type Socket } from "node:net";
import { connect as connectTls } from "node:tls";
import type { Call } from "@steppe/model";
import {
  EventBatch,
  Job,
  type JobGetRequest,
  JobGetResponse,
  JobListResponse,
  JobListStub,
  JobRegisterResponse,
} from "@steppe/proto";
import { createAuthority } from "@steppe/runtime/certificates";
import { afterEach, describe, expect, it } from "vitest";
import { createWorld, META, REGISTERED, type World, type WorldOptions } from "./testing/world.ts";

const open: { close(): unknown }[] = [];
afterEach(async () => {
  for (const it of open.splice(0).reverse()) await it.close();
});

async function serve(options: WorldOptions): Promise<World & { port: number }> {
  const world = createWorld(options);
  open.push(world.app);
  await world.app.listen({ host: "127.0.0.1", port: 0 });
  return { ...world, port: (world.app.server.address() as AddressInfo).port };
}

/** Sends raw bytes, and collects the response until the server closes the connection. */
async function talk(
  port: number,
  request: string | Buffer,
  ca?: string,
): Promise<{ socket: Socket; reply: Promise<string> }> {
  const socket = ca === undefined ? connect(port, "127.0.0.1") : connectTls({ port, host: "127.0.0.1", ca });
  open.push({ close: () => socket.destroy() });
  await once(socket, ca === undefined ? "connect" : "secureConnect");
  let text = "";
  socket.setEncoding("utf8").on("data", (chunk) => {
    text += chunk;
  });
  const reply = once(socket, "close").then(() => text);
  socket.write(request);
  return { socket, reply };
}

const request = (line: string, ...headers: string[]) =>
  `${[`${line} HTTP/1.1`, "Host: localhost", ...headers].join("\r\n")}\r\n\r\n`;

/** A stub read that waits until its signal aborts, like a blocking query on an object that never changes. */
function blockedGet() {
  const arrived = Promise.withResolvers<Call>();
  const get = (_request: JobGetRequest, call: Call) => {
    arrived.resolve(call);
    return new Promise<never>((_resolve, reject) => {
      call.signal.addEventListener("abort", () => reject(call.signal.reason));
    });
  };
  return { get, arrived: arrived.promise };
}

describe("a connection", () => {
  it("dots and double slashes in the path are part of the job ID", async () => {
    const answers = { jobs: { get: async () => JobGetResponse.create({ Job: Job.create({ ID: "x" }), Meta: META }) } };
    const { port, calls } = await serve({ answers });
    for (const path of ["../x", "a/./b", "//x//"]) {
      await (await talk(port, request(`GET /v1/job/${path}`, "Connection: close"))).reply;
    }
    expect(calls.map((call) => (call.request as JobGetRequest).JobID)).toEqual(["../x", "a/./b", "//x//"]);
  });

  it("a write without Content-Length is treated as having an empty body", async () => {
    const { port } = await serve({});
    for (const headers of [[], ["Content-Length: 0"]]) {
      const { reply } = await talk(port, request("PUT /v1/jobs", ...headers, "Connection: close"));
      expect(await reply).toMatch(/^HTTP\/1\.1 400 [\s\S]*Request body is empty$/);
    }
  });

  it.each(["utf8", "latin1"] as const)(
    "a path with unescaped non-ASCII characters in %s returns 400",
    async (encoding) => {
      const { port, calls } = await serve({});
      const { reply } = await talk(port, Buffer.from(request("GET /v1/job/café"), encoding));
      expect(await reply).toMatch(/^HTTP\/1.1 400/);
      expect(calls).toEqual([]);
    },
  );

  it("a request with a 64 KiB URL and an HTTP/2 upgrade offer is served normally", async () => {
    const answers = { jobs: { get: async () => JobGetResponse.create({ Job: Job.create({ ID: "x" }), Meta: META }) } };
    const { port, calls } = await serve({ answers });
    const id = "x".repeat(65_000);
    const offer = ["Connection: Upgrade, HTTP2-Settings", "Upgrade: h2c", "HTTP2-Settings: AAEAAEAA"];
    const { socket, reply } = await talk(port, request(`GET /v1/job/${id}`, ...offer));
    await once(socket, "data");
    socket.end();
    expect(await reply).toMatch(/^HTTP\/1.1 200/);
    expect(calls[0]?.request).toMatchObject({ JobID: id });
  });

  it("a disconnect aborts the client's blocking query, and logs no error", async () => {
    const { get, arrived } = blockedGet();
    const { port, logged } = await serve({ answers: { jobs: { get } } });
    const { socket } = await talk(port, request("GET /v1/job/web?index=5"));
    const call = await arrived;
    expect(call.signal.aborted).toBe(false);
    socket.destroy();
    if (!call.signal.aborted) await once(call.signal, "abort");
    expect(logged.map(({ message }) => message)).not.toContain("request failed unexpectedly");
  });

  it("on close, a blocking query returns 503 at once, and a write in flight finishes", async () => {
    const { get, arrived } = blockedGet();
    const written = Promise.withResolvers<JobRegisterResponse>();
    const asked = Promise.withResolvers<void>();
    const evaluate = () => {
      asked.resolve();
      return written.promise;
    };
    const { port, app } = await serve({ answers: { jobs: { get, evaluate } } });
    const blocked = await talk(port, request("GET /v1/job/web?index=5"));
    const write = await talk(port, request("PUT /v1/job/web/evaluate"));
    await Promise.all([arrived, asked.promise]);

    const closed = app.close();
    const answer = await blocked.reply;
    written.resolve(JobRegisterResponse.create(REGISTERED));

    expect(answer).toMatch(/^HTTP\/1.1 503 /);
    expect(answer).toContain("server is shutting down");
    expect(await write.reply).toMatch(/^HTTP\/1.1 200 [\s\S]*Connection: close/);
    await closed;
  });

  it("on close, a compressed stream ends, and its keep-alive connection is closed", async () => {
    async function* stream(_request: object, { signal }: Call) {
      yield EventBatch.create();
      await once(signal, "abort");
    }
    const { port, app } = await serve({ answers: { events: { stream } } });
    const { socket, reply } = await talk(port, request("GET /v1/event/stream", "Accept-Encoding: gzip"));
    await once(socket, "data");
    await app.close();
    expect(await reply).toMatch(/^HTTP\/1.1 200 /);
  });

  it("an oversized chunked body returns 413", async () => {
    const { port, calls } = await serve({ bodyLimit: 100 });
    const chunk = `c8\r\n${"x".repeat(200)}\r\n0\r\n\r\n`;
    const { reply } = await talk(port, request("PUT /v1/jobs", "Transfer-Encoding: chunked") + chunk);
    expect(await reply).toMatch(/^HTTP\/1.1 413 [\s\S]*request body is larger than 100 bytes$/);
    expect(calls).toEqual([]);
  });

  it("a client that sends all of an oversized body before reading still gets its 413", async () => {
    const { port } = await serve({ bodyLimit: 1000 });
    const { socket, reply } = await talk(port, request("PUT /v1/jobs", "Content-Length: 20000000"));
    for (let sent = 0; sent < 20; sent++) {
      if (!socket.write("x".repeat(1_000_000))) await once(socket, "drain");
    }
    expect(await reply).toMatch(/^HTTP\/1.1 413 [\s\S]*request body is larger than 1000 bytes$/);
  });

  it.each(["web", "Zürich €"])("a non-ASCII page token is sent as UTF-8 with a body containing %s", async (name) => {
    const Meta = { ...META, NextToken: "default.straße-€" };
    const { port } = await serve({
      answers: { jobs: { get: async () => ({ Job: Job.create({ Name: name }), Meta }) } },
    });
    const { reply } = await talk(port, request("GET /v1/job/web", "Connection: close"));
    expect(await reply).toContain("X-Nomad-NextToken: default.straße-€\r\n");
    expect(await reply).toContain(`"Name":"${name}"`);
  });

  it.each(["GET", "HEAD"])("a non-ASCII page token is sent as UTF-8 for a %s of a long list", async (method) => {
    const Meta = { ...META, NextToken: "default.straße-€" };
    const { port } = await serve({ answers: { jobs: { list: async () => ({ Jobs: JOBS, Meta }) } } });
    const { reply } = await talk(port, request(`${method} /v1/jobs`, "Connection: close"));
    expect(await reply).toContain("X-Nomad-NextToken: default.straße-€\r\n");
  });

  it("a stream whose first chunk is empty sends its headers at once", async () => {
    async function* open(_request: object, { signal }: Call) {
      yield { Data: new Uint8Array(0) };
      await once(signal, "abort");
    }
    const { port } = await serve({ answers: { clientCalls: { open } } });
    const { socket } = await talk(port, request("GET /v1/client/fs/stream/a?path=b"));
    expect((await once(socket, "data"))[0]).toMatch(/^HTTP\/1.1 200 [\s\S]*chunked\r\n\r\n$/);
  });

  it("a page token with a line break is percent-encoded, and accepted in that form", async () => {
    const NextToken = "a\r\nX-Evil: 1";
    const answers = { jobs: { list: async () => JobListResponse.create({ Meta: { ...META, NextToken } }) } };
    const { port, calls } = await serve({ answers });
    const { reply } = await talk(port, request("GET /v1/jobs", "Connection: close"));
    const token = /X-Nomad-NextToken: (.*)\r\n/.exec(await reply)?.[1] ?? "";
    expect(token).toBe("a%0d%0aX-Evil: 1");
    await (await talk(port, request(`GET /v1/jobs?next_token=${encodeURIComponent(token)}`, "Connection: close")))
      .reply;
    expect(calls[1]?.request).toMatchObject({ Query: { NextToken } });
  });

  it("bytes that are not HTTP get a plain-text 400", async () => {
    const { port } = await serve({});
    const { reply } = await talk(port, "what is this\r\n\r\n");
    expect(await reply).toMatch(/^HTTP\/1.1 400 Bad Request\r\nContent-Type: text\/plain/);
  });

  it("is kept alive across requests", async () => {
    const { port } = await serve({});
    const { reply } = await talk(port, request("GET /a") + request("GET /b") + request("GET /c", "Connection: close"));
    expect((await reply).match(/404 Not Found/g)).toHaveLength(3);
  });
});

const JOBS = Array.from({ length: 1000 }, (_, n) => JobListStub.create({ ID: `job-${n}` }));

const anyAnswer = () => ({
  jobs: {
    get: async () => JobGetResponse.create({ Job: Job.create({ ID: "web", Name: "Zürich" }), Meta: META }),
    list: async () => JobListResponse.create({ Jobs: JOBS, Meta: META }),
    evaluate: async () => REGISTERED,
  },
});

/** Creates TLS options with a certificate for 127.0.0.1. */
async function createTls() {
  const authority = await createAuthority("test", 1);
  const own = await authority.sign({ commonName: "x", dnsNames: [], ipAddresses: ["127.0.0.1"], days: 1 });
  const material = { ca: authority.cert, ...own };
  return { identity: { material, minVersion: "TLSv1.2", onReplace: () => undefined }, verifyClient: false } as const;
}

describe("a request", () => {
  it.each([
    ["a job", "GET /v1/job/web", "", []],
    ["a compressed job", "GET /v1/job/web", "", ["Accept-Encoding: gzip"]],
    ["only the headers", "HEAD /v1/job/web", "", []],
    ["a streamed list", "GET /v1/jobs?prefix=", "", []],
    ["a compressed streamed list", "GET /v1/jobs", "", ["Accept-Encoding: gzip"]],
    ["no such path", "GET /v1/nothing", "", []],
    ["a method that is not served", "DELETE /v1/jobs", "", []],
    ["a bad parameter", "GET /v1/jobs?index=x", "", []],
    ["a write", "PUT /v1/job/web/evaluate", '{"JobID":"web"}', []],
    ["a write with invalid JSON", "PUT /v1/jobs", "{", []],
    ["a body that is too long", "PUT /v1/jobs", "x".repeat(2000), []],
  ])("gets the same response with and without TLS: %s", async (_what, line, body, headers) => {
    const length = body === "" ? [] : [`Content-Length: ${body.length}`];
    const sent = request(line, ...length, ...headers, "Connection: close") + body;
    const answers: string[] = [];
    for (const tls of [undefined, await createTls()]) {
      const { port } = await serve({ answers: anyAnswer(), bodyLimit: 1000, ...(tls && { tls }) });
      const { reply } = await talk(port, sent, tls?.identity.material.ca);
      answers.push((await reply).replace(/Date: [^\r]*\r\n/, ""));
    }
    expect(answers[0]).toBe(answers[1]);
    expect(answers[0]).toMatch(/^HTTP/);
  });

  it("that is pipelined behind another is answered in order", async () => {
    const written = Promise.withResolvers<JobRegisterResponse>();
    const asked = Promise.withResolvers<void>();
    const evaluate = () => {
      asked.resolve();
      return written.promise;
    };
    const { port } = await serve({ answers: { jobs: { evaluate } } });
    const { socket, reply } = await talk(port, request("PUT /v1/job/web/evaluate"));
    await asked.promise;
    socket.write(request("GET /a"));
    socket.write(request("GET /b", "Connection: close"));
    written.resolve(REGISTERED);
    expect((await reply).match(/HTTP\/1.1 \d+/g)).toEqual(["HTTP/1.1 200", "HTTP/1.1 404", "HTTP/1.1 404"]);
  });

  it("is answered even if its headers differ from earlier ones on the connection", async () => {
    const { port } = await serve({});
    const { socket, reply } = await talk(port, "");
    for (let n = 0; n < 10; n++) {
      socket.write(request("GET /a", `Traceparent: ${n}`));
      await once(socket, "data");
    }
    socket.end();
    expect((await reply).match(/404 Not Found/g)).toHaveLength(10);
  });

  it.each(["", request("GET /a")])("an idle connection times out after %j", async (first) => {
    const { port, app } = await serve({});
    app.server[first === "" ? "requestTimeout" : "keepAliveTimeout"] = 20;
    const { reply } = await talk(port, first);
    expect(await reply).toMatch(first === "" ? /^$/ : /^HTTP\/1.1 404 /);
  });

  it("a blocking query outlasts the idle and request timeouts", async () => {
    const { get, arrived } = blockedGet();
    const { port, app } = await serve({ answers: { jobs: { get } } });
    app.server.keepAliveTimeout = 20;
    const { socket } = await talk(port, request("GET /v1/job/web?index=5"));
    const call = await arrived;
    await (await talk(port, request("GET /a"))).reply;
    // Shorten this timeout only now, or the requests above could time out on a busy machine.
    app.server.requestTimeout = 20;
    for (let n = 0; n < 2; n++) await (await talk(port, "")).reply;
    expect([call.signal.aborted, socket.closed]).toEqual([false, false]);
  });
});
