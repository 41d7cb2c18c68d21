// Changing all that a test can change in a cluster with access control, and reading all that a test can read.
import type { JobInput } from "@steppe/api-client";
import { type ClusterHandle, request } from "@steppe/cluster";
import { until } from "@steppe/runtime/internal";
import { mockTaskJob } from "../support/jobs.ts";

/** Streams, actions and measurements, which do not list what the cluster holds. */
const NOT_LISTS =
  /^\/v1\/(event\/stream|agent\/(monitor|host|self)|client\/(gc|stats)|metrics|openapi.json|operator\/snapshot)$/;
/** The fields in which a cluster that was reset may differ from a new one, by path. The library's page lists them. */
const HISTORY: readonly (readonly [RegExp, RegExp])[] = [
  [/./, /Index$|^Hash$/],
  [/nodes/, /^(LastDrain|UpdateTime)$/],
  [/metadata/, /^Dynamic$/],
  [/replication/, /^Revision$/],
  [/keyring|jwks/, /^(KeyID|CreateTime|kid|n)$/],
  [/agent\/schedulers/, /^(schedulers|server_id)$/],
  // These measure time, or depend on the machine's speed.
  [/health|raft|scheduling/, /^(LastContact|LastTerm|Lag|Active|StableSince|(Worker)?Silence|SlowDisks|message)$/],
];

/** The answer of every route without an ID in the OpenAPI document, by agent and path. */
export async function readEverything(cluster: ClusterHandle): Promise<Record<string, unknown>> {
  const { paths } = (await cluster.region("us").requestDirect<{ paths: object }>("GET", "/v1/openapi.json")).body;
  const lists = Object.entries(paths).filter(([path, { get }]) => get && !path.includes("{") && !NOT_LISTS.test(path));
  const headers = { "X-Nomad-Token": cluster.token ?? "" };
  const answers: Record<string, unknown> = {};
  const agents = cluster.regions.flatMap(({ servers, clients }) => [...servers, ...clients]);
  const readAgent = async ({ id, role, directHttp }: (typeof agents)[number]): Promise<void> => {
    for (const [path] of lists) {
      // A node agent forwards the other routes to a server.
      if (role === "client" && !/^\/v1\/(agent|client)\//.test(path)) continue;
      const url = `${directHttp}${path}?namespace=*${path === "/v1/volumes" ? "&type=host" : ""}`;
      const { status, body, text } = await request("GET", url, undefined, { headers });
      const isKept = (key: string): boolean => !HISTORY.some(([at, field]) => at.test(path) && field.test(key));
      const kept =
        typeof body === "object" ? JSON.parse(text, (key, value) => (isKept(key) ? value : undefined)) : text;
      answers[`${id} ${path}`] = { status, body: kept };
    }
  };
  await Promise.all(agents.map(readAgent));
  return answers;
}

/** Until the first region's token has reached the others, they refuse each other's reports. */
export async function untilSettled({ regions }: ClusterHandle): Promise<void> {
  for (const { api } of regions) {
    await until("the token is replicated", async () => (await api.call("GET /v1/acl/tokens")).length > 0);
    await until("the regions accept each other", async () =>
      (await api.call("GET /v1/operator/regions/status")).every((it) => it.Status === "reachable" && !it.Problem),
    );
  }
}

export function job(id: string, parts: Parameters<typeof mockTaskJob>[1] = {}): JobInput {
  return mockTaskJob(id, parts) as JobInput;
}

/** Ignores SIGTERM, and would take minutes to stop. */
export const STUBBORN = {
  driver: "raw_exec",
  config: { command: "/bin/sh", args: ["-c", "trap '' TERM; while :; do sleep 1; done"] },
  task: { KillTimeout: 300e9, ShutdownDelay: 300e9 },
};

export const IN_BOTH = { Multiregion: { Regions: [{ Name: "us" }, { Name: "eu" }] } };
export const SINGLETON = { steppe_singleton: "true", steppe_failover_voters: "us,eu,ap" };

/** Needs the regions us and eu, and ap as a voter. It ends with eu cut off. */
export async function changeEverything(cluster: ClusterHandle): Promise<void> {
  const [us, eu] = [cluster.region("us").api, cluster.region("eu").api];
  await us.call("PUT /v1/node/pool/{id}", { id: "gpu", body: { Name: "gpu" } });
  await us.call("PUT /v1/namespace/{id}", { id: "shop", body: { Name: "shop" } });
  await us.call("PUT /v1/namespace/{id}", { id: "default", body: { Name: "default", Description: "changed" } });
  await us.call("PUT /v1/acl/policy/{id}", { id: "read", body: { Name: "read", Rules: 'node { policy = "read" }' } });
  await us.call("PUT /v1/acl/role", { body: { Name: "reader", Policies: [{ Name: "read" }] } });
  await us.call("PUT /v1/acl/token", { body: { Type: "management", Global: true } });
  await until("eu has the namespace", () => eu.call("GET /v1/namespace/{id}", { id: "shop" }));
  await eu.call("PUT /v1/acl/token", { body: { Type: "client", Policies: ["read"] } });
  const login = { Type: "JWT", TokenLocality: "local", MaxTokenTTL: "1h", Config: { JWKSURL: "https://ci.test/keys" } };
  await us.call("PUT /v1/acl/auth-method", { body: { Name: "ci", ...login } as never });
  await us.call("PUT /v1/acl/binding-rule", { body: { AuthMethod: "ci", BindType: "policy", BindName: "read" } });

  const Services = [{ Name: "web", Provider: "nomad" }];
  const Scaling = { Min: 0, Max: 3, Enabled: true };
  const jobs = [
    job("web", { ...STUBBORN, group: { Services, Scaling }, job: { ...IN_BOTH, Namespace: "shop" } }),
    job("only", { job: { ...IN_BOTH, Meta: SINGLETON } }),
    job("too-large", { cpu: 1e7 }),
    job("cron", { type: "batch", job: { Periodic: { Enabled: true, SpecType: "cron", Spec: "0 0 1 1 *" } } }),
    job("order", { type: "batch", job: { ParameterizedJob: {} } }),
  ];
  for (const Job of jobs) await until(`${Job.ID} is accepted`, () => us.call("PUT /v1/jobs", { body: { Job } }));
  await us.call("PUT /v1/job/{id}/periodic/force", { id: "cron" });
  await us.call("PUT /v1/job/{id}/dispatch", { id: "order", body: {} });
  await us.call("PUT /v1/job/{id}/tag", { id: ["order", "versions", "v1"], body: { Version: 0 } } as never);

  await us.call("PUT /v1/var/{id}", {
    id: "shared",
    namespace: "shop",
    body: { Items: { a: "1" }, Regions: ["us", "eu"] },
  });
  const lock = { Items: { a: "1" }, Lock: { TTL: "1h" } };
  await eu.call("PUT /v1/var/{id}", { id: "locked", query: { "lock-acquire": true }, body: lock });
  await us.call("PUT /v1/volume/host/create", { body: { Volume: { Name: "data", PluginID: "mkdir" } } });
  await us.call("PUT /v1/operator/keyring/rotate");
  await until("web runs", async () => (await cluster.service("web", { namespace: "shop" })).length === 2);
  await until("the singleton runs", async () => {
    const allocations = await us.call("GET /v1/job/{id}/allocations", { id: "only" });
    return allocations.some(({ ClientStatus }) => ClientStatus === "running");
  });

  const [usNode, euNode] = await Promise.all([us, eu].map(async (it) => (await it.call("GET /v1/nodes"))[0]?.ID ?? ""));
  await us.call("POST /v1/client/metadata", { query: { node_id: usNode }, body: { Meta: { rack: "r1" } } });
  await us.call("PUT /v1/node/{id}/eligibility", { id: usNode ?? "", body: { Eligibility: "ineligible" } });
  await eu.call("PUT /v1/node/{id}/drain", { id: euNode ?? "", body: { DrainSpec: { Deadline: 3600e9 } } });
  await us.call("PUT /v1/operator/region/{id}/drain", { id: "eu" });
  const paused = { SchedulerAlgorithm: "spread", PauseEvalBroker: true, RejectJobRegistration: true } as const;
  await eu.call("PUT /v1/operator/scheduler/configuration", { body: paused });
  await eu.call("PUT /v1/operator/autopilot/configuration", { body: { MaxTrailingLogs: 7 } });
  await eu.call("PUT /v1/agent/schedulers/config", { body: { num_schedulers: 0, enabled_schedulers: ["_core"] } });

  await cluster.cut("eu");
  await until("a write is queued", async () => {
    const { status } = await cluster.region("us").request("PUT", "/v1/jobs?region=eu&queue=1h", { Job: job("queued") });
    return status === 202;
  });
}
