import { Access, parseRules } from "@steppe/access";
import { SteppeError } from "@steppe/model";
import { State } from "@steppe/state";
import { describe, expect, test } from "vitest";
import { METHODS } from "../methods.ts";

const inDefault = (...capabilities: string[]) =>
  `namespace "default" { capabilities = [${capabilities.map((it) => `"${it}"`).join(", ")}] }`;

const ANY = 'plugin { policy = "list" }';
const READ_JOB = inDefault("read-job");

/** The minimum policy for an empty request to each method, or else "anybody", `ANY` or "management". */
const LEAST: Readonly<Record<string, Readonly<Record<string, string>>>> = {
  jobs: {
    get: READ_JOB,
    list: inDefault("list-jobs"),
    summary: READ_JOB,
    versions: READ_JOB,
    allocations: READ_JOB,
    evaluations: READ_JOB,
    register: inDefault("register-job"),
    deregister: inDefault("deregister-job"),
    evaluate: inDefault("evaluate-job"),
    periodicForce: inDefault("force-periodic-job"),
    room: inDefault("plan-job"),
    plan: inDefault("plan-job"),
    deployments: READ_JOB,
    latestDeployment: READ_JOB,
    revert: inDefault("revert-job"),
    stable: inDefault("stable-job"),
    statuses: READ_JOB,
    regions: READ_JOB,
    listRegions: READ_JOB,
    parts: READ_JOB,
    validate: READ_JOB,
    dispatch: inDefault("dispatch-job"),
    scale: inDefault("scale-job"),
    scaleStatus: inDefault("read-job-scaling"),
    tag: inDefault("tag-job-version"),
    submission: READ_JOB,
    actions: READ_JOB,
    rollout: "management",
    takeCopy: "management",
    handover: inDefault("submit-job"),
  },
  deployments: {
    get: READ_JOB,
    list: READ_JOB,
    allocations: READ_JOB,
    promote: inDefault("promote-deployment"),
    pause: inDefault("pause-deployment"),
    fail: inDefault("fail-deployment"),
    unblock: inDefault("unblock-deployment"),
    setAllocHealth: inDefault("set-alloc-health-deployment"),
  },
  evaluations: { get: READ_JOB, list: READ_JOB, allocations: READ_JOB, count: READ_JOB, delete: "management" },
  traces: { get: READ_JOB },
  events: { stream: "management" },
  allocations: { get: READ_JOB, list: READ_JOB, stop: inDefault("alloc-lifecycle") },
  nodes: {
    get: 'node { policy = "read" }',
    list: 'node { policy = "read" }',
    allocations: 'node { policy = "read" }',
    drain: 'node { policy = "write" }',
    eligibility: 'node { policy = "write" }',
    evaluate: 'node { policy = "write" }',
    purge: 'node { policy = "write" }',
  },
  namespaces: { get: 'namespace "*" { policy = "read" }', list: "anybody", upsert: "management", delete: "management" },
  nodePools: {
    get: 'node_pool "*" { policy = "read" }',
    list: "anybody",
    nodes: 'node_pool "*" { policy = "read" }\nnode { policy = "read" }',
    jobs: `node_pool "*" { policy = "read" }\n${inDefault("list-jobs")}`,
    upsert: 'node_pool "*" { capabilities = ["write"] }',
    delete: 'node_pool "*" { capabilities = ["delete"] }',
  },
  hostVolumes: {
    list: inDefault("host-volume-read"),
    get: inDefault("host-volume-read"),
    create: inDefault("host-volume-create"),
    register: inDefault("host-volume-register"),
    delete: inDefault("host-volume-delete"),
  },
  system: { garbageCollect: "management", reconcileSummaries: "management" },
  variables: {
    get: 'namespace "*" { variables { path "*" { capabilities = ["read"] } } }',
    list: "anybody",
    write: 'namespace "*" { variables { path "*" { capabilities = ["write"] } } }',
    lock: 'namespace "*" { variables { path "*" { capabilities = ["write"] } } }',
  },
  keyring: {
    list: 'operator { policy = "read" }',
    rotate: 'operator { capabilities = ["keyring-rotate"] }',
    delete: 'operator { capabilities = ["keyring-delete"] }',
    listPublic: "anybody",
    introduceNode: 'node { policy = "write" }',
  },
  machines: {
    list: "management",
    remove: "management",
    listTokens: "management",
    createToken: "management",
    revokeToken: "management",
  },
  search: { prefix: "anybody", fuzzy: "anybody" },
  clientCalls: { open: 'node { policy = "write" }', repeat: 'node { policy = "write" }', input: "anybody" },
  serverCalls: { open: 'agent { policy = "write" }', restore: "management", members: "anybody" },
  operator: {
    getSchedulerConfiguration: 'operator { policy = "read" }',
    setSchedulerConfiguration: 'operator { policy = "write" }',
    getAutopilotConfiguration: 'operator { policy = "read" }',
    setAutopilotConfiguration: 'operator { policy = "write" }',
    log: 'operator { policy = "read" }',
    regions: 'operator { policy = "read" }',
    drainRegion: 'operator { policy = "write" }',
    failRegion: 'operator { policy = "write" }',
    transferLeadership: "management",
    removePeer: "management",
  },
  scaling: { list: inDefault("list-scaling-policies"), get: inDefault("read-scaling-policy") },
  services: {
    list: READ_JOB,
    get: READ_JOB,
    nearest: READ_JOB,
    all: READ_JOB,
    ofJob: READ_JOB,
    ofAllocation: READ_JOB,
    deregister: inDefault("delete-service-registration"),
  },
  federation: {
    snapshot: "management",
    entries: "management",
    report: "management",
    rollouts: "management",
    takeQueuedWrite: "management",
    getVariableStatus: 'namespace "*" { variables { path "*" { capabilities = ["list"] } } }',
    inspectVariable: 'namespace "*" { variables { path "*" { capabilities = ["list"] } } }',
    variableVersions: "management",
    takeVariable: "management",
    vote: "management",
    queuedWrites: ANY,
    removeQueuedWrite: ANY,
  },
  status: { leader: "anybody", peers: "anybody", summary: ANY, scheduling: ANY },
  acl: {
    bootstrap: "anybody",
    listPolicies: "anybody",
    getPolicy: "anybody",
    ownPolicies: "anybody",
    listTokens: "management",
    getToken: "anybody",
    ownToken: "anybody",
    listRoles: "anybody",
    getRole: "anybody",
    listAuthMethods: "anybody",
    getAuthMethod: "management",
    listBindingRules: "management",
    getBindingRule: "management",
    write: "management",
    createOneTimeToken: "anybody",
    exchangeOneTimeToken: "anybody",
    login: "anybody",
    oidcAuthUrl: "anybody",
    oidcCompleteAuth: "anybody",
    shared: "management",
    replication: "management",
    resumeReplication: "management",
  },
};

/** A policy that permits no method in particular. */
const WRONG = 'namespace "default" { capabilities = ["sentinel-override"] }\nquota { policy = "write" }';

function accessBy(rules: string) {
  return new Access(rules === "management", rules.includes("{") ? parseRules(rules, { strict: true }) : []);
}

describe.each([...METHODS.values()])("$name", (method) => {
  const [service = "", name = ""] = method.name.split(".");
  const least = LEAST[service]?.[name] ?? "";
  const request = method.requestType.create();
  const answerFor = (rules: string) => {
    try {
      method.access(
        accessBy(rules),
        withOneOfEach({ ...request, ...(service === "hostVolumes" && { Type: "host" }) }),
        new State(),
      );
      return "allowed";
    } catch (error) {
      return error instanceof SteppeError ? error.code : error;
    }
  };

  test("is denied without the permission, unless it is open to anybody", () => {
    const expected = least === "anybody" ? "allowed" : "permission-denied";
    expect(answerFor("")).toBe(expected);
    expect(answerFor(WRONG)).toBe(least === ANY ? "allowed" : expected);
  });

  test("is allowed with the minimum permission, or with a management token", () => {
    expect(answerFor(least)).toBe("allowed");
    expect(answerFor("management")).toBe("allowed");
  });
});

/** Adds one element to a write's lists, so that the access rule has something to deny. */
function withOneOfEach(request: object): object {
  const filled = Object.entries(request).map(([key, value]) => {
    if (key === "NodePools") return [key, [{ Name: "pool" }]];
    return [key, key === "Names" ? ["name"] : value];
  });
  return Object.fromEntries(filled);
}
