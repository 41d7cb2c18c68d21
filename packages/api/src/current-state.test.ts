// The replica is paused while "another server" appends to the log, and resumes when the write first accesses the log.
import { type HttpRegion, openHttpRegion } from "@steppe/agent/internal";
import { HOUR, SteppeError, silentLogger } from "@steppe/model";
import { mockNode } from "@steppe/model/internal";
import { Command, Entry, Outcome, QueueWrite, UpsertNamespaces } from "@steppe/proto";
import { DEADLINE_MS } from "@steppe/runtime/internal";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { createNodeAgents } from "./node-agents/node-agents.ts";
import { NodeCalls } from "./node-agents/node-calls.ts";
import { NodeStreams } from "./node-agents/node-streams.ts";

type Kind = NonNullable<Command["Kind"]>;

let region: HttpRegion;

beforeEach(async () => {
  region = await openHttpRegion({ others: new Map([["ap", undefined]]) });
});
afterEach(() => region.close());

async function lagBehind(Kind: Kind): Promise<void> {
  const { log, replica, writer } = region;
  const [held, released] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
  void replica.applier.hold(() => {
    held.resolve();
    return released.promise;
  });
  await held.promise;
  const [append, lastIndex] = [log.append.bind(log), log.lastIndex.bind(log)];
  const Commands = [{ ...Command.create(), IDSeed: new Uint8Array(16), Kind }];
  await append(Entry.encode({ Time: writer.wallNs(), Commands }).finish());
  log.append = (payload) => append(payload).finally(released.resolve);
  log.lastIndex = () => lastIndex().finally(released.resolve);
}

function namespace(Name: string, fields: object = {}): Kind {
  return { $case: "UpsertNamespaces", value: UpsertNamespaces.create({ Namespaces: [{ Name, ...fields }] }) };
}

function register(ID: string, fields: object = {}, headers: Record<string, string> = {}) {
  const Tasks = [{ Name: "task", Driver: "exec", Config: { command: "true" } }];
  const Services = [{ Name: "web", Provider: "consul" }];
  return region.call(
    "PUT",
    "/v1/jobs",
    { Job: { ID, TaskGroups: [{ Name: "g", Tasks, Services }], ...fields } },
    headers,
  );
}

test("a registration sees a new namespace, and new rules", async () => {
  await lagBehind(namespace("new"));
  expect(await register("web", { Namespace: "new" })).toMatchObject({ status: 200 });
  await lagBehind(namespace("default", { Capabilities: { DisabledTaskDrivers: ["exec"] } }));
  expect(await register("web")).toMatchObject({ status: 500, text: expect.stringContaining("is not allowed") });
  expect(region.replica.view.jobs.get("default", "web")).toBeUndefined();
});

test("a job or variable write costs one log entry, and no other round trip", async () => {
  const [appends, catchUps] = [vi.spyOn(region.log, "append"), vi.spyOn(region.log, "lastIndex")];
  expect(await register("web")).toMatchObject({ status: 200 });
  expect(await region.call("PUT", "/v1/var/db", { Items: { a: "b" } })).toMatchObject({ status: 200 });
  expect([appends.mock.calls.length, catchUps.mock.calls.length]).toEqual([2, 0]);
});

test.each([{}, { "Idempotency-Key": "key" }])(
  "a registration that is retried as stale takes effect once, with the same warnings (%o)",
  async (headers) => {
    const { Warnings } = (await register("web")).json;
    expect(Warnings).toContain("Consul");
    await lagBehind(namespace("other"));
    expect(await register("web", { Priority: 60 }, headers)).toMatchObject({ status: 200, json: { Warnings } });
    expect(region.replica.view.evaluations.byId.size).toBe(2);
  },
);

test("a write whose outcome is unknown is not retried", async () => {
  const propose = vi.spyOn(region.replica.proposer, "propose");
  propose.mockRejectedValueOnce(new SteppeError("outcome-unknown", "no answer"));
  expect(await register("web")).toMatchObject({ status: 500, text: "no answer" });
  expect(propose).toHaveBeenCalledOnce();
});

test("a write succeeds although an optimistic attempt with its request ID was rejected as stale", async () => {
  const rejected = Outcome.create({ Refusal: { Code: "stale-read", Message: "of another attempt" } });
  vi.spyOn(region.replica.proposer, "propose").mockResolvedValueOnce(rejected);
  expect(await register("web", {}, { "Idempotency-Key": "key" })).toMatchObject({ status: 200 });
  expect(region.replica.view.evaluations.byId.size).toBe(1);
});

test("without a quorum, a job can still be validated", async () => {
  vi.spyOn(region.log, "lastIndex").mockRejectedValue(new SteppeError("no-quorum", "No cluster leader"));
  expect(await region.call("PUT", "/v1/validate/job", { Job: { ID: "web" } })).toMatchObject({ status: 200 });
  expect(await region.call("DELETE", "/v1/job/web")).toMatchObject({ status: 503 });
});

test("a write for another region sees a write that was just queued before it", async () => {
  const Queued = { Region: "ap", Method: "jobs.evaluate", Subject: "web", Expires: region.writer.wallNs() + HOUR };
  await lagBehind({
    $case: "QueueWrite",
    value: QueueWrite.create({ Owed: { Queued: { ...Queued, Status: "waiting" } } }),
  });
  await region.call("DELETE", "/v1/job/web?region=ap");
  expect(region.replica.view.queuedWrites.size).toBe(1);
});

test("a heartbeat recognizes a node that has just registered through another server", async () => {
  const agents = createNodeAgents({
    ...region,
    cutOff: { refuse: () => undefined, signal: () => new AbortController().signal },
    identities: undefined,
    enforcement: "none",
    hasAcl: false,
    logger: silentLogger,
    streams: new NodeStreams(),
    calls: new NodeCalls(),
    servers: () => [],
    heard: () => undefined,
    heartbeatTtlMs: () => 10_000,
  });
  const Node = mockNode();
  await lagBehind({ $case: "RegisterNode", value: { Node } });
  const call = { signal: new AbortController().signal, timeoutMs: DEADLINE_MS };
  const { UnknownNodeIDs } = await agents.heartbeat({ Nodes: [{ NodeID: Node.ID, SecretID: Node.SecretID }] }, call);
  expect(UnknownNodeIDs).toEqual([]);
});
