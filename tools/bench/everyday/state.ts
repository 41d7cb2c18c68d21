// What an agent holds while it is timed, and the objects that single calls use up.
import { PUBLIC_KEY } from "../../../test/integrations/provider.ts";
import type { Json } from "../../../test/support/api.ts";
import { mockTaskJob } from "../../../test/support/jobs.ts";
import { canaryJob, GROUPS, idleJob, jobFile, jobName, LOG_MB, scriptJob } from "./inputs.ts";
import type { Api, Site } from "./site.ts";

const WRITERS = 32;
const TASKS = 10;
const VERSIONS = 5;
/** Nodes without allocations, for calls that drain or purge one. */
const SPARE_NODES = 30;
const LOG_LINE = "2027-01-01T00:00:00Z INFO request served path=/cart/items status=200 took=12ms";

export const RULES = 'namespace "default" {\n  policy = "read"\n}\n';

export interface State {
  readonly site: Site;
  /** Each of these has the IDs of many. */
  readonly jobs: readonly string[];
  readonly variables: readonly string[];
  readonly evaluations: readonly string[];
  readonly nodes: readonly string[];
  readonly spareNodes: string[];
  /** The allocations of the job "web", which run on the real node. */
  readonly running: readonly string[];
  /** The allocation with the large log. */
  readonly talker: string;
  readonly node: string;
  readonly deployment: string;
}

/** The ID of the job with this many groups that has several versions. */
export const versioned = (groups: number): string => `versioned-${groups}`;

/** For each ten jobs, there are ten allocations and a variable. For each twenty, there is a node. */
export async function fill(site: Site, jobCount: number): Promise<State> {
  const node = await site.row("/v1/nodes", (it) => it.Status === "ready" && it.Drivers.raw_exec?.Healthy);
  const nodes = await addNodes(site, Math.ceil(jobCount / 20));
  const variables = Array.from({ length: jobCount / 10 }, (_, n) => `apps/${jobName(n)}`);
  await registerIdleJobs(site, jobCount, 10);
  await inParallel(variables.length, (n) => site.put(`/v1/var/${variables[n]}`, { Items: { user: `user-${n}` } }));
  for (const groups of GROUPS) {
    for (let version = 0; version < VERSIONS; version++) await submit(site, versioned(groups), groups, version);
  }
  await register(site, mockTaskJob("report", { type: "batch", count: 0, job: { ParameterizedJob: {} } }));
  const Periodic = { Enabled: true, Spec: "0 0 1 1 *", SpecType: "cron" };
  await register(site, mockTaskJob("yearly", { type: "batch", count: 0, job: { Periodic } }));
  await register(site, scriptJob("web", "echo hello; exec sleep 3600", TASKS));
  await register(site, scriptJob("talker", `yes '${LOG_LINE}' | head -c ${LOG_MB}000000; exec sleep 3600`));
  const deployment = await site.row("/v1/job/web/deployments", (it) => it.Status === "successful");
  const talker = await site.row("/v1/job/talker/allocations", (it) => it.ClientStatus === "running");
  await site.row(`/v1/client/fs/ls/${talker.ID}?path=alloc/logs`, (it) => it.Size === LOG_MB * 1e6);
  return {
    site,
    jobs: Array.from({ length: jobCount }, (_, n) => jobName(n)),
    variables,
    evaluations: await idsOf(site, "/v1/evaluations"),
    nodes,
    spareNodes: await addNodes(site, SPARE_NODES),
    running: await idsOf(site, "/v1/job/web/allocations"),
    talker: talker.ID,
    node: node.ID,
    deployment: deployment.ID,
  };
}

/** Each writer waits for its evaluation, so that none is left pending. */
export function registerIdleJobs(api: Api, count: number, allocations: number): Promise<void> {
  return inParallel(count, async (n) => {
    const { EvalID } = await register(api, idleJob(n, allocations));
    for (let index = 0, status = "pending"; status === "pending"; ) {
      ({ ModifyIndex: index, Status: status } = await api.get(`/v1/evaluation/${EvalID}?index=${index}`));
    }
  });
}

async function inParallel(count: number, write: (n: number) => Promise<unknown>): Promise<void> {
  const writer = async (first: number) => {
    for (let n = first; n < count; n += WRITERS) await write(n);
  };
  await Promise.all(Array.from({ length: WRITERS }, (_, first) => writer(first)));
}

async function addNodes(site: Site, count: number): Promise<string[]> {
  const before = new Set(await idsOf(site, "/v1/nodes"));
  await site.addNodes(count);
  const added = (await idsOf(site, "/v1/nodes")).filter((id) => !before.has(id));
  if (added.length !== count) throw new Error(`${site.product.name} has ${added.length} of ${count} new nodes`);
  return added;
}

async function idsOf(api: Api, path: string): Promise<string[]> {
  return (await api.get(path)).map(({ ID }: Json) => ID);
}

export const register = (api: Api, Job: object): Promise<Json> => api.put("/v1/jobs", { Job });

export function parsed(api: Api, id: string, groups: number, version: number): Promise<Json> {
  return api.put("/v1/jobs/parse", { JobHCL: jobFile(id, groups, version) });
}

async function submit(api: Api, id: string, groups: number, version: number): Promise<void> {
  const Submission = { Source: jobFile(id, groups, version), Format: "hcl2" };
  await api.put("/v1/jobs", { Job: await parsed(api, id, groups, version), Submission });
}

/** A job with this many versions. */
export async function newJob({ site }: State, groups = 1, versions = 1): Promise<string> {
  const id = site.newName();
  for (let version = 0; version < versions; version++) await submit(site, id, groups, version);
  return id;
}

export interface Rollout {
  readonly job: string;
  readonly deployment: string;
  readonly allocation: string;
}

/** A deployment that waits for the health of its allocation. */
export async function newRollout({ site }: State, job = site.newName(), version = 0): Promise<Rollout> {
  await register(site, canaryJob(job, version));
  const { ID } = await site.row(`/v1/job/${job}/allocations`, (it) => it.JobVersion === version);
  return { job, deployment: (await site.get(`/v1/job/${job}/deployment`)).ID, allocation: ID };
}

/** A deployment that waits for its promotion. */
export async function newCanary(state: State): Promise<Rollout> {
  const rollout = await newRollout(state, (await newRollout(state)).job, 1);
  const health = { DeploymentID: rollout.deployment, HealthyAllocationIDs: [rollout.allocation] };
  await state.site.put(`/v1/deployment/allocation-health/${rollout.deployment}`, health);
  return rollout;
}

export function volumeOf({ site, node }: State): object {
  const RequestedCapabilities = [{ AccessMode: "single-node-writer", AttachmentMode: "file-system" }];
  return { Name: site.newName(), NodeID: node, RequestedCapabilities };
}

export async function newVolume(state: State): Promise<string> {
  const Volume = { ...volumeOf(state), PluginID: "mkdir" };
  return (await state.site.put("/v1/volume/host/create", { Volume })).Volume.ID;
}

/** Creates the object at `path` + a new name, and resolves with the name. */
export async function newNamed({ site }: State, path: string, more: object = {}): Promise<string> {
  const Name = site.newName();
  await site.put(path + Name, { Name, ...more });
  return Name;
}

export const newVariable = (state: State): Promise<string> => newNamed(state, "/v1/var/", { Items: { a: "b" } });

export const newPolicy = (state: State): Promise<string> => newNamed(state, "/v1/acl/policy/", { Rules: RULES });

/** The body that creates an object, by the last part of its path. */
export const ACL_OBJECTS = {
  token: async (state) => ({ Type: "client", Policies: [await newPolicy(state)] }),
  role: async (state) => ({ Name: state.site.newName(), Policies: [{ Name: await newPolicy(state) }] }),
  "auth-method": async ({ site }) => {
    const Config = { JWTValidationPubKeys: [PUBLIC_KEY] };
    return { Name: site.newName(), Type: "JWT", TokenLocality: "local", MaxTokenTTL: "1h", Config };
  },
  "binding-rule": async (state) => ({
    AuthMethod: (await newAclObject(state, "auth-method")).id,
    BindType: "management",
  }),
} satisfies Record<string, (state: State) => Promise<object>>;

export type AclKind = "token" | "role" | "auth-method" | "binding-rule";

export async function newAclObject(state: State, kind: AclKind): Promise<{ id: string; body: Json }> {
  const body = await state.site.put(`/v1/acl/${kind}`, await ACL_OBJECTS[kind](state));
  return { id: body.AccessorID ?? body.ID ?? body.Name, body };
}
