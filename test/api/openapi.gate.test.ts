// Calls every method of the client on real processes, and checks the traffic against the served OpenAPI document. Each
// write's first response is dropped, so the same run shows that the client's repeats are safe. The tests share one
// cluster, and each builds on the objects of those before it.
import { isDeepStrictEqual } from "node:util";
import type { ClusterEvent } from "@steppe/api-client";
import { eventually } from "@steppe/runtime/internal";
import { afterAll, beforeAll, expect, test } from "vitest";
import { METHODS, TRAITS } from "../../packages/api-client/gen/methods.ts";
import { HEADERS } from "../../packages/http/src/openapi/headers.ts";
import * as access from "./openapi/access.ts";
import * as agents from "./openapi/agents.ts";
import { Contract, type Document } from "./openapi/contract.ts";
import * as jobs from "./openapi/jobs.ts";
import { type Exchange, type Response, textOf } from "./openapi/proxy.ts";
import * as regions from "./openapi/regions.ts";
import { exactIntegers, mismatchesOf } from "./openapi/types.ts";
import { first, startWorld, type World } from "./openapi/world.ts";

const TOURS = [
  jobs.deployments,
  jobs.jobVersions,
  jobs.batchJobs,
  jobs.evaluations,
  access.aclObjects,
  access.logins,
  access.variables,
  agents.namespacesAndPools,
  agents.hostVolumes,
  regions.multiregionJobs,
  regions.singletons,
  jobs.lists,
  jobs.allocations,
  agents.nodes,
  agents.agents,
  agents.operator,
  agents.placeholders,
  access.keys,
  access.bootstrap,
  regions.lostRegion,
];

const JOINED = "needs machines that have joined with tokens: machines.test.ts checks it against the document";

/** The routes that no test here gets a success from, and why. */
const NOT_CALLED: Readonly<Record<string, string>> = {
  "DELETE /v1/operator/raft/peer": "needs a region whose servers hold three log replicas; it has no body",
  "PUT /v1/operator/keyring/reset": "needs a lost wrapping key; it has the handler and the response of a rotation",
  "GET /v1/machines": JOINED,
  "DELETE /v1/machine/{id}": JOINED,
  "GET /v1/join-tokens": JOINED,
  "PUT /v1/join-token": JOINED,
  "DELETE /v1/join-token/{id}": JOINED,
  "GET /v1/client/allocation/{id}/exec": "a WebSocket",
  "GET /v1/job/{id}/action": "a WebSocket",
  "GET /": "redirects to the web UI",
};

/** The writes whose repeat runs again, so that its response can differ, and why that does no harm. */
const RUN_AGAIN: Readonly<Record<string, string>> = {
  "PUT /v1/job/{id}/plan": "changes nothing",
  "PUT /v1/acl/identity/client-introduction-token": "signs a token, and stores nothing",
  "PUT /v1/acl/oidc/auth-url": "encrypts the login's state, and stores nothing",
  "PUT /v1/operator/raft/transfer-leadership": "does nothing if the server that it names leads already",
  "PUT /v1/system/gc": "collects only what a later run would",
};

let world: World;
let contract: Contract;
const events: ClusterEvent[] = [];
const streams = new AbortController();

beforeAll(async () => {
  world = await startWorld();
  contract = new Contract((await world.client.call("GET /v1/openapi.json")) as unknown as Document);
  const { signal } = streams;
  const read = async (region: string) => {
    for await (const event of world.client.events({ region, namespace: "*", signal })) events.push(event);
  };
  // A stream that fails shows as missing topics.
  void Promise.allSettled([read("us"), read("*")]);
});

afterAll(async () => {
  streams.abort();
  await world?.[Symbol.asyncDispose]();
});

test.for(TOURS.map((tour) => [tour.name, tour] as const))("calls succeed: %s", ([, tour]) => tour(world));

test("the event stream has had events of every topic, which have their types", async () => {
  const declared = contract.topics;
  await eventually(async () => expect(new Set(events.map(({ Topic }) => Topic))).toEqual(new Set(declared)));
  streams.abort();
  expect(mismatchesOf("GET /v1/event/stream", { Events: events })).toEqual([]);
});

test("calls succeed: purgeAndRestore", () => agents.purgeAndRestore(world));

test("times are bigints, and other integers keep their digits", async () => {
  await exactIntegers(world.cluster.api);
  // The further tests read only the recorded traffic.
  await world.cluster.close();
});

test("every request and response is as the document describes it", () => {
  expect([...new Set(world.exchanges.flatMap((it) => contract.violationsOf(it)))]).toEqual([]);
});

test.for([
  ["an undeclared property", { Extra: 1 }, "must NOT have additional properties Extra"],
  ["a missing property", { Priority: undefined }, "must have required property 'Priority'"],
  ["an unknown status", { Status: "odd" }, "/Status must be equal to one of the allowed values"],
  ["a large integer", { Version: 2 ** 60 }, '/Version must pass "fitsNumber"'],
] as const)("the check notices %s in a response", ([, change, violation]) => {
  const real = first(world.exchanges.filter((it) => contract.routeOf(it) === "GET /v1/job/{id}"));
  const chunks = [Buffer.from(JSON.stringify({ ...JSON.parse(textOf(real.response)), ...change }))];
  const violations = contract.violationsOf({ ...real, response: { ...real.response, chunks } });
  expect(violations).toEqual([expect.stringContaining(violation)]);
});

test.for([
  [{ "x-nomad-nexttoken": "a" }, "undeclared header x-nomad-nexttoken"],
  [{ "x-nomad-index": undefined }, "no header x-nomad-index"],
  [{ "x-nomad-index": "-1" }, "header x-nomad-index must be >= 0"],
] as const)("the check notices the headers %o in a response", ([change, violation]) => {
  const real = first(world.exchanges.filter((it) => contract.routeOf(it) === "GET /v1/job/{id}"));
  const headers = JSON.parse(JSON.stringify({ ...real.response.headers, ...change }));
  const violations = contract.violationsOf({ ...real, response: { ...real.response, headers } });
  expect(violations).toEqual([expect.stringContaining(violation)]);
});

test("every header of the document was sent, except those of an overload and of an unknown outcome", () => {
  const sent = new Set(world.exchanges.flatMap(({ response }) => Object.keys(response.headers)));
  const unsent = Object.keys(HEADERS).filter((it) => !sent.has(it.toLowerCase()));
  expect(["Retry-After", "Steppe-Outcome"]).toEqual(expect.arrayContaining(unsent));
});

test("every route of the client has succeeded", () => {
  const succeeded = routesOf(({ response }) => response.status < 300 && response.status !== 202);
  const named = Object.values(METHODS).flatMap((group) => Object.values(group));
  const missed = [...new Set([...named, ...Object.keys(TRAITS)])].filter((it) => !succeeded.includes(it));
  expect(missed.sort()).toEqual(Object.keys(NOT_CALLED).sort());
});

test("every write that the client takes as deduplicated was repeated", () => {
  const deduplicated = Object.entries(TRAITS).flatMap(([route, { effect }]) =>
    effect === "deduplicated" && !(route in NOT_CALLED) ? route : [],
  );
  expect(routesOf(({ dropped }) => dropped !== undefined)).toEqual(deduplicated.sort());
});

test("a repeated write gets the status, index and body of its first attempt", () => {
  const seen = (it: Response) => ({ status: it.status, index: it.headers["x-nomad-index"], body: textOf(it) });
  const unexpected = world.exchanges.flatMap((exchange) => {
    const [route, dropped, repeat] = [contract.routeOf(exchange), exchange.dropped, exchange.response];
    if (dropped === undefined) return [];
    const isSame =
      route in RUN_AGAIN ? dropped.status === repeat.status : isDeepStrictEqual(seen(dropped), seen(repeat));
    return isSame ? [] : { route, dropped: seen(dropped), repeat: seen(repeat) };
  });
  expect(unexpected).toEqual([]);
});

function routesOf(matches: (exchange: Exchange) => boolean): string[] {
  return [...new Set(world.exchanges.filter(matches).map((it) => contract.routeOf(it)))].sort();
}
