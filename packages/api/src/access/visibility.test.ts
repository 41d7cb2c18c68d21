// No list, search, event or error reveals a namespace to a token that has no permission there.

import { openGuardedRegion } from "@steppe/agent/internal";
import { operationsOf, ROUTES } from "@steppe/http/internal";
import { toJson } from "@steppe/model";
import { mockJob, mockNode } from "@steppe/model/internal";
import { AllocationUpdate, EventStreamRequest, ScalingPolicy, Service } from "@steppe/proto";
import { DEADLINE_MS, runs } from "@steppe/runtime/internal";
import { planFor } from "@steppe/state/internal";
import fc from "fast-check";
import { afterAll, beforeAll, expect, test } from "vitest";

const { region, management, as, put, tokenFor } = await openGuardedRegion();
const node = mockNode();

/** Strings from the namespace `default`, which no test token may read. The tokens have permissions in `mine`. */
const secrets = ["hush"];
/** The requests that return one of these strings to a management token. */
const revealing: Parameters<typeof region.call>[] = [];

/** The secrets in a response, except those that the request itself contained. */
const leaked = (request: unknown, text: string) =>
  secrets.filter((it) => text.includes(it) && !JSON.stringify(request).includes(it));

/** Resolves with the names and IDs of the created objects. */
async function fillDefaultNamespace(): Promise<string[]> {
  const job = mockJob({ ID: "the-job", Name: "the-hush" });
  for (const group of job.TaskGroups) {
    group.Name = "hush";
    group.Scaling = ScalingPolicy.create({ Min: 0, Max: 100 });
    group.Services = [Service.create({ Name: "the-service", Provider: "nomad", Tags: ["hush"] })];
  }
  await region.run({ $case: "RegisterNode", value: { Node: node } });
  const { EvalID } = (await put("/v1/jobs", { Job: JSON.parse(toJson("Job", job)) })).json;
  const ID = "a110c000-0000-4000-8000-000000000001";
  const plan = planFor({ state: region.replica.state, id: () => ID }, EvalID, job.ID, "hush", [[0, node.ID]]);
  await region.run({ $case: "ApplyPlan", value: plan });
  const Updates = [AllocationUpdate.create({ ID, ClientStatus: "running" })];
  await region.run({ $case: "UpdateAllocations", value: { Updates } });
  await put("/v1/var/the-variable", { Items: { word: "hush" } });
  const [policy] = (await as(management, "GET", "/v1/scaling/policies")).json;
  return [job.ID, "the-service", "the-variable", EvalID, ID, policy.ID];
}

function* allReads(ids: readonly string[]): Generator<Parameters<typeof region.call>> {
  const paths = ROUTES.flatMap(operationsOf)
    .filter(({ method, path }) => method === "GET" && !/^\/v1\/(agent|event)\//.test(path))
    .flatMap(({ path }) => ids.map((id) => path.replace("{id}", id)));
  for (const Namespace of ["default", "mine", "*"]) {
    const query = `?namespace=${Namespace}`;
    for (const path of new Set(paths)) yield ["GET", path + query];
    yield ["POST", `/v1/jobs/statuses${query}`, { Jobs: [{ ID: "the-job", Namespace: "default" }] }];
    for (const Context of ["all", "jobs", "allocs", "evals", "scaling_policy", "vars"]) {
      yield ["PUT", `/v1/search${query}`, { Prefix: "", Context, Namespace }];
      yield ["PUT", `/v1/search/fuzzy${query}`, { Text: "the", Context, Namespace }];
    }
  }
}

beforeAll(async () => {
  await put("/v1/namespace/mine", { Name: "mine" });
  secrets.push(...(await fillDefaultNamespace()));
  for (const request of allReads([...secrets, node.ID, "default"])) {
    if (leaked(request, (await as(management, ...request)).text).length > 0) revealing.push(request);
  }
  await put("/v1/var/last?namespace=mine", { Items: { a: "b" } });
});

afterAll(() => region.close());

const VARIABLES = 'variables { path "*" { capabilities = ["read", "write"] } }';
const inMine = fc.constantFrom(
  'policy = "read"',
  'policy = "write"',
  'policy = "scale"',
  'capabilities = ["list-jobs"]',
);
const RULES = fc
  .tuple(
    fc.constantFrom("mine", "m*", "*e", "default2"),
    inMine,
    fc.subarray([
      'node { policy = "write" }',
      'node_pool "*" { policy = "write" }',
      'operator { policy = "read" }',
      `namespace "*" {\npolicy = "write"\n${VARIABLES}\n}\nnamespace "def*" { policy = "deny" }`,
    ]),
  )
  .map(([label, rights, others]) => [`namespace "${label}" {\n${rights}\n${VARIABLES}\n}`, ...others].join("\n"));

test("no response reveals the contents of another namespace", async () => {
  expect(revealing.length).toBeGreaterThan(50);
  const holds = async (rules: string) => {
    const token = await tokenFor("tried", rules);
    for (const request of revealing) {
      expect(leaked(request, (await as(token, ...request)).text), JSON.stringify(request)).toEqual([]);
    }
  };
  await fc.assert(fc.asyncProperty(RULES, holds), { numRuns: runs(30) });
});

const ALL_BUT_DEFAULT = `namespace "*" {\npolicy = "write"\n${VARIABLES}\n}\nnamespace "default" { policy = "deny" }`;

test.each(["jobs", "allocs", "evals", "deployment", "scaling_policy", "vars", "namespaces", "volumes", "host_volumes"])(
  "a search for %s is refused in a denied namespace only",
  async (Context) => {
    const token = await tokenFor("search", ALL_BUT_DEFAULT);
    for (const path of ["/v1/search", "/v1/search/fuzzy"]) {
      const statusIn = async (namespace: string) =>
        (await as(token, "PUT", `${path}?namespace=${namespace}`, { Text: "the", Context })).status;
      expect(await Promise.all(["default", "mine", "*"].map(statusIn))).toEqual([403, 200, 200]);
    }
  },
);

test.each([
  `namespace "*" { policy = "deny" }\nnamespace "def*" {\n${VARIABLES}\n}`,
  `namespace "def*" {\npolicy = "deny"\n${VARIABLES}\n}`,
])("a variables rule applies if it is at least as specific as a namespace deny: %s", async (rules) => {
  expect(await as(await tokenFor("specific", rules), "GET", "/v1/var/the-variable")).toMatchObject({ status: 200 });
});

test.each([
  ["mine", ["Job", "Evaluation", "Allocation", "Deployment", "Service", "Node", "Variable"]],
  ["*", ["Node", "Variable"]],
])("no past event reveals another namespace to a stream of namespace %s", async (Namespace, topics) => {
  const AuthToken = await tokenFor(
    "events",
    `namespace "mine" {\npolicy = "write"\n${VARIABLES}\n}\nnode { policy = "read" }`,
  );
  const Topics = topics.map((Name) => ({ Name, Key: "*" }));
  const request = EventStreamRequest.create({ Query: { AuthToken, Namespace }, Topics, Index: 1 });
  const keys = [];
  for await (const { Events } of region.services.events.stream(request, {
    signal: new AbortController().signal,
    timeoutMs: DEADLINE_MS,
  })) {
    keys.push(...Events.map(({ Key }) => Key));
    if (keys.includes("last")) break;
  }
  expect(keys).toEqual([node.ID, "last"]);
});

test("a blocking list leaves out a namespace that was denied while it waited", async () => {
  const token = await tokenFor("waiting", `namespace "*" {\n${VARIABLES}\n}`);
  const waiting = as(token, "GET", `/v1/vars?namespace=*&index=${region.replica.view.index}`);
  expect((await as(token, "GET", "/v1/vars?namespace=*")).text).toContain("the-variable");
  await put("/v1/acl/policy/waiting", { Name: "waiting", Rules: ALL_BUT_DEFAULT });
  await put("/v1/var/later", { Items: { a: "b" } });
  expect((await waiting).json).toMatchObject([{ Namespace: "mine" }]);
});
