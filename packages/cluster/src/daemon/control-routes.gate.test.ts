// Tests a real cluster's control API against the OpenAPI document that it serves.
import { Validator } from "@seriousme/openapi-schema-validator";
import { Ajv2020 } from "ajv/dist/2020.js";
import { afterAll, expect, test, vi } from "vitest";
import { Cluster } from "../backends/process/cluster.ts";
import { OPERATION_KINDS, OPERATIONS } from "../faults/operations.ts";
import { parseOperation, readOperation } from "../faults/read-operation.ts";
import { request } from "../http/request.ts";
import { openControls } from "./control-server.ts";
import { Controls } from "./controls.ts";

interface Document {
  readonly paths: Record<string, Record<string, { readonly operationId: string }>>;
}

const cluster = await Cluster.start({ regions: ["us"], natsNodes: 0, logFolder: false });
const server = await openControls();
server.serve(new Controls(cluster), () => undefined);
afterAll(async () => {
  server.close();
  await cluster.close();
});

const served = await request<Document>("GET", `${server.url}/v1/openapi.json`);
/** The served document allows extra fields, for forward compatibility. This copy rejects undocumented fields. */
const closed = JSON.parse(served.text, (_, it) => (it?.properties ? { ...it, additionalProperties: false } : it));
const ajv = new Ajv2020({ strict: false, validateFormats: false }).addSchema(closed, "api");

function violations(pointer: readonly string[], value: unknown): unknown {
  const schema = `api#/${pointer.map((name) => name.replaceAll("/", "~1")).join("/")}`;
  return ajv.validate(schema, value) ? undefined : ajv.errors;
}

const called = new Set<string>();

/** Sends a request, and validates the response against the OpenAPI document. */
async function call(method: string, url: string, body?: unknown): Promise<{ status: number; body: unknown }> {
  const response = await request(method, server.url + url, body);
  const path = url.replace(/\?.*/, "");
  const responses = ["paths", path, method.toLowerCase(), "responses", response.status === 200 ? "200" : "default"];
  expect(violations([...responses, "content", "application/json", "schema"], response.body), url).toBeUndefined();
  called.add(`${method} ${path}`);
  return response;
}

test("the document is valid as OpenAPI 3.1, and names the server that it came from", async () => {
  const { valid, errors } = await new Validator().validate(JSON.parse(served.text));
  const ids = Object.values(served.body.paths).flatMap((it) => Object.values(it).map(({ operationId }) => operationId));

  expect({ valid, errors }).toEqual({ valid: true, errors: undefined });
  expect(ids).toEqual([...new Set(ids)]);
  expect(served.body).toMatchObject({ servers: [{ url: server.url }] });
});

test("the document and the server accept the same values in each field of each operation", () => {
  const samples = [undefined, "", "eu", "/v1/", "/ v1", true, -1e15, -5, 0, 0.5, 1, 2, 60_001];
  const valid = { name: "us", switch: true, latency: 5, offset: 5, share: 0.5, count: 5, path: "/v1/", glob: "*" };
  for (const kind of OPERATION_KINDS) {
    const { parameters } = OPERATIONS[kind];
    const whole = Object.fromEntries(
      parameters.map(({ field, type }) => [field, field === "from" ? "ap" : valid[type]]),
    );
    const variants = parameters.flatMap(({ field }) => samples.map((it) => ({ ...whole, [field]: it })));
    for (const fields of [whole, ...variants]) {
      const text = JSON.stringify({ kind, ...fields });
      const read = expect(() => readOperation(JSON.parse(text)), text);
      if (violations(["components", "schemas", "Operation"], JSON.parse(text))) read.toThrow();
      else read.not.toThrow();
    }
  }
});

test.each([
  ["text", "api-delay us -latency 1.5s -count 2\n"],
  ["a JSON string", '"api-delay us -latency 1.5s -count 2"'],
  ["a JSON object", ' {"kind": "api-delay", "target": "us", "latencyMs": 1500, "count": 2}'],
])("an operation is applied from %s", async (_, body) => {
  const operation = { kind: "api-delay", target: "us", latencyMs: 1500, count: 2 };

  expect(await call("POST", "/v1/operations?observe=false", body)).toMatchObject({ body: { fault: { operation } } });
  expect(cluster.faults).toMatchObject([{ operation }]);
  await call("POST", "/v1/operations?observe=false", "heal");
  expect(cluster.faults).toEqual([]);
});

test.each([
  ["", 'unknown operation ""'],
  ["crash", 'crash requires the argument "target"'],
  ["crash us\ncrash eu", 'unexpected argument "crash"'],
  ["slow us us/server-1 -loss 120%", "-loss must be a percentage"],
  ["partition us", "partition requires"],
  ['{"kind": "crash"', "the request body is not valid JSON"],
  ['["crash", "us"]', "kind must be one of"],
])("the operation %j is refused with the reason", async (body, reason) => {
  expect(await call("POST", "/v1/operations", body)).toMatchObject({
    status: 400,
    body: { error: expect.stringContaining(reason) },
  });
  expect(cluster.faults).toEqual([]);
});

test.each([
  [[], "a list of one or more operations"],
  [["crash us/server-1", "freeze us/client-1"], "must all be of one kind"],
  [["stop us/server-1", "stop us/client-1"], "must all be of one kind"],
  [["crash us", "crash us/client-1"], "two hit us/client-1"],
  [["crash us/client-1", "crash eu"], "unknown region eu"],
])("the simultaneous operations %j are refused with the reason", async (texts, reason) => {
  expect(
    await call(
      "POST",
      "/v1/simultaneous-operations",
      texts.map((it) => parseOperation(it)),
    ),
  ).toMatchObject({
    status: 400,
    body: { error: expect.stringContaining(reason) },
  });
  expect(cluster.faults).toEqual([]);
});

// A browser sends a text body to any origin without a CORS preflight, so the server itself has to refuse it.
test.each([
  ["another site", { origin: "https://other.test" }],
  ["a site whose name starts like ours", { origin: "http://localhost.other.test" }],
  ["another port of this machine", { origin: "http://localhost:3000" }],
  ["another site, which names no origin", { "sec-fetch-site": "cross-site" }],
  ["a file or a sandboxed frame", { origin: "null" }],
  ["a site whose name resolves to this machine", { host: `other.test:${new URL(server.url).port}` }],
])("a page of %s cannot inject a fault, as text or as JSON", async (_, sender) => {
  const headers = { ...sender, "content-type": "text/plain" };
  for (const body of ["api-refuse us", '{"kind": "api-refuse", "target": "us"}']) {
    const response = await request("POST", `${server.url}/v1/operations?observe=false`, body, { headers });

    expect([response.status, response.headers["access-control-allow-origin"]]).toEqual([403, undefined]);
  }
  expect(cluster.faults).toEqual([]);
});

test.each([
  ["", "container is required"],
  ["container=db-1", "the cluster has no Compose project"],
  ...["", "0", "-1", "1.5", "all", "10001"].map((it) => [`container=db-1&lines=${it}`, "from 1 to 10000"]),
])("a request for output with the query %j is refused with the reason", async (query, reason) => {
  expect(await call("GET", `/v1/compose-output?${query}`)).toMatchObject({
    status: 400,
    body: { error: expect.stringContaining(reason) },
  });
});

test("every route responds as the OpenAPI document specifies", async () => {
  // A cluster of processes has no Compose project.
  vi.spyOn(cluster, "composeOutput").mockResolvedValueOnce("ready\n");
  const requests = [
    ["POST", "/v1/operations?check=true", "crash us"],
    ["POST", "/v1/operations", "api-refuse us -count 1"],
    ["POST", "/v1/operations?observe=false", "slow us/client-1 us/server-1 -latency 1ms -rate 1000000"],
    ["GET", "/v1/cluster"],
    ["GET", "/v1/allocations?region=us"],
    ["GET", "/v1/compose-containers"],
    ["GET", "/v1/compose-output?container=db-1&lines=5"],
    ["GET", "/v1/command"],
    ["POST", "/v1/reset"],
    ["POST", "/v1/operations", "kill us"],
    ["POST", "/v1/simultaneous-operations", cluster.processes.map(({ id }) => ({ kind: "crash", target: id }))],
    ["GET", "/v1/cluster?leaders=false"],
    ["GET", "/v1/events?after=0"],
    ["GET", "/v1/ledger"],
    ["POST", "/v1/logs"],
    ["POST", "/v1/down"],
    ["GET", "/v1/openapi.json"],
  ] as const;
  for (const [method, url, body] of requests) expect(await call(method, url, body), url).toMatchObject({ status: 200 });
  expect(await call("POST", "/v1/ledger/writer?pause=soon")).toMatchObject({ status: 400 });
  for (const path of ["/v1/ledger/writer", "/v1/chaos-lock"]) {
    expect((await fetch(server.url + path, { method: "POST" })).status).toBe(200);
    called.add(`POST ${path}`);
  }

  const described = Object.entries(served.body.paths).flatMap(([path, methods]) =>
    Object.keys(methods).map((method) => `${method.toUpperCase()} ${path}`),
  );
  expect([...called].sort()).toEqual(described.sort());
});
