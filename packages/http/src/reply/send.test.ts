import { once } from "node:events";
import { type IncomingMessage, request } from "node:http";
import type { AddressInfo } from "node:net";
import { gunzipSync, inflateSync } from "node:zlib";
import { Job, JobGetResponse, JobListResponse, JobListStub } from "@steppe/proto";
import { eventually } from "@steppe/runtime/internal";
import { describe, expect, it, onTestFinished } from "vitest";
import { createWorld, META, META_HEADERS } from "../testing/world.ts";

const answers = {
  jobs: {
    get: async ({ JobID }: { JobID: string }) =>
      JobGetResponse.create(
        JobID === "web" ? { Job: Job.create({ ID: "web", Name: "Zürich" }), Meta: META } : { Meta: META },
      ),
  },
};

const get = (url: string, headers: Record<string, string> = {}, method: "GET" | "HEAD" = "GET") =>
  createWorld({ answers }).app.inject({ method, url, headers });

describe("compression", () => {
  it.each([
    ["gzip", gunzipSync],
    ["deflate", inflateSync],
  ])("compresses the body with %s if the client accepts it", async (encoding, unpack) => {
    const plain = await get("/v1/job/web");
    const packed = await get("/v1/job/web", { "accept-encoding": encoding });
    expect(packed.headers).toMatchObject({
      ...META_HEADERS,
      "content-encoding": encoding,
      "content-length": String(packed.rawPayload.length),
      vary: "Accept-Encoding",
    });
    expect(unpack(packed.rawPayload).toString()).toBe(plain.body);
    expect(plain.headers).not.toHaveProperty("content-encoding");
  });

  it("applies to errors too", async () => {
    const reply = await get("/v1/job/none", { "accept-encoding": "gzip" });
    expect(reply.statusCode).toBe(404);
    expect(gunzipSync(reply.rawPayload).toString()).toBe("job not found");
  });

  it("leaves an empty body empty", async () => {
    const reply = await get("/nowhere", { "accept-encoding": "gzip" });
    expect(reply.rawPayload).toHaveLength(0);
    expect(reply.headers).not.toHaveProperty("content-encoding");
  });
});

describe("HEAD", () => {
  it.each([{}, { "accept-encoding": "gzip" }])("with %o returns GET's headers and no body", async (headers) => {
    const full = await get("/v1/job/web");
    const head = await get("/v1/job/web", headers, "HEAD");
    expect(head.statusCode).toBe(200);
    expect(head.rawPayload).toHaveLength(0);
    expect(head.headers).toMatchObject({ ...META_HEADERS, "content-length": String(full.rawPayload.length) });
    expect(head.headers).not.toHaveProperty("content-encoding");
  });

  it("of an unknown job returns 404 without a body", async () => {
    const head = await get("/v1/job/none", {}, "HEAD");
    expect([head.statusCode, head.body, head.headers["content-length"]]).toEqual([404, "", "13"]);
  });
});

describe("a list of 1,000", () => {
  const Jobs = Array.from({ length: 1_000 }, (_, n) => JobListStub.create({ ID: `job-${n}`, Name: "Zürich" }));
  const long = createWorld({ answers: { jobs: { list: async () => JobListResponse.create({ Jobs, Meta: META }) } } });
  const list = (headers: Record<string, string> = {}, method: "GET" | "HEAD" = "GET", query = "") =>
    long.app.inject({ method, url: `/v1/jobs${query}`, headers });
  const ids = (body: string) => (JSON.parse(body) as { ID: string }[]).map(({ ID }) => ID);
  const all = Jobs.map(({ ID }) => ID);

  it("is streamed completely and in order", async () => {
    const reply = await list();
    expect(reply.headers).toMatchObject({ ...META_HEADERS, "content-type": "application/json" });
    expect(reply.headers).not.toHaveProperty("content-length");
    expect(ids(reply.body)).toEqual(all);
  });

  it("has the same content when compressed", async () => {
    const reply = await list({ "accept-encoding": "gzip" });
    expect(ids(gunzipSync(reply.rawPayload).toString())).toEqual(all);
  });

  it("returns only headers for HEAD", async () => {
    const reply = await list({}, "HEAD");
    expect([reply.statusCode, reply.body]).toEqual([200, ""]);
    expect(reply.headers).toMatchObject(META_HEADERS);
  });

  it("is indented with ?pretty", async () => {
    const reply = await list({}, "GET", "?pretty");
    expect(reply.body).toBe(`${JSON.stringify(reply.json(), null, 4)}\n`);
    expect(reply.headers).not.toHaveProperty("content-length");
    expect(ids(reply.body)).toEqual(all);
  });

  it("is serialized once per encoding for concurrent clients", async () => {
    let written = 0;
    const row = (ID: string) => ({
      ...JobListStub.create(),
      get ID() {
        written++;
        return ID;
      },
    });
    for (const length of [100, 1_000]) {
      const Jobs = Array.from({ length }, (_, n) => row(`job-${n}`));
      const { app } = createWorld({ answers: { jobs: { list: async () => ({ Jobs, Meta: META }) } } });
      written = 0;
      const ask = (headers: Record<string, string>) => app.inject({ url: "/v1/jobs", headers });
      const encodings = [{}, {}, { "accept-encoding": "gzip" }, { "accept-encoding": "gzip" }];
      const [first, second, ...packed] = await Promise.all(encodings.map(ask));
      expect(ids(first?.body ?? "")).toHaveLength(length);
      for (const body of [second?.body, ...packed.map(({ rawPayload }) => gunzipSync(rawPayload).toString())]) {
        expect(body).toBe(first?.body);
      }
      // A short list is serialized once for all encodings, and a long list once per encoding.
      expect(written).toBe(length === 100 ? length : 2 * length);
    }
  });

  it("lets other requests run before it is written", async () => {
    const order: string[] = [];
    await Promise.all([
      list().then(() => order.push("list")),
      long.app.inject({ url: "/v1/status/leader" }).then(() => order.push("other")),
    ]);
    expect(order).toEqual(["other", "list"]);
  });

  it("lets another request finish before sending headers to 20 concurrent clients", async () => {
    const get = answers.jobs.get;
    const { app } = createWorld({ answers: { jobs: { get, list: async () => ({ Jobs, Meta: META }) } } });
    const order: string[] = [];
    app.addHook("onSend", async ({ url }) => void order.push(url));
    const urls = [...Array.from({ length: 20 }, () => "/v1/jobs"), "/v1/job/web"];
    await Promise.all(urls.map((url) => app.inject({ url })));
    expect(order.indexOf("/v1/job/web")).toBe(0);
  });

  it("ends the request if the client disconnects before its turn", async () => {
    const list = async () => {
      app.server.closeAllConnections();
      return { Jobs, Meta: META };
    };
    const { app, served, waiting, logged } = createWorld({ answers: { jobs: { list } } });
    const url = await app.listen({ host: "127.0.0.1", port: 0 });
    onTestFinished(() => app.close());
    await once(request(`${url}/v1/jobs`).end(), "error");
    await eventually(() => expect(served).toHaveLength(1));
    expect([waiting.requests, logged.map(({ message }) => message)]).toEqual([0, ["client went away"]]);
  });
});

it("a list of a few large rows is streamed", async () => {
  const Jobs = ["a", "b", "c"].map((ID) => JobListStub.create({ ID, Name: ID.repeat(500_000) }));
  const { app } = createWorld({ answers: { jobs: { list: async () => ({ Jobs, Meta: META }) } } });
  const reply = await app.inject("/v1/jobs");
  expect(reply.headers).not.toHaveProperty("content-length");
  expect(reply.json()).toMatchObject(Jobs.map(({ ID, Name }) => ({ ID, Name })));
});

describe("pretty", () => {
  it("indents by four spaces and ends with a newline", async () => {
    const reply = await get("/v1/job/web?pretty");
    expect(reply.body).toBe(`${JSON.stringify(reply.json(), null, 4)}\n`);
    expect(reply.body).toContain('\n    "ID": "web"');
    expect(reply.headers["content-length"]).toBe(String(reply.rawPayload.length));
  });

  it("leaves the JSON compact if set to 0", async () => {
    expect((await get("/v1/job/web?pretty=0")).body).not.toContain("\n");
  });
});

describe("unknown paths and methods", () => {
  it.each(["/ui/", "/v1", "/v1/nothing", "/v1/job"])("%s returns 404 with an empty body", async (url) => {
    const reply = await get(url);
    expect([reply.statusCode, reply.body, reply.headers["content-length"]]).toEqual([404, "", "0"]);
  });

  it.each([
    ["GET", "//v1/jobs?prefix=a", 301, "/v1/jobs?prefix=a"],
    ["PUT", "/v1//jobs", 308, "/v1/jobs"],
    ["GET", "/ui/../v1/./jobs", 301, "/v1/jobs"],
    ["GET", "//page.example/", 301, "/page.example/"],
  ] as const)("%s %s redirects with %i to %s", async (method, path, status, location) => {
    const { app } = createWorld({ answers });
    await app.listen({ host: "127.0.0.1", port: 0 });
    onTestFinished(() => app.close());
    const { port } = app.server.address() as AddressInfo;
    const sent = request({ host: "127.0.0.1", port, method, path }).end();
    const [reply] = (await once(sent, "response")) as [IncomingMessage];
    reply.resume();
    expect([reply.statusCode, reply.headers.location]).toEqual([status, location]);
  });

  it.each([
    ["PUT", "/v1/evaluations"],
    ["DELETE", "/v1/jobs"],
    ["GET", "/v1/job/web/evaluate"],
    ["DELETE", "/v1/job/web/periodic/force"],
    ["POST", "/v1/job/web/allocations"],
    ["PATCH", "/v1/job/web"],
    ["POST", "/v1/agent/self"],
    ["PUT", "/v1/allocation/x"],
    ["HEAD", "/v1/job/web/evaluate"],
  ] as const)("%s %s returns 405", async (method, url) => {
    const { app, calls } = createWorld({ answers });
    const reply = await app.inject({ method, url });
    expect(reply.statusCode).toBe(405);
    expect(reply.body).toBe(method === "HEAD" ? "" : "Invalid method");
    expect(calls).toEqual([]);
  });
});
