// Service lookups with `passing`, `nearest` and `all`, over three regions in this process.
import { type HttpRegion, openHttpRegion } from "@steppe/agent/internal";
import type { ReadReplicas } from "@steppe/federation";
import { SteppeError } from "@steppe/model";
import { mockJob, mockNode } from "@steppe/model/internal";
import { AllocationUpdate, RegisterJob, Service, ServiceCheck } from "@steppe/proto";
import type { RegionServices } from "@steppe/rpc";
import { createClock } from "@steppe/runtime";
import { DEADLINE_MS, eventually } from "@steppe/runtime/internal";
import { createReader } from "@steppe/server";
import { decodeSnapshot, encodeSnapshot, failingServicesOf } from "@steppe/state";
import { planFor } from "@steppe/state/internal";
import { afterEach, beforeEach, describe, expect, test, vi } from "vitest";
import { serveFromReplica } from "../serve-from-replica.ts";

let us: HttpRegion;
let eu: HttpRegion;
let ap: HttpRegion;
let others: Map<string, RegionServices | undefined>;

/** Only eu has a read replica, which never lags. */
const readReplicas: ReadReplicas = {
  read: async (read, { signal, timeoutMs }) =>
    read.region === "eu"
      ? await serveFromReplica(
          createReader(eu.replica, createClock(), () => 0),
          { ...read, timeoutMs },
          signal,
        )
      : undefined,
  reload() {},
  close() {},
};

/** Two running instances of the services `shop` and `admin`, tagged with their region. */
async function openRegion(name: string, options = {}): Promise<HttpRegion> {
  const region = await openHttpRegion({ name, ...options });
  await region.run({ $case: "RegisterNode", value: { Node: mockNode({ ID: "n1" }) } });
  const Job = mockJob({ ID: "web" });
  for (const group of Job.TaskGroups) {
    group.Count = 2;
    if (group.Update) group.Update.MinHealthyTime = 0;
    const fields = { Provider: "nomad", Tags: [name], Checks: [ServiceCheck.create({ Type: "tcp" })] };
    group.Services = ["shop", "admin"].map((Name) => Service.create({ ...fields, Name }));
  }
  const { EvalID } = await region.run({ $case: "RegisterJob", value: RegisterJob.create({ Job }) });
  let minted = 0;
  const ledger = { state: region.replica.state, id: () => `00000000-0000-4000-8000-00000000000${minted++}` };
  await region.run({
    $case: "ApplyPlan",
    value: planFor(ledger, EvalID, "web", "web", [
      [0, "n1"],
      [1, "n1"],
    ]),
  });
  await failing(region, [], []);
  return region;
}

/** Reports, for each instance, the services that fail. */
function failing(region: HttpRegion, ...names: string[][]) {
  const TaskStates = { web: { State: "running" } };
  const Updates = [...region.replica.view.allocations.byId.keys()].map((ID, n) => {
    const Services = names[n]?.map((name) => `/${name}/`) ?? [];
    const FailingChecks = Services.length === 0 ? undefined : { Services, Unhealthy: true };
    return AllocationUpdate.create({ ID, ClientStatus: "running", TaskStates, FailingChecks });
  });
  return region.run({ $case: "UpdateAllocations", value: { Updates } });
}

const failAll = (region: HttpRegion) => failing(region, ["shop"], ["shop"]);

async function lookUp(query: string, region = us) {
  const { status, text, json, headers } = await region.call("GET", `/v1/service/shop?${query}`);
  const regions = json?.map((it: { Tags: string[] }) => it.Tags[0]).join(" ");
  const [missing, copied] = [headers["steppe-missing-regions"], headers["steppe-copied-regions"]];
  return { status, text, json, regions, index: headers["x-nomad-index"], missing, copied };
}

/** Starts a blocking lookup, and returns once it is waiting in the region `where`. */
async function blocked(query: string, where = us) {
  const { index } = await lookUp(query);
  // An earlier lookup ends its other waits only after it has responded.
  await eventually(() => expect(where.replica.watches.waiting).toBe(0));
  const answer = lookUp(`${query}&index=${index}&wait=5m`);
  await eventually(() => expect(where.replica.watches.waiting).toBeGreaterThan(0));
  return { answer };
}

beforeEach(async () => {
  [eu, ap] = [await openRegion("eu"), await openRegion("ap")];
  others = new Map([
    ["eu", eu.services],
    ["ap", ap.services],
  ]);
  us = await openRegion("us", { others, readReplicas });
});

afterEach(() => Promise.all([us, eu, ap].map((region) => region.close())));

describe("passing", () => {
  test("omits instances whose checks for that service fail, before applying choose", async () => {
    await failing(us, ["shop"], ["admin"]);
    const { json } = await lookUp("passing");
    expect(json).toMatchObject([{ AllocID: [...us.replica.view.allocations.byId.keys()][1] }]);
    for (const key of "abcdef") expect((await lookUp(`passing=true&choose=1|${key}`)).json).toEqual(json);
    expect((await lookUp("passing&region=*")).regions).toBe("ap eu ap eu us");
  });

  test("check results neither change nor wake a lookup without passing", async () => {
    const before = await lookUp("");
    const { answer } = await blocked("passing=false");
    await failAll(us);
    expect(await lookUp("")).toEqual(before);
    expect(us.replica.watches.waiting).toBe(1);
    await us.call("DELETE", "/v1/job/web?purge=true");
    expect((await answer).json).toEqual([]);
  });

  test("a blocking lookup wakes when an instance fails or recovers, and not for another service", async () => {
    const first = await blocked("passing");
    await failing(us, ["admin"], []);
    const { Index } = await failing(us, ["admin", "shop"], []);
    expect(await first.answer).toMatchObject({ regions: "us", index: String(Index) });
    const second = await blocked("passing");
    await failing(us, [], []);
    expect((await second.answer).regions).toBe("us us");
  });

  test("a deleted service leaves no indexes behind, and a lookup with an older index returns at once", async () => {
    await failAll(us);
    const { index } = await lookUp("passing");
    await us.call("DELETE", "/v1/job/web?purge=true");
    const { changedAt, checkedAt } = us.replica.view.services;
    expect([...changedAt.keys(), ...checkedAt.keys()]).toEqual([]);
    const after = await lookUp(`passing&index=${index}&wait=5m`);
    expect(after.json).toEqual([]);
    expect(Number(after.index)).toBeGreaterThan(Number(index));
  });

  test("a snapshot preserves check results and their index", async () => {
    const { Index } = await failing(us, ["shop"], []);
    const restored = decodeSnapshot(Buffer.concat([...encodeSnapshot(us.replica.state)]));
    expect([...restored.allocations.byId.values()].map((it) => failingServicesOf(restored, it).size)).toEqual([1, 0]);
    expect(restored.services.checkedAt.get("default/shop")).toBe(Index);
  });

  test("failing checks make a multiregion job's instance unhealthy", async () => {
    await failing(us, ["shop"], []);
    const call = { signal: new AbortController().signal, timeoutMs: DEADLINE_MS };
    const { Parts } = await us.services.jobs.parts({ JobID: "web", Query: undefined }, call);
    expect(Parts[0]?.Groups).toMatchObject([{ Running: 2, Healthy: 1, Current: 1 }]);
  });
});

describe("nearest", () => {
  test("stays in this region while one instance passes, and queries no other region", async () => {
    const asked = vi.spyOn(eu.services.services, "get");
    await failing(us, ["shop"], []);
    expect((await lookUp("nearest")).json).toMatchObject([{ Region: "us", Tags: ["us"] }]);
    expect(asked).not.toHaveBeenCalled();
  });

  test("falls back by distance, skipping regions that fail their checks or are unreachable", async () => {
    await failAll(us);
    expect((await lookUp("nearest")).json).toMatchObject([{ Region: "eu" }, { Region: "eu" }]);
    await failAll(eu);
    expect(await lookUp("nearest")).toMatchObject({ regions: "ap ap", missing: undefined });
    others.set("eu", undefined);
    expect(await lookUp("nearest")).toMatchObject({ regions: "ap ap", missing: "eu" });
    await failAll(ap);
    expect(await lookUp("nearest")).toMatchObject({ status: 200, json: [], missing: "eu" });
  });

  test("applies the filter before picking the region, and choose afterwards", async () => {
    expect((await lookUp(`nearest&choose=1|a&filter=${encodeURIComponent('"ap" in Tags')}`)).regions).toBe("ap");
  });

  test("a blocking lookup follows failover and failback, even if the regions' indexes are equal", async () => {
    const steps: [() => unknown, HttpRegion, string][] = [
      [() => failAll(us), us, "eu eu"],
      [() => failing(eu, ["shop"], []), eu, "eu"],
      [() => others.set("eu", undefined), eu, "ap ap"],
      [() => others.set("eu", eu.services), ap, "eu"],
      [() => failing(us, [], ["shop"]), eu, "us"],
    ];
    for (const [change, where, regions] of steps) {
      const { answer } = await blocked("nearest", where);
      await change();
      expect((await answer).regions).toBe(regions);
    }
    await eventually(() => expect([us, eu, ap].map((it) => it.replica.watches.waiting)).toEqual([0, 0, 0]));
  });

  test("an empty blocking lookup wakes for an instance in any region, or times out", async () => {
    await Promise.all([us, eu, ap].map(failAll));
    const { index } = await lookUp("nearest");
    expect(await lookUp(`nearest&index=${index}&wait=1ms`)).toMatchObject({ json: [], index });
    const { answer } = await blocked("nearest", ap);
    await failing(ap, [], []);
    expect((await answer).regions).toBe("ap ap");
  });

  test("for a task, asks other regions with the replication token, in the task's namespace only", async () => {
    const guarded = await openRegion("guarded", { others, acl: true });
    const [allocation] = guarded.replica.view.allocations.byId.keys();
    const token = `alloc:${allocation}/web:${guarded.replica.view.nodes.get("n1")?.SecretID}`;
    const asked = vi.spyOn(eu.services.services, "get");
    await failAll(guarded);
    for (const namespace of ["default", "other"]) {
      await guarded.call("GET", `/v1/service/shop?nearest&namespace=${namespace}`, undefined, {
        "X-Nomad-Token": token,
      });
    }
    expect(asked.mock.calls.map(([{ Query, ForTemplate }]) => [Query?.AuthToken, ForTemplate])).toEqual([
      [guarded.config.acl.replicationToken, true],
      [token, true],
    ]);
    await guarded.close();
  });

  test("is turned off by nearest=false", async () => {
    await failAll(us);
    expect((await lookUp("nearest=false")).regions).toBe("us us");
  });
});

describe("all", () => {
  const purge = (region: HttpRegion) => region.call("DELETE", "/v1/job/web?purge=true");

  test("sorts instances by region and ID, identically in every region", async () => {
    const { json, text, missing, copied } = await lookUp("all");
    expect(json.map((it: Record<string, string>) => `${it.Region}${it.AllocID?.at(-1)}`).join()).toBe(
      "ap0,ap1,eu0,eu1,us0,us1",
    );
    expect([missing, copied]).toEqual([undefined, undefined]);
    const elsewhere = await openRegion("eu", {
      others: new Map([
        ["us", us.services],
        ["ap", ap.services],
      ]),
    });
    expect((await lookUp("all", elsewhere)).text).toBe(text);
    await elsewhere.close();
  });

  test("names the unreachable regions: those with last known instances, and those without", async () => {
    others.set("eu", undefined).set("ap", undefined);
    expect(await lookUp("all")).toMatchObject({ regions: "eu eu us us", copied: "eu", missing: "ap" });
    expect(await lookUp("all&consistent")).toMatchObject({ regions: "us us", copied: undefined, missing: "ap, eu" });
  });

  test("applies passing and the filter to the last known instances too", async () => {
    await failing(eu, ["shop"], []);
    others.set("eu", undefined);
    expect((await lookUp("all")).regions).toBe("ap ap eu eu us us");
    expect((await lookUp(`all&passing&filter=${encodeURIComponent('"ap" not in Tags')}`)).regions).toBe("eu us us");
  });

  test("a blocking lookup wakes for any region's change, and keeps an unreachable region's instances", async () => {
    const { text } = await lookUp("all");
    const steps: [() => unknown, object][] = [
      [() => others.set("eu", undefined), { text, copied: "eu" }],
      [() => others.set("eu", eu.services), { text, copied: undefined }],
      [() => purge(ap), { regions: "eu eu us us" }],
      [() => purge(us), { regions: "eu eu" }],
      [() => others.delete("eu"), { json: [], copied: undefined, missing: undefined }],
      [() => others.set("eu", undefined), { regions: "eu eu", copied: "eu" }],
      [() => purge(eu), { json: [], copied: "eu" }],
    ];
    for (const [change, expected] of steps) {
      const { answer } = await blocked("all");
      await change();
      expect(await answer).toMatchObject(expected);
      await eventually(() => expect([us, eu, ap].map((it) => it.replica.watches.waiting)).toEqual([0, 0, 0]));
    }
  });

  test("a blocking lookup waits in a region that never had a service, and its index ignores other services", async () => {
    await using cleanup = new AsyncDisposableStack();
    const empty = cleanup.adopt(await openHttpRegion({ name: "empty" }), (it) => it.close());
    others.set("empty", empty.services);
    await purge(ap);
    const { index } = await lookUp("all");
    const [admin] = (await eu.call("GET", "/v1/service/admin")).json;
    expect((await eu.call("DELETE", `/v1/service/admin/${admin.ID}`)).status).toBe(200);
    expect((await lookUp("all")).index).toBe(index);
    const { answer } = await blocked("all", empty);
    await purge(eu);
    expect((await answer).regions).toBe("us us");
  });

  test("a region that fails is read from its read replica, and one that denies the token is not", async () => {
    const get = vi.spyOn(eu.services.services, "get");
    get.mockRejectedValue(new SteppeError("no-quorum", "no quorum"));
    expect(await lookUp("all")).toMatchObject({ copied: "eu", missing: undefined });
    get.mockRejectedValue(new SteppeError("permission-denied", "Permission denied"));
    expect(await lookUp("all")).toMatchObject({ regions: "ap ap us us", copied: undefined, missing: "eu" });
  });

  test("a read replica is open to a global token, and to a task in its own namespace", async () => {
    const guarded = await openRegion("guarded", { others, readReplicas, acl: true });
    others.set("eu", undefined).delete("ap");
    const send = (method: "GET" | "PUT", path: string, token: string, body?: object) =>
      guarded.call(method, `/v1/${path}`, body, { "X-Nomad-Token": token });
    const global = (await send("PUT", "acl/bootstrap", "")).json.SecretID;
    const local = (await send("PUT", "acl/token", global, { Type: "management" })).json.SecretID;
    const [allocation] = guarded.replica.view.allocations.byId.keys();
    const task = `alloc:${allocation}/web:${guarded.replica.view.nodes.get("n1")?.SecretID}`;
    const eusPart = async (token: string, namespace = "default") => {
      const { status, headers } = await send("GET", `service/shop?all&namespace=${namespace}`, token);
      return status === 200 ? ["copied", "missing"].find((it) => headers[`steppe-${it}-regions`] === "eu") : status;
    };
    const parts = [eusPart(global), eusPart(task), eusPart(task, "other"), eusPart(local), eusPart("")];
    expect(await Promise.all(parts)).toEqual(["copied", "copied", "missing", "missing", 403]);
    await guarded.close();
  });

  test("passes ForTemplate on to other regions and read replicas", async () => {
    const [asked, read] = [vi.spyOn(ap.services.services, "get"), vi.spyOn(readReplicas, "read")];
    others.set("eu", undefined);
    for (const token of ["alloc:any", ""])
      await us.call("GET", "/v1/service/shop?all", undefined, { "X-Nomad-Token": token });
    const expected = [{ ForTemplate: true }, { ForTemplate: false }];
    expect(asked.mock.calls.map(([request]) => request)).toMatchObject(expected);
    expect(read.mock.calls.map(([{ request }]) => request)).toMatchObject(expected);
    read.mockRestore();
  });
});

test.each([
  ["all=eu", "Expect `true` or `false` for `all` query string parameter"],
  ["all&nearest", "all cannot be combined with nearest"],
  ["all&per_page=1", "all cannot be combined with per_page, next_token, reverse or choose"],
  ["all&choose=1|a", "all cannot be combined with per_page, next_token, reverse or choose"],
  ["passing=maybe", "Expect `true` or `false` for `passing` query string parameter"],
  ["nearest=eu", "Expect `true` or `false` for `nearest` query string parameter"],
  ["nearest&per_page=1", "nearest cannot be paged; use choose to get fewer instances"],
  ["nearest&choose=x", "Parameter for choose must be in form '<number>|<key>'"],
  ["nearest&region=*", 'region "*" is valid only for lists, search and events; specify one region for this request'],
])("%s is refused", async (query, text) => {
  expect(await lookUp(query)).toMatchObject({ status: 400, text });
});
