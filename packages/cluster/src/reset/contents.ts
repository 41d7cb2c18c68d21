// What a region can hold, and how each thing is deleted or put back. A test compares every list of the OpenAPI document
// after a reset with that of a new cluster, so a kind that is missing here fails it.

import type { ApiClient } from "@steppe/api-client";
import { own } from "@steppe/model";
import { apiAt } from "../http/api.ts";
import type { ProcessInfo } from "../process.ts";
import type { ClusterRegion } from "../region.ts";

export type AnyRegion = ClusterRegion<unknown, ProcessInfo>;

/** Something that a region holds. */
export interface Item {
  /** Such as `job default/web`. */
  readonly name: string;
  /** Absent if it goes away by itself, or with something else. */
  remove?(): Promise<unknown>;
  /** Whether its removal in one region also removes it from others. */
  readonly isGlobal?: boolean;
  /** For a setting: its value, and how to store that value again. */
  readonly value?: object | undefined;
  put?(api: ApiClient): Promise<unknown>;
}

/** Lists one kind of items. `api` reaches the region's first server. */
export type Kind = (api: ApiClient, region: AnyRegion) => Promise<Item[]>;

const TIMEOUT_MS = 10_000;
const ALL = { namespace: "*" } as const;

/** Bypasses the API proxy, so that the ledger records nothing. */
export function apiOf(
  { token, runningServers }: AnyRegion,
  agent: ProcessInfo | undefined = runningServers[0],
): ApiClient {
  return apiAt(agent?.directHttp ?? "", token, TIMEOUT_MS);
}

/** The kinds of which a new cluster has items. */
export const SETTINGS: readonly Kind[] = [
  async (api) => {
    const { SchedulerConfig: body } = await api.call("GET /v1/operator/scheduler/configuration");
    const put: Item["put"] = (it) => it.call("PUT /v1/operator/scheduler/configuration", { body });
    return [{ name: "the scheduler configuration", value: body, put }];
  },
  async (api) => {
    const body = await api.call("GET /v1/operator/autopilot/configuration");
    const put: Item["put"] = (it) => it.call("PUT /v1/operator/autopilot/configuration", { body });
    return [{ name: "the autopilot configuration", value: body, put }];
  },
  (_, region) =>
    ofEach(region.servers, async (server) => {
      const body = await apiOf(region, server).call("GET /v1/agent/schedulers/config");
      const put = () => apiOf(region, server).call("PUT /v1/agent/schedulers/config", { body });
      return [{ name: `the schedulers of ${server.id}`, value: { ...body, server_id: "" }, put }];
    }),
  async (api) =>
    (await api.call("GET /v1/namespaces")).map((body) => ({
      name: `namespace ${body.Name}`,
      value: body,
      put: (it) => it.call("PUT /v1/namespace/{id}", { id: body.Name, body }),
      remove: () => api.call("DELETE /v1/namespace/{id}", { id: body.Name }),
    })),
  async (api) =>
    (await api.call("GET /v1/node/pools")).map((body) => ({
      name: `node pool ${body.Name}`,
      value: body,
      put: (it) => it.call("PUT /v1/node/pool/{id}", { id: body.Name, body }),
      remove: () => api.call("DELETE /v1/node/pool/{id}", { id: body.Name }),
    })),
];

/** What most tests leave behind, in the order of its removal. */
export const WORKLOAD: readonly Kind[] = [
  // Killed before their jobs are purged, after which tasks could take their whole `kill_timeout`.
  async (api) =>
    (await api.call("GET /v1/allocations", ALL)).map((allocation) => ({
      name: `allocation ${allocation.ID}`,
      remove: () => killTasks(api, allocation),
    })),
  async (api) =>
    (await api.call("GET /v1/jobs", ALL)).map(({ ID: id, Namespace: namespace, Multiregion }) => ({
      name: `job ${namespace}/${id}`,
      isGlobal: Boolean(Multiregion),
      remove: () => purgeJob(api, id, namespace),
    })),
  async (api) =>
    (await api.call("GET /v1/vars", ALL)).map(({ Path: id, Namespace: namespace, Lock }) => ({
      name: `variable ${namespace}/${id}`,
      async remove() {
        // The list leaves out the lock's ID.
        const ID = Lock && (await api.call("GET /v1/var/{id}", { id, namespace })).Lock?.ID;
        if (ID)
          await api.call("PUT /v1/var/{id}", {
            id,
            namespace,
            query: { "lock-release": true },
            body: { Lock: { ID } },
          });
        await api.call("DELETE /v1/var/{id}", { id, namespace });
      },
    })),
  async (api) => {
    const { Count } = await api.call("GET /v1/evaluations/count", ALL);
    return Count === 0 ? [] : [{ name: `${Count} evaluations`, remove: () => api.call("PUT /v1/system/gc") }];
  },
  (_, region) =>
    ofEach(region.clients, async (client) => {
      const count = (await apiOf(region, client).call("GET /v1/agent/self")).stats.client?.num_allocations;
      return count === "0" ? [] : [{ name: `${count} allocations on ${client.id}` }];
    }),
];

/** The other kinds of which a new cluster has no items. */
export const ADDITIONS: readonly Kind[] = [
  async (api) =>
    (await api.call("GET /v1/queued-writes", ALL)).map(({ ID: id, Namespace: namespace }) => ({
      name: `queued write ${id}`,
      remove: () => api.call("DELETE /v1/queued-write/{id}", { id, namespace }),
    })),
  async (api) =>
    (await api.call("GET /v1/volumes", { ...ALL, query: { type: "host" } })).map(
      ({ ID: id, Namespace: namespace }) => ({
        name: `volume ${id}`,
        remove: () => api.call("DELETE /v1/volume/host/{id}", { id, namespace }),
      }),
    ),
  async (api) =>
    (await api.call("GET /v1/operator/keyring/keys"))
      .filter(({ State }) => State !== "active")
      .map(({ KeyID: id }) => ({
        name: `root key ${id}`,
        remove: () => api.call("DELETE /v1/operator/keyring/key/{id}", { id, query: { force: true } }),
      })),
  aclObjects,
  async (api) =>
    (await api.call("GET /v1/nodes"))
      .filter(({ Status, SchedulingEligibility }) => Status !== "ready" || SchedulingEligibility !== "eligible")
      .map(({ ID: id, Name, Status, SchedulingEligibility, Drain }) => ({
        name: `the ${Status} and ${SchedulingEligibility} node ${Name}`,
        async remove() {
          if (Drain) await api.call("PUT /v1/node/{id}/drain", { id, body: { MarkEligible: true } });
          else if (SchedulingEligibility !== "eligible")
            await api.call("PUT /v1/node/{id}/eligibility", { id, body: { Eligibility: "eligible" } });
          // Takes the node of an agent that the test ran itself.
          else if (Status === "down") await api.call("PUT /v1/system/gc");
        },
      })),
  (_, region) =>
    ofEach(region.clients, async (client) => {
      const { Meta, Static } = await apiOf(region, client).call("GET /v1/client/metadata");
      const changed = Object.keys({ ...Meta, ...Static }).filter(
        (key) => own(Meta ?? {}, key) !== own(Static ?? {}, key),
      );
      const body = { Meta: Object.fromEntries(changed.map((key) => [key, own(Static ?? {}, key) ?? null])) };
      const remove = () => apiOf(region, client).call("POST /v1/client/metadata", { body });
      return changed.length === 0 ? [] : [{ name: `metadata of ${client.id}`, remove }];
    }),
  async (api) =>
    (await api.call("GET /v1/operator/regions/status"))
      .filter(({ Status, Problem }) => Status !== "reachable" || Problem !== "")
      .map(({ Name: id, Status }) => ({
        name: `the status "${Status}" of region ${id}`,
        remove: async () => /drain/.test(Status) && (await api.call("PUT /v1/operator/region/{id}/undrain", { id })),
      })),
  // After a `clock` fault, the region's time may have to step back.
  (_, region) =>
    ofEach(
      region.servers.filter((it) => "setClock" in it),
      async (server) => {
        const health = await apiOf(region, server).call("GET /v1/agent/health");
        return /the region's time/.test(health.server?.message ?? "") ? [{ name: `a wrong time on ${server.id}` }] : [];
      },
    ),
];

/** `global` also voids the copies that are on their way to other regions. */
export function purgeJob(api: ApiClient, id: string, namespace: string): Promise<unknown> {
  return api.call("DELETE /v1/job/{id}", {
    id,
    namespace,
    query: { purge: true, global: true, no_shutdown_delay: true },
  });
}

export async function killTasks(
  api: ApiClient,
  { ID: id, ClientStatus }: { ID: string; ClientStatus: string },
): Promise<void> {
  if (ClientStatus !== "running") return;
  await api.call("PUT /v1/client/allocation/{id}/signal", { id, body: { Signal: "SIGKILL" } });
}

async function aclObjects(api: ApiClient, { token }: AnyRegion): Promise<Item[]> {
  if (token === undefined) return [];
  const [self, tokens, rules, methods, roles, policies] = await Promise.all([
    api.call("GET /v1/acl/token/self"),
    api.call("GET /v1/acl/tokens"),
    api.call("GET /v1/acl/binding-rules"),
    api.call("GET /v1/acl/auth-methods"),
    api.call("GET /v1/acl/roles"),
    api.call("GET /v1/acl/policies"),
  ]);
  const item = (kind: "token" | "binding-rule" | "auth-method" | "role" | "policy", id: string): Item => ({
    name: `ACL ${kind} ${id}`,
    remove: () => api.call(`DELETE /v1/acl/${kind}/{id}`, { id }),
  });
  return [
    ...tokens.flatMap(({ AccessorID }) => (AccessorID === self.AccessorID ? [] : item("token", AccessorID))),
    ...rules.map(({ ID }) => item("binding-rule", ID)),
    ...methods.map(({ Name }) => item("auth-method", Name)),
    ...roles.map(({ ID }) => item("role", ID)),
    ...policies.map(({ Name }) => item("policy", Name)),
  ];
}

async function ofEach<T>(all: readonly T[], list: (one: T) => Promise<Item[]>): Promise<Item[]> {
  return (await Promise.all(all.map(list))).flat();
}
