// Region "*" over two regions in this process: real services, each on a log of its own.

import { type LocalRegion, openLocalRegion } from "@steppe/agent/internal";
import { type Call, silentLogger } from "@steppe/model";
import { mockJob } from "@steppe/model/internal";
import { EventStreamRequest, type Job, type JobListStub, QueryOptions, RegisterJob } from "@steppe/proto";
import type { RegionServices } from "@steppe/rpc";
import { eventually } from "@steppe/runtime/internal";
import { afterAll, beforeAll, describe, expect, onTestFinished, test, vi } from "vitest";

const call: Call = { signal: new AbortController().signal, timeoutMs: 5_000 };
const regions = new Map<string, LocalRegion>();
const others = new Map<string, RegionServices | undefined>();
let all: RegionServices;

const link = (isUp: boolean) => others.set("eu", isUp ? regions.get("eu")?.services : undefined);

beforeAll(async () => {
  regions.set("eu", await openLocalRegion(silentLogger, { name: "eu" }));
  const us = await openLocalRegion(silentLogger, { name: "us", others });
  regions.set("us", us);
  all = us.services;
  link(true);
  for (const [region, ids] of [
    ["eu", "a b c both web"],
    ["us", "aa both d web"],
  ] as const)
    for (const ID of ids.split(" ")) await register(region, { ID });
});

afterAll(async () => {
  for (const region of regions.values()) await region.close();
});

async function register(region: string, fields: Partial<Job>): Promise<void> {
  const value = RegisterJob.create({ Job: mockJob(fields) });
  await regions.get(region)?.writer.write(undefined, call, { $case: "RegisterJob", value });
}

const list = (query: Partial<QueryOptions>) =>
  all.jobs.list({ Query: QueryOptions.create({ Region: "*", ...query }), Meta: false }, call);

const placed = (jobs: readonly JobListStub[], of: readonly string[] = []) => jobs.map(({ ID }, i) => `${ID}@${of[i]}`);

async function paged(query: Partial<QueryOptions>): Promise<string[]> {
  const seen: string[] = [];
  let NextToken = "";
  do {
    const { Jobs, Meta } = await list({ ...query, NextToken });
    expect(Jobs.length).toBeLessThanOrEqual(query.PerPage ?? 0);
    seen.push(...placed(Jobs, Meta?.Regions?.OfRows));
    NextToken = Meta?.NextToken ?? "";
  } while (NextToken !== "");
  return seen;
}

const IN_ORDER = "a@eu aa@us b@eu both@eu both@us c@eu d@us web@eu web@us".split(" ");

test("a list merges the rows of both regions in order, and labels each with its region", async () => {
  const { Jobs, Meta } = await list({});
  expect(placed(Jobs, Meta?.Regions?.OfRows)).toEqual(IN_ORDER);
  expect(Meta?.Regions?.Missing).toEqual([]);
});

test.each([1, 2, 3, 4, 8, 9, 10])(
  "pages of %i list each row once and in order, also when reversed or filtered",
  async (PerPage) => {
    expect(await paged({ PerPage })).toEqual(IN_ORDER);
    const ids = (rows: readonly string[]) => rows.map((row) => row.split("@")[0]);
    const reverse = await paged({ PerPage, Reverse: true });
    expect(ids(reverse)).toEqual(ids([...IN_ORDER].reverse()));
    expect(new Set(reverse).size).toBe(IN_ORDER.length);
    expect(await paged({ PerPage, Filter: 'ID matches "^[ab]"' })).toEqual(IN_ORDER.slice(0, 5));
  },
);

test("a search returns the matches of both regions, each with its region", async () => {
  const Query = QueryOptions.create({ Region: "*" });
  const { Matches, Regions } = await all.search.prefix({ Query, Text: "both", Context: "jobs" }, call);
  expect([Matches.jobs, Regions.jobs]).toEqual([{ Values: ["both", "both"] }, { Values: ["eu", "us"] }]);
});

describe("a blocking list", () => {
  const blocked = async (MinQueryIndex: number) => {
    // Longer than the test's timeout, so the test fails unless the query is woken.
    const { Jobs, Meta } = await list({ MinQueryIndex, MaxQueryTime: 300e9 });
    return { ids: Jobs.map(({ ID }) => ID), index: Meta?.Index ?? 0, missing: Meta?.Regions?.Missing ?? [] };
  };

  test("wakes when either region changes, becomes unreachable or returns", async () => {
    let { index } = await blocked(0);
    for (const region of ["us", "eu"]) {
      const waiting = blocked(index);
      await register(region, { ID: `new-in-${region}` });
      const answer = await waiting;
      expect(answer.ids).toContain(`new-in-${region}`);
      expect(answer.index).toBeGreaterThan(index);
      index = answer.index;
    }
    link(false);
    const without = await blocked(index);
    expect(without.missing).toEqual([{ Region: "eu", Reason: "No path to region" }]);
    expect(without.ids).not.toContain("new-in-eu");
    const waiting = blocked(without.index);
    link(true);
    expect(await waiting).toMatchObject({ index, missing: [] });
  });

  test("returns the same index after its wait if nothing changed", async () => {
    const { index } = await blocked(0);
    const { Meta } = await list({ MinQueryIndex: index, MaxQueryTime: 20e6 });
    expect(Meta?.Index).toBe(index);
  });
});

test("a list fails, instead of being empty, if no region responds", async () => {
  link(false);
  const cutOff = vi.spyOn((regions.get("us") as LocalRegion).log, "silenceMs").mockReturnValue(60_000);
  await expect(list({})).rejects.toMatchObject({ code: "no-path-to-region" });
  cutOff.mockRestore();
  link(true);
});

test("a read of a single object is rejected for all regions", async () => {
  const Query = QueryOptions.create({ Region: "*" });
  await expect(all.jobs.get({ Query, JobID: "a" }, call)).rejects.toMatchObject({ code: "invalid" });
});

test("the event stream merges both regions, and labels each batch with its region", async () => {
  const done = new AbortController();
  const Query = QueryOptions.create({ Region: "*", Namespace: "*" });
  const request = { Query, Topics: [{ Name: "Job", Key: "*" }], Index: 0, Indexes: { eu: 1, us: 1 }, FromNow: false };
  const seen = new Set<string>();
  for await (const { Region, Events } of all.events.stream(request, { ...call, signal: done.signal })) {
    for (const { Key } of Events) seen.add(`${Key}@${Region}`);
    if (IN_ORDER.every((it) => seen.has(it))) break;
  }
  expect(seen.size).toBeGreaterThanOrEqual(IN_ORDER.length);
});

test("a node pool's jobs are paginated across regions", async () => {
  const Query = QueryOptions.create({ Region: "*", PerPage: 2 });
  const { Jobs, Meta } = await all.nodePools.jobs({ Query, Name: "default", Meta: false }, call);
  expect([placed(Jobs, Meta?.Regions?.OfRows), Meta?.NextToken]).toEqual([IN_ORDER.slice(0, 2), "eu/default.b"]);
});

test("a server that is cut off ends what waits for its log, and goes on with the rest", async () => {
  const { log, replica } = regions.get("us") as LocalRegion;
  const codeOf = (wait: Promise<unknown>) =>
    wait.then(
      () => "answered",
      (error) => error.code,
    );
  const stream = (Region: string) => {
    const request = EventStreamRequest.create({ Query: { Region }, FromNow: true });
    return all.events.stream(request, call)[Symbol.asyncIterator]();
  };
  const unchanged = async (Region: string, AllowStale: boolean) => {
    return { Region, AllowStale, MinQueryIndex: (await list({ Region })).Meta?.Index ?? 0 };
  };
  const [plain, stale] = [await unchanged("us", false), await unchanged("us", true)];
  const ofAll = await unchanged("*", true);
  const ofEu = list(await unchanged("eu", false));
  const [ownEvents, euEvents] = [stream("us"), stream("eu")];
  await Promise.all([ownEvents.next(), euEvents.next()]);
  const before = replica.watches.waiting;
  const waits = [...[plain, stale, ofAll].map(list), ownEvents.next()].map(codeOf);
  await eventually(() => expect(replica.watches.waiting).toBe(before + 3));

  const silence = vi.spyOn(log, "silenceMs").mockReturnValue(60_000);
  onTestFinished(() => silence.mockRestore());
  expect(await Promise.all(waits)).toEqual(Array(4).fill("no-quorum"));
  expect(replica.watches.waiting).toBe(before);
  const later = [list(stale), list(ofAll), stream("us").next(), list({ ...stale, MinQueryIndex: 1 })].map(codeOf);
  expect(await Promise.all(later)).toEqual(["no-quorum", "no-quorum", "no-quorum", "answered"]);
  await register("eu", { ID: "after the cut" });
  expect((await ofEu).Jobs.map(({ ID }) => ID)).toContain("after the cut");
  expect((await euEvents.next()).value).toMatchObject({ Events: [{ Key: "after the cut" }, {}] });
  await euEvents.return?.();

  silence.mockRestore();
  const again = list(stale);
  await register("us", { ID: "healed" });
  expect((await again).Jobs.map(({ ID }) => ID)).toContain("healed");
});
