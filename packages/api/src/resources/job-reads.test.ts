import { type HttpRegion, openHttpRegion } from "@steppe/agent/internal";
import { toJson } from "@steppe/model";
import { mockJob } from "@steppe/model/internal";
import { JobListRequest, JobListResponse, type JobListStub, QueryOptions } from "@steppe/proto";
import { DEADLINE_MS } from "@steppe/runtime/internal";
import { afterEach, beforeEach, expect, test } from "vitest";

interface Row {
  readonly ID: string;
}

let region: HttpRegion;

beforeEach(async () => {
  region = await openHttpRegion();
});

afterEach(() => region.close());

test("list rows show the state at the time of the read, even if serialized later", async () => {
  await region.register(mockJob({ ID: "web", Priority: 40, Meta: { owner: "a" } }));
  const call = { signal: new AbortController().signal, timeoutMs: DEADLINE_MS };
  const rows = async (Meta: boolean) => (await region.services.jobs.list(JobListRequest.create({ Meta }), call)).Jobs;
  const written = (row: JobListStub | undefined) => row && JSON.parse(toJson("JobListStub", row));
  const [read] = await rows(true);
  const before = (await region.call("GET", "/v1/jobs?meta=true")).json[0];
  await region.register(mockJob({ ID: "web", Priority: 70 }));

  expect(written(read)).toEqual(before);
  const forwarded = JobListResponse.decode(
    JobListResponse.encode({ Jobs: [read as JobListStub], Meta: undefined }).finish(),
  );
  expect(written(forwarded.Jobs[0])).toEqual(before);
  expect(written((await rows(false))[0])).toMatchObject({ Priority: 70 });
  expect((await rows(false))[0]?.Meta).toEqual({});
  expect(before).toMatchObject({ ID: "web", Priority: 40, Meta: { owner: "a" }, Status: "pending" });
  expect(before.JobSummary).toMatchObject({ JobID: "web", Summary: { web: { Starting: 0 } } });
  expect(before.JobSummary.Children).toEqual({ Pending: 0, Running: 0, Dead: 0 });
});

test("identical requests on the same state share one list object", async () => {
  await region.register(mockJob({ ID: "web" }));
  const call = { signal: new AbortController().signal, timeoutMs: DEADLINE_MS };
  const list = async (query: Partial<QueryOptions> = {}) =>
    (await region.services.jobs.list({ Query: QueryOptions.create(query), Meta: false }, call)).Jobs;
  const first = await list();
  expect(await list({ AllowStale: true, MaxQueryTime: 1 })).toBe(first);
  expect(await list({ Prefix: "x" })).toEqual([]);
  expect(await list({ AuthToken: "other" })).not.toBe(first);
  await region.register(mockJob({ ID: "api" }));
  expect((await list()).map(({ ID }) => ID)).toEqual(["api", "web"]);
  expect(first).toHaveLength(1);
});

test("the list stays sorted as jobs are added, purged and added again", async () => {
  const list = async (query = "") => (await region.call("GET", `/v1/jobs${query}`)).json.map((it: Row) => it.ID);
  for (const ID of ["m", "c", "x"]) await region.register(mockJob({ ID }));
  expect(await list()).toEqual(["c", "m", "x"]);
  for (const ID of ["z", "a", "n"]) await region.register(mockJob({ ID }));
  await region.call("DELETE", "/v1/job/m?purge=true");
  expect(await list()).toEqual(["a", "c", "n", "x", "z"]);
  await region.register(mockJob({ ID: "m" }));
  await region.call("DELETE", "/v1/job/z?purge=true");
  expect(await list("?reverse=true")).toEqual(["x", "n", "m", "c", "a"]);
  expect(await list("?per_page=2&next_token=default.c")).toEqual(["c", "m"]);
});
