// What the OpenTelemetry SDK makes of a tracer's spans and of the OTEL_ variables.
import { once } from "node:events";
import { createServer, type RequestListener } from "node:http";
import type { AddressInfo } from "node:net";
import { silentLogger, type Tracer } from "@steppe/model";
import { createRandom } from "@steppe/runtime";
import { createStepClock, eventually, settle } from "@steppe/runtime/internal";
import { afterEach, expect, onTestFinished, test, vi } from "vitest";
import { startTracing } from "../../packages/agent/src/tracer.ts";
import { PROTOCOLS, startReceiver } from "./otel.receiver.ts";

const CALLER = { TraceID: "4bf92f3577b34da6a3ce929d0e0e4736", ID: "00f067aa0ba902b7", Sampled: true };
const JOB = { Namespace: "default", JobID: "web" };
const REGISTER = { name: "jobs.register", waiting: "the log" };

afterEach(() => void vi.unstubAllEnvs());

async function tracingWith(variables: Record<string, string>) {
  for (const [name, value] of Object.entries(variables)) vi.stubEnv(name, value);
  const warnings: object[] = [];
  const logger = { ...silentLogger, warn: (fields: object, msg: string) => void warnings.push({ ...fields, msg }) };
  const config = { name: "server-1", region: "eu" };
  // This clock stands still, so `close` waits for the collector however slow the machine is.
  const { tracer, close } = await startTracing({ config, clock: createStepClock(), random: createRandom(), logger });
  return { tracer: tracer as Tracer, close, warnings };
}

test("with STEPPE_TRACING=off, a process has no tracer", async () => {
  expect((await tracingWith({ STEPPE_TRACING: "off" })).tracer).toBeUndefined();
});

/** A collector that is broken in the way that `answer` is. */
async function brokenCollector(answer: RequestListener): Promise<Record<string, string>> {
  const server = createServer(answer).listen(0, "127.0.0.1");
  onTestFinished(() => server.close().closeAllConnections());
  await once(server, "listening");
  return { OTEL_EXPORTER_OTLP_ENDPOINT: `http://127.0.0.1:${(server.address() as AddressInfo).port}` };
}

test.each(PROTOCOLS)(
  "over %s, spans keep their IDs, parents and times, and are sent at the close",
  async (protocol) => {
    await using receiver = await startReceiver();
    const { tracer, close, warnings } = await tracingWith({
      ...receiver.variables(protocol),
      OTEL_BSP_SCHEDULE_DELAY: "3600000",
      OTEL_SERVICE_NAME: "control-plane",
      OTEL_RESOURCE_ATTRIBUTES: "team=platform",
    });
    const root = tracer.start(REGISTER, undefined, JOB);
    const child = tracer.start({ name: "forward", detail: "us", waiting: "us" }, root, { ...JOB, EvalID: "e" });
    tracer.end(root);
    tracer.report({ ...child, StartTime: 2 ** 60, Duration: 2 ** 31, Error: "no-quorum" });
    await close();

    const [first, second] = receiver.spans;
    expect(first).toMatchObject({ traceId: root.TraceID, spanId: root.ID, kind: "SPAN_KIND_SERVER" });
    expect(first.parentSpanId ?? "").toBe("");
    expect(second).toMatchObject({
      traceId: root.TraceID,
      spanId: child.ID,
      parentSpanId: root.ID,
      name: "forward",
      kind: "SPAN_KIND_CLIENT",
      startTimeUnixNano: String(2n ** 60n),
      endTimeUnixNano: String(2n ** 60n + 2n ** 31n),
      status: { code: "STATUS_CODE_ERROR" },
      resource: { "service.name": "control-plane", "service.instance.id": "server-1.eu", team: "platform" },
    });
    expect(second.attributes).toEqual({
      "steppe.region": "eu",
      "steppe.process": "server-1",
      "steppe.namespace": "default",
      "steppe.job": "web",
      "steppe.evaluation": "e",
      "steppe.detail": "us",
      "error.type": "no-quorum",
      "rpc.system.name": "grpc",
      "rpc.method": "steppe.v1.Jobs/Register",
      "rpc.response.status_code": "UNAVAILABLE",
    });
    expect(warnings).toEqual([]);
  },
);

test("only a parent from another process is marked as remote", async () => {
  await using receiver = await startReceiver();
  const { tracer, close } = await tracingWith(receiver.variables("http/json"));
  const request = tracer.start(REGISTER, CALLER, JOB);
  tracer.end(tracer.start({ name: "commit", waiting: "the log" }, request, JOB));
  tracer.end(request);
  await close();

  expect(receiver.spans.map(({ flags }) => flags & 0x300)).toEqual([0x100, 0x300]);
});

test.each([
  ["not-found", 404, { "http.response.status_code": 404, "http.route": "/v1/job/{id}", "steppe.refusal": "not-found" }],
  ["no-leader", 500, { "http.response.status_code": 500, "error.type": "no-leader" }],
  ["not-found", undefined, { "rpc.response.status_code": "NOT_FOUND", "steppe.refusal": "not-found" }],
  ["no-leader", undefined, { "rpc.method": "steppe.v1.Jobs/Register", "error.type": "no-leader" }],
])("a request that ends with %s (HTTP status: %s) has %j", async (code, status, attributes) => {
  await using receiver = await startReceiver();
  const { tracer, close } = await tracingWith(receiver.variables());
  const exchange = { method: "PUT", route: "/v1/job/{id}", path: "/v1/job/web", scheme: "http", status };
  const call = { signal: AbortSignal.abort(), timeoutMs: 0, ...(status && { httpExchange: async () => exchange }) };
  tracer.end(tracer.start({ ...REGISTER, call }, CALLER, JOB), code);
  await settle();
  await close();

  expect(receiver.spans).toMatchObject([{ attributes }]);
  expect(receiver.spans[0].status.code === "STATUS_CODE_ERROR").toBe("error.type" in attributes);
});

test("over gRPC, a collector on this machine is not reached through a proxy", async () => {
  await using receiver = await startReceiver();
  const proxy = (await brokenCollector(() => {})).OTEL_EXPORTER_OTLP_ENDPOINT ?? "";
  const variables = { https_proxy: proxy, no_proxy: "example.test", no_grpc_proxy: "" };
  const { tracer, close } = await tracingWith({ ...receiver.variables("grpc"), ...variables });
  tracer.end(tracer.start(REGISTER, undefined, JOB));
  await close();

  expect(receiver.spans).toHaveLength(1);
});

test.each([
  ["", ["root", "sampled"]],
  ["parentbased_always_off", ["sampled"]],
  ["always_on", ["root", "sampled", "unsampled"]],
  ["always_off", []],
])("the sampler %j exports %j", async (OTEL_TRACES_SAMPLER, names) => {
  await using receiver = await startReceiver();
  const { tracer, close } = await tracingWith({ ...receiver.variables(), OTEL_TRACES_SAMPLER });
  const parents = { root: undefined, sampled: CALLER, unsampled: { ...CALLER, Sampled: false } };
  for (const [name, parent] of Object.entries(parents)) tracer.end(tracer.start({ name, waiting: "-" }, parent, JOB));
  await close();

  expect(receiver.spans.map(({ name }) => name)).toEqual(names);
});

test("a ratio exports some traces, each of them whole", async () => {
  await using receiver = await startReceiver();
  const sampler = { OTEL_TRACES_SAMPLER: "parentbased_traceidratio", OTEL_TRACES_SAMPLER_ARG: "0.5" };
  const { tracer, close } = await tracingWith({ ...receiver.variables(), ...sampler });
  const roots = Array.from({ length: 100 }, () => tracer.start(REGISTER, undefined, JOB));
  for (const span of roots.flatMap((root) => [root, tracer.start(REGISTER, root, JOB)])) tracer.end(span);
  await close();

  const sampled = roots.filter(({ Sampled }) => Sampled).map(({ TraceID }) => TraceID);
  expect(sampled.length % roots.length).not.toBe(0);
  expect(receiver.spans.map(({ traceId }) => traceId)).toEqual(sampled.flatMap((id) => [id, id]));
});

test("a collector that refuses every batch causes one warning", async () => {
  let batches = 0;
  const collector = await brokenCollector((_, response) => response.writeHead(401).end(() => batches++));
  const { tracer, close, warnings } = await tracingWith({ ...collector, OTEL_BSP_MAX_EXPORT_BATCH_SIZE: "1" });
  for (let i = 0; i < 20; i++) tracer.end(tracer.start(REGISTER, undefined, JOB));
  await eventually(async () => expect(batches).toBe(20));
  await close();

  expect(warnings).toEqual([{ msg: "cannot export spans", reason: "Unauthorized" }]);
});

test("while a collector hangs, only a batch and the queue are kept", async () => {
  let received = 0;
  const collector = await brokenCollector(async (request, response) => {
    received += (await request.toArray()).join("").split(REGISTER.name).length - 1;
    response.end();
  });
  const { tracer, close } = await tracingWith(collector);
  // The collector is in this thread, so it cannot answer before the loop ends.
  for (let i = 0; i < 10_000; i++) tracer.end(tracer.start(REGISTER, undefined, JOB));
  await eventually(async () => expect(received).toBeGreaterThanOrEqual(512 + 2048));
  await close();

  expect(received).toBe(512 + 2048);
});

test("variables that cannot be used cause a warning, and the tracer still records", async () => {
  const { tracer, warnings } = await tracingWith({
    ...(await brokenCollector(() => {})),
    OTEL_EXPORTER_OTLP_PROTOCOL: "thrift",
  });
  const { TraceID } = tracer.start(REGISTER, undefined, JOB);

  expect(warnings).toMatchObject([{ msg: "spans are not exported" }]);
  expect(tracer.find({ TraceID, ...JOB })).toHaveLength(1);
});
