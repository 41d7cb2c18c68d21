import { JobGetRequest, JobGetResponse, QueryOptions } from "@steppe/proto";
import { noPathToRegion } from "@steppe/rpc";
import { createStepClock } from "@steppe/runtime/internal";
import { expect, test } from "vitest";
import type { ReadReplicas } from "./read-replicas.ts";
import { readFromRegionOrReplica } from "./stale-read.ts";

test("a stale blocking query whose region is lost waits on the read replica only for the rest of its time", async () => {
  const clock = createStepClock();
  const Query = QueryOptions.create({ AllowStale: true, MinQueryIndex: 7, MaxQueryTime: 60e9 });
  const waits: unknown[] = [];
  const read: ReadReplicas["read"] = async ({ request }) => {
    waits.push((request as JobGetRequest).Query?.MaxQueryTime);
    return new Uint8Array(0);
  };
  const send = async (): Promise<JobGetResponse> => {
    await clock.advance(45_000);
    throw noPathToRegion();
  };
  const method = { name: "jobs.get", requestType: JobGetRequest, responseType: JobGetResponse };
  const call = { signal: new AbortController().signal, timeoutMs: 5_000 };
  await readFromRegionOrReplica(
    { readReplicas: { read } as ReadReplicas, callerAccess: async () => undefined, clock },
    { region: "eu", method, request: JobGetRequest.create({ Query }), call, send },
    Query,
  );

  expect(waits).toEqual([15e9]);
});
