/** Each command is loaded only when it is called, so that none pays for the others. */
export interface Command {
  readonly summary: string;
  load(): Promise<CommandBody>;
}

export interface CommandBody {
  readonly usage: string;
  /** Resolves with the exit code. */
  run(args: readonly string[]): Promise<number>;
}

const command = (summary: string, load: Command["load"]): Command => ({ summary, load });
const aclBindingRule = () => import("./commands/acl/binding-rule.ts");
const aclMethod = () => import("./commands/acl/auth-method.ts");
const aclPolicy = () => import("./commands/acl/policy.ts");
const aclReplication = () => import("./commands/acl/replication.ts");
const aclRole = () => import("./commands/acl/role.ts");
const aclToken = () => import("./commands/acl/token.ts");
const deployment = () => import("./commands/deployment.ts");
const evaluate = () => import("./commands/eval.ts");
const namespace = () => import("./commands/namespace.ts");
const node = () => import("./commands/node.ts");
const nodePool = () => import("./commands/node-pool.ts");
const service = () => import("./commands/service.ts");
const variable = () => import("./commands/var.ts");
const alloc = () => import("./commands/alloc.ts");
const jobStatus = () => import("./commands/job/status.ts");
const jobSubmit = () => import("./commands/job/submit.ts");
const jobChange = () => import("./commands/job/change.ts");
const region = () => import("./commands/region.ts");
const jobVersions = () => import("./commands/job/versions.ts");

export const COMMANDS: Readonly<Record<string, Command>> = {
  agent: command("Run a server, a node agent, or both", () => import("./commands/agent.ts")),
  worker: command("Run a scheduling worker", () => import("./commands/worker.ts")),
  "simulate-nodes": command(
    "Register many nodes that pretend to run what they are given",
    () => import("./commands/simulate-nodes.ts"),
  ),
  "job run": command("Register a job, new or changed", async () => (await jobSubmit()).run),
  "job plan": command("Tell what running a job file would change", async () => (await jobSubmit()).plan),
  "job status": command("List jobs, or tell all of one", async () => (await jobStatus()).status),
  "job stop": command("Stop jobs", async () => (await jobChange()).stop),
  "job logs": command("Output of all allocations of a job", () => import("./commands/job/logs.ts")),
  "job allocs": command("List a job's allocations", async () => (await jobStatus()).allocs),
  "job deployments": command("List a job's deployments", async () => (await jobStatus()).deployments),
  "job eval": command("Look at a job again", async () => (await jobChange()).evaluate),
  "job periodic force": command("Launch a periodic job now", async () => (await jobChange()).periodicForce),
  "job restart": command("Restart a job's allocations, batch by batch", async () => (await jobChange()).restart),
  "job history": command("Tell a job's versions", async () => (await jobVersions()).history),
  "job revert": command("Go back to an older version of a job", async () => (await jobVersions()).revert),
  "job promote": command("Go on from a job's canaries to all instances", async () => (await jobVersions()).promote),
  "job dispatch": command("Start an instance of a parameterized job", async () => (await jobChange()).dispatch),
  "job scale": command("Change how many instances a group has", async () => (await jobChange()).scale),
  "job inspect": command("Print a job as JSON, or its file", async () => (await jobVersions()).inspect),
  "job validate": command("Tell whether a job file would be taken", async () => (await jobSubmit()).validate),
  "job init": command("Write a first job file", async () => (await jobSubmit()).init),
  "alloc status": command("Tell all of an allocation", async () => (await alloc()).status),
  "alloc logs": command("Output of a task", async () => (await alloc()).logs),
  "alloc exec": command("Run a command beside a task", async () => (await alloc()).exec),
  "alloc fs": command("List and print files of an allocation", async () => (await alloc()).fs),
  "alloc restart": command("Restart an allocation's tasks", async () => (await alloc()).restart),
  "alloc stop": command("Stop an allocation, and place it again", async () => (await alloc()).stop),
  "alloc signal": command("Send a signal to an allocation's tasks", async () => (await alloc()).signal),
  "node status": command("List nodes, or tell all of one", async () => (await node()).status),
  "node drain": command("Move allocations away from a node", async () => (await node()).drain),
  "node eligibility": command("Let a node take allocations, or not", async () => (await node()).eligibility),
  "node intro create": command(
    "Make a token that introduces a new node",
    async () => (await import("./commands/node-intro.ts")).create,
  ),
  "node pool list": command("List node pools", async () => (await nodePool()).list),
  "node pool info": command("Tell all of a node pool", async () => (await nodePool()).info),
  "node pool nodes": command("List the nodes of a node pool", async () => (await nodePool()).nodes),
  "node pool jobs": command("List the jobs of a node pool", async () => (await nodePool()).jobs),
  "node pool apply": command("Write a node pool", async () => (await nodePool()).apply),
  "node pool delete": command("Delete a node pool", async () => (await nodePool()).remove),
  "deployment list": command("List deployments", async () => (await deployment()).list),
  "deployment status": command("Tell how far a deployment is", async () => (await deployment()).status),
  "deployment promote": command("Go on from canaries to all instances", async () => (await deployment()).promote),
  "deployment fail": command("End a deployment as failed", async () => (await deployment()).fail),
  "deployment pause": command("Hold a deployment", async () => (await deployment()).pause),
  "deployment resume": command("Go on with a deployment", async () => (await deployment()).resume),
  "eval status": command("Tell what an evaluation came to", async () => (await evaluate()).status),
  "eval list": command("List evaluations", async () => (await evaluate()).list),
  "var put": command("Write a variable", async () => (await variable()).put),
  "var get": command("Print a variable", async () => (await variable()).get),
  "var list": command("List variables", async () => (await variable()).list),
  "var purge": command("Delete a variable", async () => (await variable()).purge),
  "service list": command("List services", async () => (await service()).list),
  "service info": command("Tell where a service is offered", async () => (await service()).info),
  "namespace list": command("List namespaces", async () => (await namespace()).list),
  "namespace status": command("Tell all of a namespace", async () => (await namespace()).status),
  "namespace inspect": command("Print a namespace as JSON", async () => (await namespace()).inspect),
  "namespace apply": command("Write a namespace", async () => (await namespace()).apply),
  "namespace delete": command("Delete a namespace", async () => (await namespace()).remove),
  "acl bootstrap": command("Make the first management token", async () => (await aclToken()).bootstrap),
  "acl auth-method create": command("Make a way to log in", async () => (await aclMethod()).create),
  "acl auth-method list": command("List ways to log in", async () => (await aclMethod()).list),
  "acl auth-method info": command("Tell all of a way to log in", async () => (await aclMethod()).info),
  "acl auth-method update": command("Change a way to log in", async () => (await aclMethod()).update),
  "acl auth-method delete": command("Delete a way to log in", async () => (await aclMethod()).remove),
  "acl binding-rule create": command("Make a binding rule", async () => (await aclBindingRule()).create),
  "acl binding-rule list": command("List binding rules", async () => (await aclBindingRule()).list),
  "acl binding-rule info": command("Tell all of a binding rule", async () => (await aclBindingRule()).info),
  "acl binding-rule update": command("Change a binding rule", async () => (await aclBindingRule()).update),
  "acl binding-rule delete": command("Delete a binding rule", async () => (await aclBindingRule()).remove),
  login: command("Get a token through an auth method", async () => (await import("./commands/login.ts")).login),
  "acl policy apply": command("Write a policy", async () => (await aclPolicy()).apply),
  "acl policy list": command("List policies", async () => (await aclPolicy()).list),
  "acl policy info": command("Tell all of a policy", async () => (await aclPolicy()).info),
  "acl policy self": command("List the policies of the token in use", async () => (await aclPolicy()).self),
  "acl policy delete": command("Delete a policy", async () => (await aclPolicy()).remove),
  "acl replication status": command("Show the status of ACL replication", async () => (await aclReplication()).status),
  "acl replication resume": command("Resume paused ACL replication", async () => (await aclReplication()).resume),
  "acl role create": command("Make a role", async () => (await aclRole()).create),
  "acl role list": command("List roles", async () => (await aclRole()).list),
  "acl role info": command("Tell all of a role", async () => (await aclRole()).info),
  "acl role update": command("Change a role", async () => (await aclRole()).update),
  "acl role delete": command("Delete a role", async () => (await aclRole()).remove),
  "acl token create": command("Make a token", async () => (await aclToken()).create),
  "acl token list": command("List tokens", async () => (await aclToken()).list),
  "acl token info": command("Tell all of a token", async () => (await aclToken()).info),
  "acl token self": command("Tell all of the token in use", async () => (await aclToken()).self),
  "acl token update": command("Change a token", async () => (await aclToken()).update),
  "acl token delete": command("Delete a token", async () => (await aclToken()).remove),
  fmt: command("Put job files in order", () => import("./commands/fmt.ts")),
  status: command("Tell all of what has a name or an ID", () => import("./commands/status.ts")),
  "server members": command("List servers of all regions", () => import("./commands/server-members.ts")),
  "region list": command("List all known regions", async () => (await region()).list),
  "region remove": command("Forget a region that is gone", async () => (await region()).remove),
  monitor: command("Follow an agent's log", () => import("./commands/monitor.ts")),
  "system gc": command("Take away what has ended", () => import("./commands/system-gc.ts")),
  cluster: command("Run regions on this machine, and break them on purpose", () => import("./commands/cluster.ts")),
  "chaos run": command(
    "Inject faults while probing a service, and judge the result",
    () => import("./commands/chaos/run.ts"),
  ),
  demo: command("See three regions at work, and a server of one killed", () => import("./commands/demo.ts")),
  operator: command("Manage snapshots, the keyring and a region's log", () => import("./commands/operator.ts")),
  tls: command("Make certificates for mutual TLS", () => import("./commands/tls.ts")),
  completion: command("Complete commands, flags and names in a shell", () => import("./commands/completion.ts")),
  version: command("Print the version", () => import("./commands/version.ts")),
};

/** What people type every day. */
export const SHORT_FORMS: Readonly<Record<string, string>> = {
  run: "job run",
  plan: "job plan",
  stop: "job stop",
  validate: "job validate",
  inspect: "job inspect",
  init: "job init",
  logs: "alloc logs",
  exec: "alloc exec",
  fs: "alloc fs",
  "alloc-status": "alloc status",
  "node-status": "node status",
  "node-drain": "node drain",
  "eval-status": "eval status",
  "server-members": "server members",
};

/** The command that a command line begins with, and what is left for it. */
export function findCommand(
  args: readonly string[],
): { readonly name: string; readonly command: Command; readonly rest: readonly string[] } | undefined {
  for (const words of [3, 2, 1]) {
    const typed = args.slice(0, words).join(" ");
    const name = (Object.hasOwn(SHORT_FORMS, typed) ? SHORT_FORMS[typed] : undefined) ?? typed;
    const command = Object.hasOwn(COMMANDS, name) ? COMMANDS[name] : undefined;
    if (command !== undefined && args.length >= words) return { name, command, rest: args.slice(words) };
  }
  return undefined;
}
