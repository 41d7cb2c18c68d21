// An optimistic write is safe only if `apply` notices a change in everything that was read for it. So this records what
// each optimistic method reads of the state, from the start of the pipeline until its command is proposed.
import { AsyncLocalStorage } from "node:async_hooks";
import { type HttpRegion, openHttpRegion } from "@steppe/agent/internal";
import { toJson } from "@steppe/model";
import { mockJob, mockNode } from "@steppe/model/internal";
import { until } from "@steppe/runtime/internal";
import { LOG_VERSION, type StateView, type TableName } from "@steppe/state";
import { RULES } from "@steppe/state/internal";
import { expect, onTestFinished, test, vi } from "vitest";
import { METHODS } from "./methods.ts";

/** The table whose index rises when a field of the view changes. A field that is not listed has no such table. */
const TABLE_OF: Partial<Record<keyof StateView, TableName>> = {
  schedulerConfiguration: "operator",
  autopilotConfiguration: "operator",
  jobs: "jobs",
  evaluations: "evaluations",
  allocations: "allocations",
  deployments: "deployments",
  services: "services",
  nodes: "nodes",
  namespaces: "namespaces",
  nodePools: "node-pools",
  variables: "variables",
  acl: "acl",
  rootKeys: "root-keys",
};

/** `index` becomes the read index. The log version only rises, and `apply` accepts what an older one allows. */
const OF_NO_TABLE = ["index", "logVersion"];

interface Declared {
  /** The reads outside `RULES` that are safe, each with its reason. */
  readonly alsoReads: readonly string[];
  /** Sent in this order, by each kind of caller. */
  readonly requests: readonly [method: "PUT" | "DELETE", url: string, body?: object][];
}

const job = (fields: object = {}) => ({ ...JSON.parse(toJson("Job", mockJob({ ID: "web" }))), ...fields });
const group = (fields: object, task: object = {}) => ({
  TaskGroups: [{ Name: "g", Tasks: [{ Name: "t", Driver: "exec", Config: { command: "$${x}" }, ...task }], ...fields }],
});
const register = (Job: object, fields: object = {}): Declared["requests"][number] => [
  "PUT",
  "/v1/jobs",
  { Job: job(Job), ...fields },
];

const OPTIMISTIC: Record<string, Declared> = {
  "jobs.register": {
    alsoReads: [
      // `isStaleRead` checks the command's own job.
      "jobs.get(default, web)",
      "jobs.get(team, web)",
      // For a pool that only a node names. `CheckPlace` has `apply` look for it again.
      "nodes.nodes",
    ],
    requests: [
      register({}),
      register({ Priority: 60 }, { PreserveCounts: true, PreserveResources: true, EvalPriority: 70 }),
      register({}, { EnforceIndex: true, JobModifyIndex: 1 }),
      register({}, { Submission: { Source: "job {}", Format: "hcl2" } }),
      register({ ParentID: "parent" }),
      register({ Stop: true }),
      register({ Namespace: "team", NodePool: "" }),
      register({ NodePool: "of-a-node" }),
      register({ Type: "system", ...group({}) }),
      register({ Type: "batch", Update: null, Periodic: { Spec: "* * * * *", SpecType: "cron" }, ...group({}) }),
      register({ Type: "batch", Update: null, ParameterizedJob: { Payload: "optional" }, ...group({}) }),
      register(group({ Volumes: { data: { Name: "data", Type: "host", Source: "data" } } })),
      register(group({ Services: [{ Name: "web", Provider: "consul" }], Scaling: { Min: 1, Max: 3 } })),
      register(group({ Update: { Canary: 1, AutoRevert: true } }, { Identity: { Env: true } })),
      register(group({}, { Templates: [{ DestPath: "local/a", EmbeddedTmpl: '{{ nomadVar "db" }}' }] })),
    ],
  },
  "variables.write": {
    // Only for the variable's regions. It has none until it has a version, which `isStaleRead` checks.
    alsoReads: ["default", "team"].flatMap((it) => [`variables.get(${it}, db)`, `variables.version(${it}, db)`]),
    requests: [
      ["PUT", "/v1/var/db", { Items: { a: "b" } }],
      ["PUT", "/v1/var/db", { Items: { a: "c" } }],
      ["PUT", "/v1/var/db?cas=1", { Items: { a: "d" } }],
      ["PUT", "/v1/var/db?namespace=team", { Items: { a: "b" } }],
      ["DELETE", "/v1/var/db?cas=1"],
      ["DELETE", "/v1/var/db"],
    ],
  },
};

const NAMES = [...METHODS.values()].flatMap((it) => (it.kind === "write" && it.isOptimistic ? it.name : []));
const VERSIONS = [LOG_VERSION - 1, LOG_VERSION];

test("every optimistic method has requests here", () => {
  expect(Object.keys(OPTIMISTIC).sort()).toEqual(NAMES.toSorted());
});

const CASES = NAMES.flatMap((name) =>
  VERSIONS.flatMap((version) => [true, false].map((acl) => ({ name, version, acl }))),
);

test.each(CASES)(
  "the read index covers all that $name reads (log version $version, ACLs: $acl)",
  async ({ name, version, acl }) => {
    const { alsoReads, requests } = OPTIMISTIC[name] as Declared;
    const region = await openHttpRegion({ logVersion: version, acl, keyring: true });
    onTestFinished(() => region.close());
    const tokens = await populate(region);
    const readsOf = recordReads(region);
    const reads = new Set<string>();
    for (const token of tokens) {
      for (const [method, url, body] of requests) {
        const send = () => region.call(method, url, body, { "X-Nomad-Token": token });
        for (const read of await readsOf(send)) reads.add(read);
      }
    }
    const isCovered = (read: string) =>
      OF_NO_TABLE.includes(read) || alsoReads.includes(read) || RULES.some((table) => table === tableOf(read));
    expect([...reads].filter((read) => !isCovered(read))).toEqual([]);
    // The recording reaches the handler, and the access check before it.
    expect([...reads].map(tableOf)).toEqual(expect.arrayContaining([name.split(".")[0], ...(acl ? ["acl"] : [])]));
  },
);

function tableOf(read: string): string | undefined {
  return /^indexes\.\w+\((.*)\)$/.exec(read)?.[1] ?? TABLE_OF[read.split(".")[0] as keyof StateView];
}

/** Gives the checks something to find. Resolves with the token of each kind of caller that may write optimistically. */
async function populate(region: HttpRegion): Promise<string[]> {
  await until("a root key", () => region.replica.view.rootKeys.active !== undefined);
  const { enabled } = region.config.acl;
  const management = enabled ? (await region.call("PUT", "/v1/acl/bootstrap")).json.SecretID : "";
  const put = async (url: string, body: object) => {
    const answer = await region.call("PUT", url, body, { "X-Nomad-Token": management });
    expect(answer, url).toMatchObject({ status: 200 });
    return answer.json;
  };
  await put("/v1/node/pool/gpu", { Name: "gpu" });
  const rules = { NodePoolConfiguration: { Default: "gpu" }, Capabilities: { DisabledTaskDrivers: ["java"] } };
  await put("/v1/namespace/team", { Name: "team", ...rules });
  // Only a state from before the table of pools has a node whose pool is not in it.
  await region.run({ $case: "RegisterNode", value: { Node: mockNode({ NodePool: "of-a-node" }) } });
  (region.replica.view.nodePools.byName as Map<string, unknown>).delete("of-a-node");
  if (!enabled) return [""];
  const Rules = `namespace "*" {
    policy = "write"
    variables { path "*" { capabilities = ["write", "destroy"] } }
  }
  host_volume "*" { policy = "write" }`;
  await put("/v1/acl/policy/anonymous", { Name: "anonymous", Rules });
  const { ID } = await put("/v1/acl/role", { Name: "writer", Policies: [{ Name: "anonymous" }] });
  const byPolicy = await put("/v1/acl/token", { Type: "client", Policies: ["anonymous"] });
  const byRole = await put("/v1/acl/token", { Type: "client", Roles: [{ ID }], Global: true, ExpirationTTL: "1h" });
  return [management, "", byPolicy.SecretID, byRole.SecretID];
}

/**
 * Returns a function that sends a request, and lists what was read before its optimistic command was proposed, such as
 * "jobs.get(default, web)". The view is changed in place, because the keyring and the access checks hold it already.
 */
function recordReads({ replica: { view, proposer } }: HttpRegion): (send: () => Promise<object>) => Promise<string[]> {
  // Tells a request's reads from those of the keyring's duties, which run meanwhile.
  const request = new AsyncLocalStorage<{ readonly reads: string[]; isProposed: boolean }>();
  const reads = () => (request.getStore()?.isProposed === false ? request.getStore()?.reads : undefined);
  const recording = (field: string, table: object) =>
    new Proxy(table, {
      get(_, member) {
        const [value, read] = [Reflect.get(table, member), `${field}.${String(member)}`];
        if (typeof value !== "function") {
          reads()?.push(read);
          return value;
        }
        return (...args: unknown[]) => {
          reads()?.push(`${read}(${args.join(", ")})`);
          return value.apply(table, args);
        };
      },
    });
  for (const [field, initial] of Object.entries(view)) {
    let value: unknown = initial;
    Object.defineProperty(view, field, {
      get() {
        if (reads() !== undefined && typeof value === "object" && value !== null) return recording(field, value);
        reads()?.push(field);
        return value;
      },
      set(next) {
        value = next;
      },
    });
  }
  const propose = proposer.propose.bind(proposer);
  const proposed = vi.spyOn(proposer, "propose").mockImplementation((...args) => {
    Object.assign(request.getStore() ?? {}, { isProposed: true });
    return propose(...args);
  });
  return async (send) => {
    const recorded: string[] = [];
    proposed.mockClear();
    const answer = await request.run({ reads: recorded, isProposed: false }, send);
    const commands = proposed.mock.calls.map(([kind]) => kind.value);
    expect(commands, JSON.stringify(answer)).toMatchObject([{ ReadIndex: expect.any(Number) }]);
    return recorded;
  };
}
