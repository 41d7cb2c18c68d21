// Calls the client's methods on a real Nomad, to check which routes it has, and that the client's types hold there. The
// tests share one region, and each builds on the objects of those before it.
import type { ClusterEvent } from "@steppe/api-client";
import { afterAll, beforeAll, expect, test } from "vitest";
import { TRAITS } from "../../packages/api-client/gen/methods.ts";
import * as access from "./openapi/access.ts";
import * as agents from "./openapi/agents.ts";
import * as jobs from "./openapi/jobs.ts";
import { type NomadSite, startNomadSite } from "./openapi/nomad.ts";
import { exactIntegers, mismatchesOf } from "./openapi/types.ts";
import { first } from "./openapi/world.ts";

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
  jobs.lists,
  jobs.allocations,
  agents.nodes,
  agents.agents,
  agents.operator,
  agents.placeholders,
  access.keys,
];

/** Where Nomad's responses are outside the types. An empty value in place of these would be a false statement. */
const DIFFERENCES = [
  // Only Steppe has these fields, which describe its log.
  /^AutopilotHealth\.(Groups|LogReplicas|LogSync|ReadReplicas|RedundancyZones) is undefined$/,
  /^AutopilotServer\.(ExpiringCertificates|LogSync|LostEntries|Problem|SlowDisks) is undefined$/,
  /^RaftServer\.(Active|Current|Lag|Offline|Spare) is undefined$/,
  // Descriptions of an agent's machine.
  /^AgentHost\.(AgentID|HostData) is undefined$/,
  /^AgentSelf\.member\.(Addr is null|Tags is null|Status is "none")$/,
  /^NodeTopology\.Nodes is array$/,
  /^ResourceUsage\.(Cpu|Memory)Stats\.Measured is null$/,
  // A route that has no method.
  /^GET \/v1\/operator\/upgrade-check\//,
];

let site: NomadSite;
const events: ClusterEvent[] = [];
const stream = new AbortController();

beforeAll(async () => {
  site = await startNomadSite();
  const read = async () => {
    for await (const event of site.client.events({ namespace: "*", signal: stream.signal })) events.push(event);
  };
  // A stream that fails shows as missing topics.
  void Promise.allSettled([read()]);
});

afterAll(async () => {
  stream.abort();
  await site?.[Symbol.asyncDispose]();
});

test.for(TOURS.map((tour) => [tour.name, tour] as const))("calls succeed: %s", ([, tour]) => tour(site));

test("times are bigints, and other integers keep their digits", async () => {
  await exactIntegers(site.client);
  // Steppe refuses such a duration.
  const Disconnect = { LostAfter: (2n ** 63n - 1n) as unknown as number };
  await site.client.jobs.register({ Job: jobs.jobOf("longest", {}, { Count: 0, Disconnect }) });
  const Job = await site.client.jobs.get("longest");
  expect(Job.TaskGroups?.[0]?.Disconnect?.LostAfter).toBe(2 ** 63);
  await site.client.jobs.register({ Job });
  expect(await site.client.jobs.get("longest")).toMatchObject({ Version: 0, TaskGroups: Job.TaskGroups });
});

test("every result and event has its type, apart from the known differences", () => {
  const topics = new Set(events.map(({ Topic }) => Topic));
  expect([...topics]).toEqual(expect.arrayContaining(["Job", "Evaluation", "Allocation", "Deployment", "Node"]));
  const found = [
    ...site.results.flatMap(([route, result]) => mismatchesOf(route, result)),
    ...mismatchesOf("GET /v1/event/stream", { Events: events.filter(({ Topic }) => `${Topic}` !== "HostVolume") }),
  ];
  expect([...new Set(found)].filter((it) => !DIFFERENCES.some((known) => known.test(it))).sort()).toEqual([]);
});

test("Nomad lacks exactly the routes that are declared as Steppe's own", async () => {
  const { ID, EvalID } = first(await site.client.jobs.allocations("store"));
  const ids = Object.entries({ "/job/": "store", "/allocation/": ID, "/evaluation/": EvalID });
  const answerTo = async (route: string): Promise<string> => {
    const [method = "", path = ""] = route.split(" ");
    const [, id = crypto.randomUUID()] = ids.find(([part]) => path.includes(part)) ?? [];
    const init = { method, headers: { "X-Nomad-Token": site.token }, redirect: "manual" } as const;
    const response = await fetch(site.address + path.replace("{id}", id), init);
    if (response.status >= 400) return `${response.status} ${await response.text()}`;
    await response.body?.cancel();
    return `${route} succeeds`;
  };
  const succeeded = new Set<string>(site.results.map(([route]) => route));
  const lacking: string[] = [];
  for (const route of Object.keys(TRAITS).filter((it) => !succeeded.has(it))) {
    // Nomad refuses an unknown route in many ways, so the comparison is with a made-up route beside this one.
    const madeUp = route.replace(/[\w.-]*(\/\{id\})?$/, "made-up$1");
    if ((await answerTo(route)) === (await answerTo(madeUp))) lacking.push(route);
  }
  expect(lacking).toEqual(Object.entries(TRAITS).flatMap(([route, { isSteppeOnly }]) => (isSteppeOnly ? route : [])));
});
