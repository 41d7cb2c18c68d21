// The commands of the two CLIs, with the same arguments for both.
import { GROUPS, groupsLabel, jobFile, LOG_MB, pick, word } from "./inputs.ts";
import { command, type Operation } from "./operation.ts";
import {
  type AclKind,
  newAclObject,
  newCanary,
  newJob,
  newNamed,
  newPolicy,
  newRollout,
  newVariable,
  newVolume,
  RULES,
  type State,
  versioned,
} from "./state.ts";

type Arguments = (state: State, n: number) => string | Promise<string>;

const anyJob: Arguments = ({ jobs }, n) => pick(jobs, n);
const web: Arguments = () => "web";
const anyTask: Arguments = ({ running }, n) => pick(running, n).slice(0, 8);
const anyVariable: Arguments = ({ variables }, n) => pick(variables, n);
const spareNode: Arguments = ({ spareNodes }, n) => pick(spareNodes, n);
const newName: Arguments = ({ site }) => site.newName();
const rollout: Arguments = async (state) => (await newRollout(state)).deployment;
const aclObject = (kind: AclKind) => async (state: State) => (await newAclObject(state, kind)).id;
const flags =
  (before: string, rest: Arguments, after = ""): Arguments =>
  async (state, n) =>
    `${before} ${await rest(state, n)} ${after}`.trim();

function ofSize(groups: number): Operation[] {
  const [size, id] = [groupsLabel(groups), versioned(groups)];
  const changed: Arguments = ({ site }, n) => site.file("job.nomad.hcl", jobFile(id, groups, 100 + n));
  const created: Arguments = ({ site }, n) => site.file("job.nomad.hcl", jobFile(site.newName(), groups, n));
  return [
    command(`job validate, ${size}`, changed),
    command(`job plan, ${size}`, changed, [0, 1]),
    command(`job run, -detach, ${size}`, flags("-detach", created)),
    command(`fmt, ${size}`, changed),
    command(`job status, ${size}`, () => id),
    command(`job inspect, ${size}`, () => id),
    command(`job history, -p, ${size}`, () => `-p ${id}`),
  ];
}

const WITHOUT_ARGUMENTS = [
  "version",
  "agent-info",
  "server members",
  "job status",
  "node status",
  "node pool list",
  "node meta read",
  "deployment list",
  "eval list",
  "scaling policy list",
  "var list",
  "service list",
  "namespace list",
  "acl policy list",
  "acl role list",
  "acl token list",
  "acl token self",
  "acl auth-method list",
  "acl binding-rule list",
  "operator metrics",
  "operator scheduler get-config",
  "operator autopilot get-config",
  "operator autopilot health",
  "operator raft list-peers",
  "operator root keyring list",
];

export const READING_COMMANDS: readonly Operation[] = [
  ...WITHOUT_ARGUMENTS.map((it) => command(it)),
  command("status", anyTask),
  command("job status, running", web),
  ...["allocs", "deployments", "scaling-events"].map((it) => command(`job ${it}`, web)),
  command("alloc status", anyTask),
  command("alloc checks", anyTask),
  command("alloc logs, one line", anyTask),
  command(`alloc logs, ${LOG_MB} MB`, ({ talker }) => talker),
  command("alloc fs", flags("", anyTask, "alloc/logs")),
  command("alloc exec", flags("-t=false -i=false", anyTask, "/bin/echo hello")),
  command("job action", flags("-t=false -i=false -job web -group group -task task -alloc", anyTask, "greet")),
  command("node status, one node", ({ node }) => node),
  ...["info", "nodes", "jobs"].map((it) => command(`node pool ${it}`, () => "default")),
  command("deployment status", ({ deployment }) => deployment),
  command("eval status", ({ evaluations }, n) => pick(evaluations, n)),
  command("scaling policy info", async ({ site }) => (await site.row("/v1/scaling/policies")).ID),
  command("var get", anyVariable),
  command("service info", web),
  ...["status", "inspect"].map((it) => command(`namespace ${it}`, () => "default")),
  command("volume status", flags("-type host", newVolume)),
  command("acl policy info", newPolicy),
  ...(["token", "role", "auth-method", "binding-rule"] as const).map((it) => command(`acl ${it} info`, aclObject(it))),
  command("operator api", ({ jobs }, n) => `/v1/job/${pick(jobs, n)}`),
  command("operator snapshot save", newName),
];

const WRITES: readonly Operation[] = [
  command("job init", newName),
  command("job run, until it is scheduled", ({ site }, n) => site.file("job.nomad.hcl", jobFile(site.newName(), 1, n))),
  command("job stop", async (state) => `-detach ${await newJob(state)}`),
  command("job start", async (state) => {
    const id = await newJob(state);
    await state.site.json("DELETE", `/v1/job/${id}`);
    return `-detach ${id}`;
  }),
  command("job eval", flags("-detach", anyJob)),
  command("job dispatch", () => "-detach report"),
  command("job periodic force", () => "-detach yearly"),
  command("job scale", async (state) => `-detach ${await newJob(state)} 0`),
  command("job revert", async (state) => `-detach ${await newJob(state, 1, 2)} 0`),
  command("job promote", async (state) => `-detach ${(await newCanary(state)).job}`),
  command("job tag apply", async (state) => `-name good ${await newJob(state)}`),
  command("job tag unset", async (state) => {
    const id = await newJob(state);
    await state.site.put(`/v1/job/${id}/versions/good/tag`, { Version: 0 });
    return `-name good ${id}`;
  }),
  command("job restart", () => "-yes talker"),
  command("alloc restart", anyTask),
  command("alloc signal", flags("-s SIGCONT", anyTask)),
  command("alloc stop", async (state) => `-detach ${(await newRollout(state)).allocation}`),
  command("deployment promote", async (state) => `-detach ${(await newCanary(state)).deployment}`),
  command("deployment pause", rollout),
  command("deployment resume", flags("-detach", rollout)),
  command("deployment fail", flags("-detach", rollout)),
  command("node drain", flags("-enable -yes -detach", spareNode)),
  command("node eligibility", flags("-disable", spareNode)),
  command("node meta apply", (_, n) => `rack=${word(n)}`),
  command("node pool apply", ({ site }) => site.file("pool.hcl", `node_pool "${site.newName()}" {}`)),
  command("node pool delete", (state) => newNamed(state, "/v1/node/pool/")),
  command("var put", flags("-force", anyVariable, "user=ann")),
  command("var purge", newVariable),
  command("namespace apply", newName),
  command("namespace delete", (state) => newNamed(state, "/v1/namespace/")),
  command("volume create", ({ site, node }) => {
    const file = `type = "host"\nname = "${site.newName()}"\nplugin_id = "mkdir"\nnode_id = "${node}"\n`;
    return `-detach ${site.file("volume.hcl", file)}`;
  }),
  command("volume delete", flags("-type host", newVolume)),
  command("acl policy apply", ({ site }) => `${site.newName()} ${site.file("policy.hcl", RULES)}`),
  command("acl policy delete", newPolicy),
  command("acl token create", flags("-policy", newPolicy)),
  command("acl token update", flags("-name ann", aclObject("token"))),
  command("acl role create", async (state) => `-name ${state.site.newName()} -policy ${await newPolicy(state)}`),
  command("acl role update", flags("-description readers", aclObject("role"))),
  ...(["token", "role"] as const).map((it) => command(`acl ${it} delete`, aclObject(it))),
];

/** Nomad's CLI lacks these. */
export const STEPPE_COMMANDS: readonly Operation[] = [
  command("job logs", web),
  command("trace", web),
  command("region list"),
  command("region status", () => "global"),
  command("var status", anyVariable),
];

export const OTHER_COMMANDS: readonly Operation[] = [...GROUPS.flatMap(ofSize), ...STEPPE_COMMANDS, ...WRITES];
