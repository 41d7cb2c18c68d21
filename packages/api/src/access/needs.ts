// What a caller needs for each method of a region's services. A method without a line here does not compile.
import { type Access, denied, type Scope, variableName } from "@steppe/access";
import { type CallerAccess, namesRegions, own, type RegionServices, SteppeError } from "@steppe/model";
import type { Event, EventStreamRequest, Job, SearchRequest, Variable } from "@steppe/proto";
import { namespaceOf, requireJobRights } from "@steppe/server";
import type { StateView } from "@steppe/state";

/**
 * Throws `permission-denied` where something is missing, and `not-found` for a thing that the caller may not know of.
 * "unknown": the thing that decides is not there, as far as this replica knows.
 */
export type Need<Request> = (access: Access, request: Request, view: StateView) => undefined | "unknown";

type RequestOf<
  Service extends keyof RegionServices,
  Method extends keyof RegionServices[Service],
> = RegionServices[Service][Method] extends (request: infer Request, ...rest: never) => unknown ? Request : never;

export type Needs = {
  readonly [Service in keyof RegionServices]: {
    readonly [Method in keyof RegionServices[Service]]: Need<RequestOf<Service, Method>>;
  };
};

interface Options {
  readonly Namespace: string;
}

interface InNamespace {
  readonly Query?: Options | undefined;
  readonly Write?: Options | undefined;
}

const anybody: Need<unknown> = () => undefined;

const management: Need<unknown> = (access) => {
  if (!access.isManagement) throw denied("a management token is needed");
  return undefined;
};

/** Any of the capabilities in the request's namespace; for all namespaces, in some: the service then shows those only. */
function may(...anyOf: string[]): Need<InNamespace> {
  return (access, { Query, Write }) => requireIn(access, namespaceOf(Query ?? Write), anyOf);
}

function requireIn(access: Access, namespace: string, anyOf: readonly string[]): undefined {
  if (namespace !== "*") access.require("namespace", namespace, ...anyOf);
  else if (!access.allowsSomewhere("namespace", ...anyOf))
    throw denied(`missing ${anyOf.join(" or ")} in any namespace`);
}

/** A right on what there is one of. */
function on(scope: Scope, capability: string): Need<unknown> {
  return (access) => access.require(scope, "", capability);
}

/** Any of the capabilities in the namespace of a thing. One in a namespace that the caller cannot read is as if it were not there. */
function ofThing<Request>(
  what: string,
  find: (view: StateView, request: Request) => { readonly Namespace: string } | undefined,
): (...anyOf: string[]) => Need<Request> {
  return (...anyOf) =>
    (access, request, view) => {
      const namespace = find(view, request)?.Namespace;
      if (namespace === undefined) {
        requireIn(access, "*", anyOf);
        return "unknown";
      }
      if (!access.allows("namespace", namespace, "read-job", ...anyOf))
        throw new SteppeError("not-found", `${what} not found`);
      return access.require("namespace", namespace, ...anyOf);
    };
}

const ofAllocation = ofThing("alloc", (view, { AllocID }: { readonly AllocID: string }) =>
  view.allocations.get(AllocID),
);
const ofEvaluation = ofThing("eval", (view, { EvalID }: { readonly EvalID: string }) => view.evaluations.get(EvalID));
const ofDeployment = ofThing(
  "deployment",
  (view, it: { readonly DeploymentID: string }) => view.deployments.get(it.DeploymentID)?.deployment,
);

/** For a job that is sent with the request: rights in its own namespace, and on the volumes and plugins that it uses. */
function ofJob(...anyOf: string[]): Need<InNamespace & { readonly Job?: Job | undefined }> {
  return (access, { Write, Job: job }) => {
    const Namespace = job?.Namespace || namespaceOf(Write);
    requireIn(access, Namespace, anyOf);
    if (job !== undefined) requireJobRights(access, { ...job, Namespace });
  };
}

function ofPool(capability: string): Need<{ readonly Name: string }> {
  return (access, { Name }) => access.require("node_pool", Name, capability);
}

function ofVariable(access: Access, namespace: string, path: string, capability: string): undefined {
  access.require("variables", variableName(namespace, path), capability);
}

function writesVariable(
  access: Access,
  { Write, Variable: variable }: InNamespace & { readonly Variable?: Variable | undefined },
  capability: string,
): undefined {
  ofVariable(access, variable?.Namespace || namespaceOf(Write), variable?.Path ?? "", capability);
}

/** Tasks find the services of others without any policy. */
const readServices: Need<InNamespace> = (access, request, view) =>
  access.workload === undefined ? may("read-job")(access, request, view) : undefined;

/** What is asked of nodes, by the name of what they answer. */
const NODE_CALLS: Readonly<Record<string, readonly string[]>> = {
  "fs.ls": ["read-fs"],
  "fs.stat": ["read-fs"],
  "fs.read": ["read-fs"],
  "fs.stream": ["read-fs"],
  "fs.logs": ["read-logs", "read-fs"],
  "alloc.stats": ["read-job"],
  "alloc.checks": ["read-job"],
  "alloc.restart": ["alloc-lifecycle"],
  "alloc.signal": ["alloc-lifecycle"],
  "alloc.gc": ["submit-job", "gc-allocation"],
  "alloc.pause": ["submit-job", "pause-allocation"],
  "alloc.exec": ["alloc-exec"],
  "alloc.action": ["alloc-exec"],
};

/** Drivers whose tasks see the node's own files. */
const NOT_ISOLATED = ["raw_exec"];

const callNode: Need<{ readonly Method: string; readonly AllocID: string; readonly Arguments: string }> = (
  access,
  request,
  view,
) => {
  const { Method: method } = request;
  if (method === "alloc.snapshot") {
    const migratesIt = request.AllocID !== "" && request.AllocID === access.workload?.previousAllocId;
    return migratesIt ? undefined : management(access, request, view);
  }
  const anyOf = own(NODE_CALLS, method);
  if (anyOf === undefined) {
    if (method.startsWith("agent.")) return callAgent(access, method);
    return access.require("node", "", method === "node.stats" || method === "node.metadata" ? "read" : "write");
  }
  if (ofAllocation(...anyOf)(access, request, view) === "unknown") return "unknown";
  const allocation = view.allocations.get(request.AllocID);
  const group = allocation?.Job.TaskGroups.find(({ Name }) => Name === allocation.TaskGroup);
  if (!anyOf.includes("alloc-exec") || !group?.Tasks.some(({ Driver }) => NOT_ISOLATED.includes(Driver))) return;
  access.require("namespace", allocation?.Namespace ?? "", "alloc-node-exec");
};

const AGENT_READS: ReadonlySet<string> = new Set(["agent.monitor", "agent.host", "agent.metrics"]);

function callAgent(access: Access, method: string): undefined {
  access.require("agent", "", AGENT_READS.has(method) ? "read" : "write");
}

const search: Need<SearchRequest> = (access, request) => {
  const { Query, Context: context } = request;
  const namespace = namespaceOf(Query);
  const wanted = own(SEARCHED, context);
  if (wanted !== undefined) {
    const [scope, ...anyOf] = wanted;
    if (scope === "namespace") return requireIn(access, namespace, anyOf);
    if (!access.allowsSomewhere(scope, ...anyOf)) throw denied(`missing rights to search ${context}`);
  }
  if (namespace === "*") return;
  const isHidden =
    (context === "vars" && !access.knowsVariablesIn(namespace)) ||
    (context === "namespaces" && !access.knows("namespace", namespace));
  if (isHidden) throw denied(`missing rights to search ${context} in namespace "${namespace}"`);
};

/** What it takes to search in one context only; where all are searched, those without the right are left out. */
export const SEARCHED: Readonly<Record<string, readonly [Scope, ...string[]]>> = {
  jobs: ["namespace", "read-job"],
  allocs: ["namespace", "read-job"],
  evals: ["namespace", "read-job"],
  deployment: ["namespace", "read-job"],
  scaling_policy: ["namespace", "read-job"],
  volumes: ["namespace", "csi-list-volume", "csi-read-volume", "list-jobs", "read-job"],
  host_volumes: ["namespace", "host-volume-read"],
  nodes: ["node", "read"],
  node_pools: ["node_pool"],
  vars: ["variables"],
  plugins: ["plugin", "list"],
};

/** Of each topic of the event stream; of any other only who manages may know. */
const TOPICS: Readonly<Record<string, readonly [Scope, ...string[]]>> = {
  Job: ["namespace", "read-job"],
  Evaluation: ["namespace", "read-job"],
  Allocation: ["namespace", "read-job"],
  Deployment: ["namespace", "read-job"],
  Service: ["namespace", "read-job"],
  Node: ["node", "read"],
  Operator: ["operator", "read"],
};

const stream: Need<EventStreamRequest> = (access, { Query, Topics }, view) => {
  if (Topics.length === 0) return management(access, undefined, view);
  const asked = namespaceOf(Query);
  const namespaces = asked === "*" ? [...view.namespaces.byName.keys()] : [asked];
  for (const { Name } of Topics) {
    const needed = own(TOPICS, Name);
    if (Name === "Variable") {
      if (!access.allowsSomewhere("variables")) throw denied("missing rights on any variable");
    } else if (needed === undefined) management(access, undefined, view);
    else {
      const [scope, ...anyOf] = needed;
      for (const name of scope === "namespace" ? namespaces : [""]) access.require(scope, name, ...anyOf);
    }
  }
};

/** Of a stream that was let in: namespaces may have been made since, and variables go by their paths. */
export function maySeeEvent(access: CallerAccess, { Topic, Namespace, Key }: Event): boolean {
  if (Topic === "Variable") return access.allows("variables", variableName(Namespace, Key), "list");
  return Namespace === "" || access.allows("namespace", Namespace, "read-job");
}

/** Either the right on scaling policies, or those on the jobs that have them. */
export function maySeeScaling(access: CallerAccess, namespace: string, capability: string): boolean {
  const has = (it: string) => access.allows("namespace", namespace, it);
  return has(capability) || (has("list-jobs") && has("read-job"));
}

/** Of all namespaces, the service shows what the caller may see. */
function ofScalingPolicies(capability: string): Need<InNamespace> {
  return (access, { Query }) => {
    const namespace = namespaceOf(Query);
    if (namespace === "*" || maySeeScaling(access, namespace, capability)) return;
    return access.require("namespace", namespace, capability);
  };
}

export const NEEDS: Needs = {
  jobs: {
    get: may("read-job"),
    list: may("list-jobs"),
    summary: may("read-job"),
    versions: may("read-job"),
    allocations: may("read-job"),
    evaluations: may("read-job"),
    register: (access, request, view) => {
      ofJob("submit-job", "register-job")(access, request, view);
      if (request.Job !== undefined && namesRegions(request.Job)) access.requireGlobal();
    },
    deregister: (access, request, view) => {
      may("submit-job", "purge-job", ...(request.Purge ? [] : ["deregister-job"]))(access, request, view);
      if (request.Global && request.Regions.length > 0) access.requireGlobal();
    },
    evaluate: may("submit-job", "evaluate-job"),
    periodicForce: may("dispatch-job", "submit-job", "force-periodic-job"),
    plan: ofJob("submit-job", "plan-job"),
    deployments: may("read-job"),
    latestDeployment: may("read-job"),
    revert: may("submit-job", "revert-job"),
    stable: may("submit-job", "stable-job"),
    statuses: may("read-job"),
    validate: (access, { Write, Job: job }) => requireIn(access, job?.Namespace || namespaceOf(Write), ["read-job"]),
    dispatch: may("dispatch-job"),
    scale: may("scale-job", "submit-job"),
    scaleStatus: may("read-job", "read-job-scaling"),
    tag: may("submit-job", "tag-job-version"),
    submission: may("read-job"),
    actions: may("read-job"),
    // Between servers, which show a management token.
    rollout: management,
    takeCopy: management,
  },
  deployments: {
    get: ofDeployment("read-job"),
    list: may("read-job"),
    allocations: ofDeployment("read-job"),
    promote: ofDeployment("submit-job", "promote-deployment"),
    pause: ofDeployment("submit-job", "pause-deployment"),
    fail: ofDeployment("submit-job", "fail-deployment"),
    unblock: ofDeployment("submit-job", "unblock-deployment"),
    setAllocHealth: ofDeployment("submit-job", "set-alloc-health-deployment"),
  },
  evaluations: {
    get: ofEvaluation("read-job"),
    list: may("read-job"),
    allocations: ofEvaluation("read-job"),
    count: may("read-job"),
    delete: management,
  },
  events: { stream },
  allocations: { get: ofAllocation("read-job"), list: may("read-job"), stop: ofAllocation("alloc-lifecycle") },
  nodes: {
    get: on("node", "read"),
    list: on("node", "read"),
    allocations: on("node", "read"),
    drain: on("node", "write"),
    eligibility: on("node", "write"),
    evaluate: on("node", "write"),
    purge: on("node", "write"),
  },
  namespaces: {
    get: (access, { Name }) => {
      if (!access.knows("namespace", Name)) throw denied(`no rights in namespace "${Name}"`);
    },
    // Shows those that the caller has any right in.
    list: anybody,
    upsert: management,
    delete: management,
  },
  nodePools: {
    get: ofPool("read"),
    list: anybody,
    nodes: (access, request, view) => {
      access.require("node", "", "read");
      ofPool("read")(access, request, view);
    },
    jobs: (access, request, view) => {
      ofPool("read")(access, request, view);
      may("list-jobs")(access, request, view);
    },
    upsert: (access, { NodePools }) => {
      for (const { Name } of NodePools) access.require("node_pool", Name, "write");
    },
    delete: (access, { Names }) => {
      for (const name of Names) access.require("node_pool", name, "delete");
    },
  },
  system: { garbageCollect: management, reconcileSummaries: management },
  variables: {
    get: (access, { Query, Path }) => ofVariable(access, namespaceOf(Query), Path, "read"),
    list: anybody,
    write: (access, request) => writesVariable(access, request, request.Delete ? "destroy" : "write"),
    lock: (access, request) => writesVariable(access, request, "write"),
  },
  search: { prefix: search, fuzzy: search },
  // Input names a call by an ID that only its caller knows.
  clientCalls: { open: callNode, input: anybody },
  federation: {
    // Between servers, which show a management token.
    snapshot: management,
    entries: management,
    takeQueuedWrite: management,
    // Of one's own.
    queuedWrites: anybody,
    removeQueuedWrite: anybody,
  },
  serverCalls: {
    open: (access, { Method }) => {
      if (Method === "snapshot.save") access.require("operator", "", "snapshot-save");
      else callAgent(access, Method);
    },
    restore: management,
    members: anybody,
  },
  operator: {
    getSchedulerConfiguration: on("operator", "read"),
    setSchedulerConfiguration: on("operator", "write"),
    getAutopilotConfiguration: on("operator", "read"),
    setAutopilotConfiguration: on("operator", "write"),
    log: on("operator", "read"),
    transferLeadership: management,
  },
  scaling: {
    list: ofScalingPolicies("list-scaling-policies"),
    get: ofScalingPolicies("read-scaling-policy"),
  },
  services: {
    list: readServices,
    get: readServices,
    ofJob: may("read-job"),
    ofAllocation: ofAllocation("read-job"),
    deregister: may("submit-job", "delete-service-registration"),
  },
  keyring: {
    list: on("operator", "keyring-read"),
    rotate: on("operator", "keyring-rotate"),
    delete: on("operator", "keyring-delete"),
    listPublic: anybody,
    introduceNode: on("node", "write"),
  },
  // The numbers are those that /v1/metrics tells anybody.
  status: { leader: anybody, peers: anybody, summary: anybody },
  // Where anybody may ask, the service shows what is the caller's own.
  acl: {
    bootstrap: anybody,
    listPolicies: anybody,
    getPolicy: anybody,
    ownPolicies: anybody,
    listTokens: management,
    getToken: anybody,
    ownToken: anybody,
    listRoles: anybody,
    getRole: anybody,
    listAuthMethods: anybody,
    getAuthMethod: management,
    listBindingRules: management,
    getBindingRule: management,
    write: management,
    createOneTimeToken: anybody,
    exchangeOneTimeToken: anybody,
    login: anybody,
    oidcAuthUrl: anybody,
    oidcCompleteAuth: anybody,
    shared: management,
    replication: management,
    resumeReplication: management,
  },
};
