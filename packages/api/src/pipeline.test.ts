// Region us can reach eu. It also knows ap, which is unreachable.

import { openLocalRegion } from "@steppe/agent/internal";
import { Queued } from "@steppe/federation";
import { HOUR, silentLogger } from "@steppe/model";
import {
  EventStreamRequest,
  JobEvaluateRequest,
  JobGetRequest,
  QueryOptions,
  VariableWriteRequest,
} from "@steppe/proto";
import { DEADLINE_MS } from "@steppe/runtime/internal";
import { afterAll, expect, onTestFinished, test, vi } from "vitest";
import { apiOver } from "./api.ts";
import type { ApiRequest, ApiResponse } from "./messages.ts";
import type { Unary } from "./method.ts";
import { METHODS } from "./methods.ts";

const call = { signal: new AbortController().signal, timeoutMs: DEADLINE_MS };
const eu = await openLocalRegion(silentLogger, { name: "eu" });
const others = new Map(Object.entries({ eu: eu.services, ap: undefined }));
const us = await openLocalRegion(silentLogger, { name: "us", others });
afterAll(() => Promise.all([us.close(), eu.close()]));

const answeredBy = async (Query: Partial<QueryOptions>) =>
  (
    await us.services.operator.log({ Query: QueryOptions.create(Query), CheckHealth: false }, call)
  ).Replicas[0]?.Name.split(".").at(-1);
const NO_PATH = { code: "no-path-to-region", message: "No path to region" };

test("a request is handled in the region that it names", async () => {
  for (const Region of ["", "us", "global"]) expect(await answeredBy({ Region })).toBe("us");
  expect(await answeredBy({ Region: "eu" })).toBe("eu");
});

test.each([{ Region: "mars" }, { Region: "ap" }, { Region: "eu", Forwarded: true }, { Region: "*", Forwarded: true }])(
  "a read or a stream for %o fails with no path to the region",
  async (Query) => {
    await expect(answeredBy(Query)).rejects.toMatchObject(NO_PATH);
    const first = async () =>
      us.services.events.stream(EventStreamRequest.create({ Query }), call)[Symbol.asyncIterator]().next();
    await expect(first()).rejects.toMatchObject(NO_PATH);
  },
);

test("a queued write returns Queued, both on a server and through the gRPC services", async () => {
  const method = METHODS.get("jobs.evaluate") as Unary<ApiRequest, ApiResponse>;
  const request = JobEvaluateRequest.create({
    JobID: "web",
    Write: { Region: "ap", WaitUntil: us.writer.wallNs() + HOUR },
  });
  const results = [
    await us.api.call(method, request, call),
    await apiOver(() => us.services).call(method, request, call),
  ];
  expect(results).toStrictEqual([...us.replica.view.queuedWrites.keys()].map((id) => new Queued(id)));
});

test("every method that an earlier release may have queued is still queueable", () => {
  const stored = {
    jobs: "register deregister evaluate periodicForce revert stable dispatch scale tag",
    deployments: "promote pause fail unblock setAllocHealth",
    allocations: "stop",
    nodes: "drain eligibility evaluate purge",
    namespaces: "upsert delete",
    nodePools: "upsert delete",
  };
  const queueable = [...METHODS.values()].filter((it) => it.kind === "write" && it.queueable).map((it) => it.name);
  expect(queueable).toEqual(
    Object.entries(stored).flatMap(([service, names]) => names.split(" ").map((it) => `${service}.${it}`)),
  );
});

test("identical reads of another region share a call only if they arrive together with one token", async () => {
  const forwarded = vi.spyOn(eu.services.jobs, "get");
  onTestFinished(() => forwarded.mockRestore());
  const get = (Query: Partial<QueryOptions> = {}) =>
    us.services.jobs.get(JobGetRequest.create({ JobID: "web", Query: { Region: "eu", ...Query } }), call);
  const together = [get(), get(), get({ AuthToken: "other" })];
  await Promise.resolve();
  expect(forwarded.mock.calls.map(([{ Query }]) => Query?.AuthToken)).toEqual(["", "other"]);
  await Promise.all([...together, get()]);
  expect(forwarded).toHaveBeenCalledTimes(3);
});

test("each caller of a shared read can abort separately, and the last abort cancels the call", async () => {
  const forwarded = vi.spyOn(eu.services.jobs, "get").mockImplementation(() => new Promise(() => undefined));
  onTestFinished(() => forwarded.mockRestore());
  const callers = [new AbortController(), new AbortController()];
  const request = JobGetRequest.create({ JobID: "web", Query: { Region: "eu" } });
  const reads = callers.map(({ signal }) => us.services.jobs.get(request, { ...call, signal }));
  await Promise.resolve();
  for (const [n, caller] of callers.entries()) {
    expect(forwarded.mock.calls.map(([, { signal }]) => signal.aborted)).toEqual([false]);
    caller.abort(new Error(`caller ${n} left`));
    await expect(reads[n]).rejects.toThrow(`caller ${n} left`);
  }
  expect(forwarded.mock.calls.map(([, { signal }]) => signal.aborted)).toEqual([true]);
});

test("a caller that has left before a shared read is sent does not fail the others", async () => {
  const request = JobGetRequest.create({ JobID: "none", Query: { Region: "eu" } });
  const signals = [AbortSignal.abort(new Error("left")), call.signal];
  const reads = signals.map((signal) => us.services.jobs.get(request, { ...call, signal }));
  expect(await Promise.allSettled(reads)).toMatchObject([{ reason: { message: "left" } }, { status: "fulfilled" }]);
});

test.each(["us", "eu"])("a request ID without a fingerprint stands for one write, in %s", async (Region) => {
  const write = (Items: Record<string, string>) =>
    us.services.variables.write(
      VariableWriteRequest.create({ Variable: { Path: "once", Items }, Write: { Region, RequestID: "once" } }),
      call,
    );
  const { Index } = await write({ a: "1", b: "2" });
  expect(await write({ b: "2", a: "1" })).toMatchObject({ Index });
  await expect(write({ a: "1", b: "3" })).rejects.toMatchObject({ code: "key-reused" });
});
