// Random requests to every route: none causes an internal error, and a rejected request changes nothing.

import { type HttpRegion, openHttpRegion } from "@steppe/agent/internal";
import { pathsOf, ROUTES } from "@steppe/http/internal";
import { mockNode } from "@steppe/model/internal";
import { SEED } from "@steppe/runtime/internal";
import { decodeSnapshot, encodeSnapshot, tableDigests } from "@steppe/state";
import fc from "fast-check";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { FUZZ_RUNS } from "../support/seed.ts";
import { type FuzzRequest, KNOWN_IDS, requests } from "./fuzz-requests.ts";

const SLICES = 20;
const REQUESTS_PER_SLICE = FUZZ_RUNS / SLICES;

const UNFORESEEN = new Set(["internal error", ""]);

let region: HttpRegion;

beforeAll(async () => {
  region = await openHttpRegion();
  const job = (ID: string, more: object = {}) => ({
    ID,
    Type: "batch",
    TaskGroups: [{ Name: "g", Count: 1, Tasks: [{ Name: "t", Driver: "mock_driver" }] }],
    ...more,
  });
  const periodic = { Periodic: { Enabled: true, SpecType: "cron", Spec: "0 0 1 1 *" } };
  for (const it of [job("web"), job("a/b"), job("periodic", periodic)]) {
    expect((await region.call("PUT", "/v1/jobs", { Job: it })).status).toBe(200);
  }
  const Node = { ...mockNode(), ID: KNOWN_IDS.at(-1) as string };
  await region.run({ $case: "RegisterNode", value: { Node } });
});

afterAll(async () => region.close());

/** The indexes of all tables. Every write changes one of them. */
function tables(): string {
  const { indexes } = region.replica.state;
  return JSON.stringify([[...indexes.last], [...indexes.deleted]]);
}

async function check(request: FuzzRequest): Promise<void> {
  const { state } = region.replica;
  const before = { index: state.index, digest: state.digest.value, tables: tables() };
  const { method, url, headers, payload } = request;
  const reply = await region.app.inject({ method, url, headers, ...(payload !== undefined && { payload }) });
  const failed = reply.statusCode >= 500 && UNFORESEEN.has(reply.body) && method !== "HEAD";
  expect(failed ? { request, status: reply.statusCode, errors: region.errors } : undefined).toBeUndefined();
  expect(region.errors).toEqual([]);
  if (reply.statusCode < 400) return;
  // A rejection by the state machine adds a log entry, so digests are compared only if the log did not grow.
  const after = { index: state.index, digest: state.digest.value, tables: tables() };
  expect({ request, tables: after.tables }).toEqual({ request, tables: before.tables });
  if (after.index === before.index)
    expect({ request, digest: after.digest }).toEqual({ request, digest: before.digest });
}

describe(`every route at random, seed ${SEED}`, () => {
  test.each(Array.from({ length: SLICES }, (_, slice) => slice))("batch %i causes no internal error", async (slice) => {
    const made = fc.sample(requests(pathsOf(ROUTES)), { seed: SEED + slice, numRuns: REQUESTS_PER_SLICE });
    for (const request of made) await check(request);
  });

  test("a snapshot of the resulting state loads with the same digests", () => {
    const { state } = region.replica;
    expect(tableDigests(decodeSnapshot(Buffer.concat([...encodeSnapshot(state)])))).toEqual(tableDigests(state));
  });

  test("the replica has applied every write, and still responds", async () => {
    expect(region.replica.applier.failure).toBeUndefined();
    expect((await region.call("GET", "/v1/jobs")).status).toBe(200);
  });
});
