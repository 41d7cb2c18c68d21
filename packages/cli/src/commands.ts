import type { Command } from "./command.ts";

/** A command is loaded only when it runs, so that the other commands do not slow its start. */
interface Entry {
  readonly summary: string;
  load(): Promise<Command>;
}

function lazy<Name extends string>(
  summary: string,
  module: () => Promise<Record<NoInfer<Name>, Command>>,
  name: Name,
): Entry {
  return { summary, load: async () => (await module())[name] };
}

const aclBindingRule = () => import("./commands/acl/binding-rule.ts");
const aclMethod = () => import("./commands/acl/auth-method.ts");
const aclPolicy = () => import("./commands/acl/policy.ts");
const aclReplication = () => import("./commands/acl/replication.ts");
const aclRole = () => import("./commands/acl/role.ts");
const aclToken = () => import("./commands/acl/token.ts");
const deployment = () => import("./commands/deployment.ts");
const evaluate = () => import("./commands/eval.ts");
const machine = () => import("./commands/machine.ts");
const machineToken = () => import("./commands/machine-token.ts");
const namespace = () => import("./commands/namespace.ts");
const node = () => import("./commands/node.ts");
const nodePool = () => import("./commands/node-pool.ts");
const service = () => import("./commands/service.ts");
const variable = () => import("./commands/var.ts");
const alloc = () => import("./commands/alloc.ts");
const jobStatus = () => import("./commands/job/status.ts");
const jobSubmit = () => import("./commands/job/submit.ts");
const jobChange = () => import("./commands/job/change.ts");
const agentInfo = () => import("./commands/agent-info.ts");
const nodeSettings = () => import("./commands/node-settings.ts");
const agent = async () => {
  (await import("@steppe/runtime/heap")).holdHeap();
  return await import("./commands/agent.ts");
};
const operator = () => import("./commands/operator.ts");
const operatorHealth = () => import("./commands/operator/health.ts");
const operatorSettings = () => import("./commands/operator/settings.ts");
const rootKeyring = () => import("./commands/operator/root-keyring.ts");
const scaling = () => import("./commands/scaling.ts");
const setUp = () => import("./commands/set-up/commands.ts");
const tls = () => import("./commands/tls.ts");
const volume = () => import("./commands/volume.ts");
const region = () => import("./commands/region.ts");
const jobVersions = () => import("./commands/job/versions.ts");

export const COMMANDS: Readonly<Record<string, Entry>> = {
  agent: lazy("Run a server, a node agent, or both", agent, "agent"),
  init: lazy("Set up the first server of an installation", setUp, "init"),
  join: lazy("Add this machine to an installation", setUp, "join"),
  "agent-info": lazy("Show an agent's statistics", agentInfo, "info"),
  check: lazy("Check an agent's health", agentInfo, "check"),
  "config validate": lazy("Validate agent configuration files", () => import("./commands/agent.ts"), "validate"),
  worker: lazy("Run a scheduling worker", () => import("./commands/worker.ts"), "worker"),
  "simulate-nodes": lazy(
    "Simulate many nodes for load tests",
    () => import("./commands/simulate-nodes.ts"),
    "simulateNodes",
  ),
  "job run": lazy("Register or update a job", jobSubmit, "run"),
  "job plan": lazy("Show what running a job file would change", jobSubmit, "plan"),
  "job status": lazy("List jobs, or show a job's status", jobStatus, "status"),
  "job stop": lazy("Stop jobs", jobChange, "stop"),
  "job start": lazy("Start a stopped job", jobChange, "start"),
  "job action": lazy("Run an action that a task defines", alloc, "action"),
  "job logs": lazy("Print the logs of all of a job's tasks", () => import("./commands/job/logs.ts"), "logs"),
  "job allocs": lazy("List a job's allocations", jobStatus, "allocs"),
  "job deployments": lazy("List a job's deployments", jobStatus, "deployments"),
  "job eval": lazy("Create an evaluation for a job", jobChange, "evaluate"),
  "job periodic force": lazy("Launch a periodic job now", jobChange, "periodicForce"),
  "job restart": lazy("Restart a job's allocations in batches", jobChange, "restart"),
  "job handover": lazy("Move a singleton to another region", () => import("./commands/job/handover.ts"), "handover"),
  "job history": lazy("List a job's versions", jobVersions, "history"),
  "job revert": lazy("Revert a job to an earlier version", jobVersions, "revert"),
  "job promote": lazy("Promote a job's canaries", jobVersions, "promote"),
  "job dispatch": lazy("Dispatch a parameterized job", jobChange, "dispatch"),
  "job scale": lazy("Set the count of a task group", jobChange, "scale"),
  "job scaling-events": lazy("List a job's scaling events", scaling, "events"),
  "job tag apply": lazy("Tag a version of a job", jobVersions, "tag"),
  "job tag unset": lazy("Remove a version's tag", jobVersions, "untag"),
  "job inspect": lazy("Print a job as JSON, or its job file", jobVersions, "inspect"),
  "job validate": lazy("Validate a job file", jobSubmit, "validate"),
  "job init": lazy("Create an example job file", jobSubmit, "init"),
  "alloc status": lazy("Show an allocation's status", alloc, "status"),
  "alloc checks": lazy("Show an allocation's service checks", alloc, "checks"),
  "alloc logs": lazy("Print a task's logs", alloc, "logs"),
  "alloc exec": lazy("Run a command in a task's environment", alloc, "exec"),
  "alloc fs": lazy("List or print an allocation's files", alloc, "fs"),
  "alloc restart": lazy("Restart an allocation's tasks", alloc, "restart"),
  "alloc stop": lazy("Stop and replace an allocation", alloc, "stop"),
  "alloc signal": lazy("Send a signal to an allocation's tasks", alloc, "signal"),
  "node status": lazy("List nodes, or show a node's status", node, "status"),
  "node drain": lazy("Start or stop draining a node", node, "drain"),
  "node eligibility": lazy("Mark a node as eligible or ineligible for scheduling", node, "eligibility"),
  "node meta apply": lazy("Set a node's dynamic metadata", nodeSettings, "applyMeta"),
  "node meta read": lazy("Show a node's metadata", nodeSettings, "readMeta"),
  "node config": lazy("List or replace a node agent's servers", nodeSettings, "config"),
  "node intro create": lazy(
    "Create an introduction token for a new node",
    () => import("./commands/node-intro.ts"),
    "create",
  ),
  "node pool list": lazy("List node pools", nodePool, "list"),
  "node pool info": lazy("Show a node pool", nodePool, "info"),
  "node pool nodes": lazy("List the nodes of a node pool", nodePool, "nodes"),
  "node pool jobs": lazy("List the jobs of a node pool", nodePool, "jobs"),
  "node pool apply": lazy("Create or update a node pool", nodePool, "apply"),
  "node pool delete": lazy("Delete a node pool", nodePool, "remove"),
  "deployment list": lazy("List deployments", deployment, "list"),
  "deployment status": lazy("Show a deployment's status", deployment, "status"),
  "deployment promote": lazy("Promote a deployment's canaries", deployment, "promote"),
  "deployment fail": lazy("Mark a deployment as failed", deployment, "fail"),
  "deployment pause": lazy("Pause a deployment", deployment, "pause"),
  "deployment resume": lazy("Resume a paused deployment", deployment, "resume"),
  "deployment unblock": lazy("Unblock a region's deployment of a multiregion job", deployment, "unblock"),
  "eval status": lazy("Show an evaluation's status", evaluate, "status"),
  "eval list": lazy("List evaluations", evaluate, "list"),
  "eval delete": lazy("Delete evaluations", evaluate, "remove"),
  "scaling policy list": lazy("List scaling policies", scaling, "list"),
  "scaling policy info": lazy("Show a scaling policy", scaling, "info"),
  "volume create": lazy("Create a dynamic host volume", volume, "create"),
  "volume register": lazy("Register a directory as a dynamic host volume", volume, "register"),
  "volume status": lazy("List dynamic host volumes, or show one", volume, "status"),
  "volume delete": lazy("Delete a dynamic host volume", volume, "remove"),
  "var put": lazy("Create or update a variable", variable, "put"),
  "var get": lazy("Show a variable", variable, "get"),
  "var list": lazy("List variables", variable, "list"),
  "var status": lazy("Show which regions have a variable", variable, "status"),
  "var purge": lazy("Delete a variable", variable, "purge"),
  "var lock": lazy("Run a command while holding a lock", () => import("./commands/var-lock.ts"), "lock"),
  "service list": lazy("List services", service, "list"),
  "service info": lazy("List the instances of a service", service, "info"),
  "service delete": lazy("Delete a service registration", service, "remove"),
  "namespace list": lazy("List namespaces", namespace, "list"),
  "namespace status": lazy("Show a namespace", namespace, "status"),
  "namespace inspect": lazy("Print a namespace as JSON", namespace, "inspect"),
  "namespace apply": lazy("Create or update a namespace", namespace, "apply"),
  "namespace delete": lazy("Delete a namespace", namespace, "remove"),
  "acl bootstrap": lazy("Create the first management token", aclToken, "bootstrap"),
  "acl auth-method create": lazy("Create an auth method", aclMethod, "create"),
  "acl auth-method list": lazy("List auth methods", aclMethod, "list"),
  "acl auth-method info": lazy("Show an auth method", aclMethod, "info"),
  "acl auth-method update": lazy("Update an auth method", aclMethod, "update"),
  "acl auth-method delete": lazy("Delete an auth method", aclMethod, "remove"),
  "acl binding-rule create": lazy("Create a binding rule", aclBindingRule, "create"),
  "acl binding-rule list": lazy("List binding rules", aclBindingRule, "list"),
  "acl binding-rule info": lazy("Show a binding rule", aclBindingRule, "info"),
  "acl binding-rule update": lazy("Update a binding rule", aclBindingRule, "update"),
  "acl binding-rule delete": lazy("Delete a binding rule", aclBindingRule, "remove"),
  login: lazy("Log in with an operator's token or an auth method", () => import("./commands/login.ts"), "login"),
  logout: lazy("Delete the login and its ACL token", () => import("./commands/logout.ts"), "logout"),
  env: lazy("Print the login as variables for Nomad's CLI and curl", () => import("./commands/env.ts"), "env"),
  "acl policy apply": lazy("Create or update a policy", aclPolicy, "apply"),
  "acl policy list": lazy("List policies", aclPolicy, "list"),
  "acl policy info": lazy("Show a policy", aclPolicy, "info"),
  "acl policy self": lazy("List the policies of the current token", aclPolicy, "self"),
  "acl policy delete": lazy("Delete a policy", aclPolicy, "remove"),
  "acl replication status": lazy("Show the status of ACL replication", aclReplication, "status"),
  "acl replication resume": lazy("Resume paused ACL replication", aclReplication, "resume"),
  "acl role create": lazy("Create a role", aclRole, "create"),
  "acl role list": lazy("List roles", aclRole, "list"),
  "acl role info": lazy("Show a role", aclRole, "info"),
  "acl role update": lazy("Update a role", aclRole, "update"),
  "acl role delete": lazy("Delete a role", aclRole, "remove"),
  "acl token create": lazy("Create a token", aclToken, "create"),
  "acl token list": lazy("List tokens", aclToken, "list"),
  "acl token info": lazy("Show a token", aclToken, "info"),
  "acl token self": lazy("Show the current token", aclToken, "self"),
  "acl token update": lazy("Update a token", aclToken, "update"),
  "acl token delete": lazy("Delete a token", aclToken, "remove"),
  fmt: lazy("Format job files and other HCL files", () => import("./commands/fmt.ts"), "fmt"),
  status: lazy("Show the status of any resource", () => import("./commands/status.ts"), "status"),
  "machine list": lazy("List the machines of all regions", machine, "list"),
  "machine remove": lazy("Remove a machine for good", machine, "remove"),
  "machine token create": lazy("Create a token for a server, a node or a login", machineToken, "create"),
  "machine token list": lazy("List join tokens", machineToken, "list"),
  "machine token revoke": lazy("Revoke a join token", machineToken, "revoke"),
  "server members": lazy("List the servers of all regions", () => import("./commands/server-members.ts"), "members"),
  "server join": lazy("Join a server to other servers", () => import("./commands/server-members.ts"), "join"),
  "server force-leave": lazy(
    "Mark a failed server as left",
    () => import("./commands/server-members.ts"),
    "forceLeave",
  ),
  "region list": lazy("List all known regions", region, "list"),
  "region status": lazy("Show a region's failover status", region, "status"),
  "region drain": lazy("Move jobs with failover out of a region", region, "drain"),
  "region undrain": lazy("End a region's drain", region, "undrain"),
  "region fail": lazy("Declare an unreachable region lost", region, "fail"),
  "region remove": lazy("Remove a region that no longer exists", region, "remove"),
  monitor: lazy("Stream an agent's log", () => import("./commands/monitor.ts"), "monitor"),
  trace: lazy("Show the steps of a write, and where it waits", () => import("./commands/trace.ts"), "trace"),
  "system gc": lazy("Run garbage collection", () => import("./commands/system.ts"), "gc"),
  "system reconcile summaries": lazy("Recompute job summaries", () => import("./commands/system.ts"), "reconcile"),
  ui: lazy("Open the web UI", () => import("./commands/ui.ts"), "ui"),
  import: lazy(
    "Import jobs, variables and ACL policies from Nomad",
    () => import("./commands/import/import.ts"),
    "importFromNomad",
  ),
  cluster: lazy("Run a local multi-region cluster and inject faults", () => import("./commands/cluster.ts"), "cluster"),
  "chaos run": lazy(
    "Test a service under faults and report the result",
    () => import("./commands/chaos/run.ts"),
    "run",
  ),
  "chaos search": lazy(
    "Search for faults that break a service, and shrink them",
    () => import("./commands/chaos/search.ts"),
    "search",
  ),
  "chaos check": lazy(
    "Check a history of operations for violations",
    () => import("./commands/chaos/check.ts"),
    "check",
  ),
  demo: lazy("Watch a service survive the loss of a region", () => import("./commands/demo.ts"), "demo"),
  "operator snapshot save": lazy("Save a snapshot of a region's state", operator, "save"),
  "operator snapshot restore": lazy("Restore a region's state from a snapshot", operator, "restore"),
  "operator snapshot inspect": lazy("Verify a snapshot file and show its contents", operator, "inspect"),
  "operator keyring status": lazy("Show whether variables can be read and written", operator, "keyringStatus"),
  "operator keyring reset": lazy("Create a new keyring after losing the wrapping key", operator, "resetKeyring"),
  "operator log status": lazy("Show the state of a server's log and journal", operator, "logStatus"),
  "operator log rebuild": lazy("Rebuild a region's log from one server's data", operator, "rebuildLog"),
  "operator log acknowledge": lazy("Acknowledge a server's lost log entries", operator, "acknowledgeLoss"),
  "operator api": lazy("Send a request to the HTTP API", () => import("./commands/operator/api.ts"), "api"),
  "operator debug": lazy(
    "Collect state and logs for a bug report",
    () => import("./commands/operator/debug.ts"),
    "debug",
  ),
  "operator gossip keyring generate": lazy(
    "Generate a key for server.encrypt",
    () => import("./commands/operator/gossip.ts"),
    "generate",
  ),
  "operator metrics": lazy("Print an agent's metrics", operatorHealth, "metrics"),
  "operator scheduler get-config": lazy("Show the scheduler configuration", operatorSettings, "getScheduler"),
  "operator scheduler set-config": lazy("Update the scheduler configuration", operatorSettings, "setScheduler"),
  "operator autopilot get-config": lazy("Show the autopilot configuration", operatorSettings, "getAutopilot"),
  "operator autopilot set-config": lazy("Update the autopilot configuration", operatorSettings, "setAutopilot"),
  "operator autopilot health": lazy("Show the health of servers and log replicas", operatorHealth, "autopilot"),
  "operator raft list-peers": lazy("List a region's log replicas", operatorHealth, "listPeers"),
  "operator raft remove-peer": lazy("Remove a failed server from the log replicas", operatorHealth, "removePeer"),
  "operator raft transfer-leadership": lazy(
    "Transfer leadership to another server",
    operatorHealth,
    "transferLeadership",
  ),
  "operator root keyring list": lazy("List root keys", rootKeyring, "list"),
  "operator root keyring rotate": lazy("Rotate the root key", rootKeyring, "rotate"),
  "operator root keyring remove": lazy("Remove a root key", rootKeyring, "remove"),
  "tls ca create": lazy("Create a certificate authority", tls, "createCa"),
  "tls cert create": lazy("Create a certificate", tls, "createCert"),
  completion: lazy("Print a shell completion script", () => import("./commands/completion.ts"), "completion"),
  version: lazy("Print the version", () => import("./commands/version.ts"), "version"),
};

/** Aliases for frequently used commands. */
export const SHORT_FORMS: Readonly<Record<string, string>> = {
  run: "job run",
  plan: "job plan",
  stop: "job stop",
  validate: "job validate",
  inspect: "job inspect",
  logs: "alloc logs",
  exec: "alloc exec",
  fs: "alloc fs",
  "alloc-status": "alloc status",
  "node-status": "node status",
  "node-drain": "node drain",
  "eval-status": "eval status",
  "server-members": "server members",
};

/** Finds the command that `args` starts with. `rest` holds the remaining arguments. */
export function findCommand(
  args: readonly string[],
): (Entry & { readonly name: string; readonly rest: readonly string[] }) | undefined {
  for (const words of [4, 3, 2, 1]) {
    const typed = args.slice(0, words).join(" ");
    const name = (Object.hasOwn(SHORT_FORMS, typed) ? SHORT_FORMS[typed] : undefined) ?? typed;
    const command = Object.hasOwn(COMMANDS, name) ? COMMANDS[name] : undefined;
    if (command !== undefined && args.length >= words) return { ...command, name, rest: args.slice(words) };
  }
  return undefined;
}
