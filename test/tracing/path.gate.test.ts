// A write's trace, from the caller to the running task, on real processes with access control.
import { randomBytes } from "node:crypto";
import { readFileSync } from "node:fs";
import { Client, credentials, Metadata } from "@grpc/grpc-js";
import { Cluster, request } from "@steppe/cluster";
import { JobEvaluateRequest } from "@steppe/proto";
import { eventually, until } from "@steppe/runtime/internal";
import { afterAll, beforeAll, expect, test } from "vitest";
import type { Json } from "../support/api.ts";
import { mockTaskJob } from "../support/jobs.ts";

const CALLER = "00f067aa0ba902b7";
let cluster: Cluster;

beforeAll(async () => {
  const regions = ["us", { name: "eu", servers: 2, workers: 1 }, { name: "ap", clients: 0, natsNodes: 0 } as const];
  const config = ({ role }: { role: string }) => (role === "server" ? { federation: { follow: [], relay: true } } : {});
  cluster = await Cluster.start({ regions, servers: 1, clients: 1, acl: true, config });
});
afterAll(() => cluster.close());

const us = (method: string, path: string, body?: unknown, headers = {}) =>
  cluster.region("us").request<Json>(method, path, body, { headers });

async function register(Job: object, query = "region=eu") {
  const trace = randomBytes(16).toString("hex");
  const response = await us("PUT", `/v1/jobs?${query}`, { Job }, { traceparent: `00-${trace}-${CALLER}-01` });
  expect(response.headers["steppe-trace-id"], response.text).toBe(trace);
  return { trace, response };
}

const spansOf = async (trace: string): Promise<Json[]> => (await us("GET", `/v1/trace/${trace}?region=*`)).body;
/** Without a wait for a worker, which a busy machine adds. */
const outline = (spans: Json[]) =>
  spans.filter(({ Name }) => Name !== "wait").map(({ Depth, Name, Region }) => `${" ".repeat(Depth)}${Name} ${Region}`);
/** Until the tasks have started. */
const waits = (spans: Json[]) =>
  spans.filter(({ Waiting, DeploymentID }) => Waiting && !DeploymentID).map((it) => `${it.Name}: ${it.Waiting}`);
const waitsFor = (trace: string, ...expected: string[]) =>
  eventually(async () => expect(waits(await spansOf(trace))).toEqual(expected));

function untilStarted(trace: string, tasks = 1): Promise<Json[]> {
  return eventually(async () => {
    const spans = await spansOf(trace);
    expect([spans.filter(({ Name }) => Name === "task").length, waits(spans)]).toEqual([tasks, []]);
    return spans;
  });
}

const linesOf = (process: string): Json[] =>
  readFileSync(cluster.process(process).logFile, "utf8")
    .split("\n")
    .filter((line) => line.startsWith("{") && line.endsWith("}"))
    .map((line) => JSON.parse(line));

function expectLogged(trace: string, job: string, server: string): Promise<void> {
  const steps = (process: string) =>
    linesOf(process).flatMap((line) => (line.trace === trace && line.job === job ? line.msg : []));
  return eventually(() => {
    expect(steps("us/server-1")).toEqual(expect.arrayContaining(["forward done", "jobs.register done"]));
    expect(steps(server)).toEqual(expect.arrayContaining(["commit done", "jobs.register done"]));
    expect(steps("eu/worker-1")).toEqual(expect.arrayContaining(["schedule done", "plan done", "evaluation done"]));
    expect(steps("eu/client-1")).toEqual(["task done", "allocation done"]);
  });
}

/** The ID of the server that a response names. */
const serverOf = ({ headers }: Json): string => `eu/${/server-\d/.exec(headers["steppe-server"])}`;

test("a job that is sent to us for eu is followed to its task, in the logs and in the trace", async () => {
  const { trace, response } = await register(mockTaskJob("hello"));
  expect(response.headers["steppe-region"]).toBe("eu");
  const spans = await untilStarted(trace);
  expect(outline(spans.filter(({ Error: failure }) => failure === ""))).toEqual([
    "jobs.register us",
    " forward us",
    "  jobs.register eu",
    "   commit eu",
    "    evaluation eu",
    "     schedule eu",
    "     plan eu",
    "     allocation eu",
    "      task eu",
    "      health eu",
    "     deployment eu",
  ]);
  expect(spans[0].ParentID).toBe(CALLER);
  expect(spans.find(({ Name }) => Name === "evaluation")).toMatchObject({
    EvalID: response.body.EvalID,
    Process: expect.stringContaining("worker-1"),
  });
  await expectLogged(trace, "hello", serverOf(response));
  for (const path of ["job/hello", `evaluation/${response.body.EvalID}`])
    expect((await us("GET", `/v1/${path}/trace?region=*`)).body[0].TraceID).toBe(trace);
});

test("a write without a valid traceparent starts a trace, even if it fails, and a read names who answered", async () => {
  const { status, headers } = await us("PUT", "/v1/jobs?region=eu", { Job: { ID: "empty" } }, { traceparent: "00-x" });
  expect([status, headers["steppe-region"]]).toEqual([500, "eu"]);
  const spans = await spansOf(String(headers["steppe-trace-id"]));
  expect(outline(spans)).toEqual(["jobs.register us", " forward us", "  jobs.register eu"]);
  expect(new Set(spans.map((it) => it.Error)).has("")).toBe(false);
  const read = await us("GET", "/v1/jobs");
  expect(read.headers).toMatchObject({ "steppe-region": "us", "steppe-server": expect.stringContaining("server-1") });
  expect(read.headers).not.toHaveProperty("steppe-trace-id");
});

test("a node agent names the server that answered, in its own region and in another", async () => {
  const answerer = async (path: string) => {
    const headers = { "X-Nomad-Token": String(cluster.token) };
    const response = await request("GET", `${cluster.process("us/client-1").http}${path}`, undefined, { headers });
    return [response.status, response.headers["steppe-region"], response.headers["steppe-server"]];
  };
  expect(await answerer("/v1/jobs")).toEqual([200, "us", "us-server-1.us"]);
  expect(await answerer("/v1/job/none?region=eu")).toEqual([404, "eu", expect.stringMatching(/^eu-server-\d\.eu$/)]);
});

test("a trace is shown only to a token that may read its job, and no secret or forged line is logged", async () => {
  await us("PUT", "/v1/namespace/other", { Name: "other" });
  const tokenFor = async (namespace: string) => {
    await us("PUT", `/v1/acl/policy/${namespace}`, {
      Name: namespace,
      Rules: `namespace "${namespace}" { policy = "read" }`,
    });
    const { body } = await us("PUT", "/v1/acl/token", { Type: "client", Policies: [namespace] });
    return { "X-Nomad-Token": body.SecretID };
  };
  const [reader, stranger] = [await tokenFor("default"), await tokenFor("other")];
  const name = 'x"}\n{"level":"error","msg":"forged"}';
  const task = { Env: { PASSWORD: "hunter2" } };
  await register(mockTaskJob(name, { task, config: { start_error: "hunter2" } }), "");
  const { trace, response } = await register(mockTaskJob("private", { task }), "");
  await untilStarted(trace);
  const seen = async (path: string, headers: object) => {
    const { status, body } = await us("GET", path, undefined, headers);
    return status === 200 ? body.length > 0 : status;
  };
  const paths = [`/v1/trace/${trace}`, `/v1/evaluation/${response.body.EvalID}/trace`, "/v1/job/private/trace"];
  const seenBy = (headers: object) => Promise.all(paths.map((path) => seen(path, headers)));
  expect(await seenBy(reader)).toEqual([true, true, true]);
  expect(await seenBy(stranger)).toEqual([false, false, 403]);
  expect(await seenBy({ "X-Nomad-Token": "" })).toEqual([403, 403, 403]);
  const lines = ["us/server-1", "us/client-1"].flatMap(linesOf);
  expect(lines.filter(({ msg }) => msg === "forged")).toEqual([]);
  const traced = JSON.stringify(lines.filter((it) => it.trace !== undefined));
  expect(traced).toContain(JSON.stringify(name));
  for (const secret of ["hunter2", String(cluster.token)]) expect(traced).not.toContain(secret);
});

test("a trace says where it waits, and goes on after eu's leader is killed", async () => {
  await cluster.kill("eu/worker-1");
  const { trace, response } = await register(mockTaskJob("late"));
  await waitsFor(trace, "evaluation: a worker");
  const leader = String(await cluster.region("eu").leader());
  await cluster.kill(leader);
  await cluster.pause("eu/client-1");
  await cluster.restart("eu/worker-1");
  await waitsFor(trace, "allocation: its node");
  await cluster.resume("eu/client-1");
  const spans = await untilStarted(trace);
  expect(spans.map(({ Name }) => Name)).toEqual(expect.arrayContaining(["forward", "evaluation", "plan", "task"]));
  await expectLogged(trace, "late", serverOf(response));
  await cluster.restart(leader);
});

test("a job that fits no node waits in an evaluation of the same trace", async () => {
  const { trace } = await register(mockTaskJob("large", { cpu: 9_000_000 }), "");
  await waitsFor(trace, "evaluation: a node that fits");
});

test("a job's last change stays its registration, when a node's failure leaves it blocked", async () => {
  await using small = await Cluster.start({
    regions: ["us"],
    servers: 1,
    clients: 1,
    natsNodes: 0,
    config: ({ role }) => (role === "server" ? { server: { min_heartbeat_ttl: "1s", heartbeat_grace: "1s" } } : {}),
  });
  const get = async (path: string) => (await small.region("us").request<Json[]>("GET", `/v1/job/web/${path}`)).body;
  const { headers } = await small.region("us").request("PUT", "/v1/jobs", { Job: mockTaskJob("web") });
  await until("the task runs", async () => (await get("allocations"))[0]?.ClientStatus === "running");
  await small.kill("us/client-1");
  await until("it is blocked", async () => (await get("evaluations")).some(({ Status }) => Status === "blocked"));
  expect((await get("trace"))[0].TraceID).toBe(headers["steppe-trace-id"]);
});

test("a gRPC call continues the trace in its metadata", async () => {
  const trace = randomBytes(16).toString("hex");
  await using plain = await Cluster.start({ regions: ["us"], servers: 1, clients: 0, natsNodes: 0 });
  await plain.region("us").request("PUT", "/v1/jobs", { Job: mockTaskJob("web") });
  const client = new Client(plain.process("us/server-1").rpc, credentials.createInsecure());
  const metadata = new Metadata();
  metadata.set("traceparent", `00-${trace}-${CALLER}-01`);
  const evaluate = JobEvaluateRequest.create({ JobID: "web" });
  const encode = () => Buffer.from(JobEvaluateRequest.encode(evaluate).finish());
  const error = await new Promise((resolve) =>
    client.makeUnaryRequest("/steppe.v1.Jobs/Evaluate", encode, (bytes) => bytes, evaluate, metadata, resolve),
  );
  client.close();
  expect(error).toBeNull();
  const { body: spans } = await plain.region("us").request<Json[]>("GET", `/v1/trace/${trace}`);
  expect(outline(spans).slice(0, 3)).toEqual(["jobs.evaluate us", " commit us", "  evaluation us"]);
});

test("a relayed write has a span in the relay's region", async () => {
  await cluster.cut("us", { from: "eu" });
  const { trace, response } = await eventually(async () => {
    const sent = await register(mockTaskJob("relayed", { count: 0 }));
    expect(sent.response.status).toBe(200);
    return sent;
  });
  expect(response.headers).toMatchObject({
    "steppe-region": "eu",
    "steppe-server": expect.stringMatching(/^eu-server/),
  });
  await eventually(async () => {
    const done = (await spansOf(trace)).filter(({ Error: failure }) => failure === "");
    expect(outline(done).slice(0, 4)).toEqual([
      "jobs.register us",
      " forward us",
      "  forward ap",
      "   jobs.register eu",
    ]);
  });
  await cluster.heal();
});

test("a queued write and a multiregion job keep their traces until a region is back", async () => {
  await cluster.cut("eu");
  await until("us gives up on eu", async () => (await us("GET", "/v1/jobs?region=eu")).status !== 200);
  const Multiregion = { Regions: ["us", "eu"].map((Name) => ({ Name, Count: 1 })) };
  const group = { Update: { MinHealthyTime: 1e6 } };
  const wide = await register(mockTaskJob("wide", { count: 0, group, job: { Multiregion } }), "");
  const queued = await register(mockTaskJob("queued"), "region=eu&queue=10m");
  expect([queued.response.status, queued.response.headers["steppe-region"]]).toEqual([202, "us"]);
  for (const { trace } of [wide, queued]) expect(waits(await spansOf(trace))).toContain("queue: region eu");
  expect((await us("GET", "/v1/job/queued/trace")).body[0].TraceID).toBe(queued.trace);
  await cluster.heal();
  const regionsOfTasks = (spans: Json[]) => spans.flatMap(({ Name, Region }) => (Name === "task" ? Region : [])).sort();
  expect(regionsOfTasks(await untilStarted(queued.trace))).toEqual(["eu"]);
  const spans = await untilStarted(wide.trace, 2);
  expect(regionsOfTasks(spans)).toEqual(["eu", "us"]);
  expect(spans.filter(({ Depth }) => Depth === 0)).toHaveLength(1);
});
