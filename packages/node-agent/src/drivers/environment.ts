// The environment of a task, in Nomad's layers. Pure. Each layer overrides those before it, and may refer to them:
//
// 1. the node agent's own variables;
// 2. the allocation's: its names, directories, limits and ports, and the task's credentials;
// 3. `meta`, which cannot refer to the first layer;
// 4. the `env` block;
// 5. the variables of templates, which are taken as they are.
import { combinedMeta, wholeCores } from "@steppe/model";
import type { AssignedAllocation, Job, Node, Task, TaskGroup } from "@steppe/proto";
import { CGROUP_PARENT } from "./cgroups.ts";
import type { Filesystem, GroupNetwork } from "./driver.ts";
import { interpolate, interpolateBlock, nodeVariables, type Variables } from "./interpolate.ts";
import { portVariables } from "./port-variables.ts";
import { cleanNames, withAliases } from "./variable-names.ts";

export interface EnvironmentInput {
  readonly allocation: AssignedAllocation;
  readonly job: Job;
  readonly group: TaskGroup;
  readonly task: Task;
  readonly node: Node;
  readonly region: string;
  /** Directory shared by the allocation's tasks. */
  readonly sharedDir: string;
  readonly taskDir: string;
  readonly filesystem: Filesystem;
  /** The variables that tasks inherit from the agent, unless they run in an image. */
  readonly hostEnv: Variables;
  /** Variables with the task's tokens and the addresses at which to use them. */
  readonly credentials?: Variables | undefined;
  readonly templateEnv?: Variables | undefined;
  /** Keyed as `secret.NAME.KEY`. Available for interpolation, but not added to the environment. */
  readonly secrets?: Variables | undefined;
  readonly network?: GroupNetwork | undefined;
  /** The epoch of a singleton's lease. It is a fencing token, so no layer may override it. */
  readonly epoch?: number | undefined;
}

export interface TaskEnvironment {
  readonly env: Variables;
  /** The values for `${…}` interpolation, including the environment and the node's attributes. */
  readonly variables: Variables;
}

/** Where a task with a root of its own finds its directories. */
export const OWN_ROOT = { NOMAD_ALLOC_DIR: "/alloc", NOMAD_TASK_DIR: "/local", NOMAD_SECRETS_DIR: "/secrets" } as const;

/** Variables that describe the agent's user. They would point another user's task at unwritable directories. */
const ACCOUNT_VARIABLES = /^(HOME|USER|LOGNAME|XDG_[A-Z]+_HOME|XDG_RUNTIME_DIR)$/;

export function taskEnvironment(input: EnvironmentInput): TaskEnvironment {
  const { task, filesystem, credentials, secrets } = input;
  const ofNode = nodeVariables(input.node, input.region);
  const epoch: Variables = input.epoch === undefined ? {} : { STEPPE_EPOCH: String(input.epoch) };
  const given = {
    ...identity(input),
    ...directories(input),
    ...limits(input),
    ...ports(input),
    ...credentials,
    ...epoch,
  };
  const own = { ...given, ...withAliases(interpolateBlock(metaVariables(input), { ...ofNode, ...given })) };
  const known = { ...ofNode, ...own };

  const inherited = Object.entries(filesystem === "image" ? {} : input.hostEnv).map(
    ([name, value]) => [name, interpolate(value, known)] as const,
  );
  const host = Object.fromEntries(inherited);
  const isOtherUser = filesystem === "chroot" || task.User !== "";

  const env = cleanNames([
    Object.fromEntries(inherited.filter(([name]) => !(isOtherUser && ACCOUNT_VARIABLES.test(name)))),
    own,
    interpolateBlock(task.Env, { ...known, ...secrets }, host),
    // In earlier releases, credentials overrode the `env` block.
    task.InterpolatesAsNomad ? undefined : credentials,
    input.templateEnv,
    epoch,
  ]);
  // As on Nomad, `${HOME}` is the agent's even for another user. Earlier releases left it to the task's shell.
  return { env, variables: { ...(task.InterpolatesAsNomad && host), ...ofNode, ...secrets, ...env } };
}

function ports({ group, task, allocation, filesystem, network }: EnvironmentInput): Variables {
  const hasOwnNetwork =
    (group.Networks[0]?.Mode || "host") !== "host" || (filesystem === "image" && task.Config?.network_mode !== "host");
  // Earlier releases ignored `to` in the host's network, so the tasks that they stored listen on the host port.
  return portVariables(group, task, allocation.Claims, task.InterpolatesAsNomad || hasOwnNetwork, network);
}

function identity({ allocation, job, group, task, node, region }: EnvironmentInput): Record<string, string> {
  const result: Record<string, string> = {
    NOMAD_ALLOC_ID: allocation.ID,
    NOMAD_SHORT_ALLOC_ID: allocation.ID.slice(0, 8),
    NOMAD_ALLOC_NAME: allocation.Name,
    NOMAD_ALLOC_INDEX: String(allocation.NameIndex),
    NOMAD_TASK_NAME: task.Name,
    NOMAD_GROUP_NAME: group.Name,
    NOMAD_JOB_ID: job.ID,
    NOMAD_JOB_NAME: job.Name,
    NOMAD_NAMESPACE: allocation.Namespace,
    NOMAD_DC: node.Datacenter,
    NOMAD_REGION: region,
  };
  if (job.ParentID !== "") result.NOMAD_JOB_PARENT_ID = job.ParentID;
  return result;
}

function directories({ sharedDir, taskDir, filesystem }: EnvironmentInput): Record<string, string> {
  if (filesystem !== "host") return { ...OWN_ROOT };
  return {
    NOMAD_ALLOC_DIR: sharedDir,
    NOMAD_TASK_DIR: `${taskDir}/local`,
    NOMAD_SECRETS_DIR: `${taskDir}/secrets`,
  };
}

function limits({ group, task, allocation, node }: EnvironmentInput): Record<string, string> {
  const { Name, Resources } = task;
  const cores = wholeCores(group, Name, allocation.Claims, node.NodeResources);
  const reserved = cores?.ReservedCores ?? [];
  const result: Record<string, string> = {
    NOMAD_CPU_LIMIT: String(cores?.CpuShares ?? Resources?.CPU ?? 0),
    NOMAD_CPU_CORES: (task.InterpolatesAsNomad ? rangesOf(reserved) : reserved).join(","),
    NOMAD_MEMORY_LIMIT: String(Resources?.MemoryMB ?? 0),
    NOMAD_PARENT_CGROUP: CGROUP_PARENT,
  };
  if (Resources?.MemoryMaxMB) result.NOMAD_MEMORY_MAX_LIMIT = String(Resources.MemoryMaxMB);
  return result;
}

/** Formats core IDs as cpuset ranges, such as `0-2` and `5`. */
function rangesOf(cores: readonly number[]): string[] {
  const numbers = cores.toSorted((a, b) => a - b);
  const firsts = numbers.filter((number, n) => numbers[n - 1] !== number - 1);
  const lasts = numbers.filter((number, n) => numbers[n + 1] !== number + 1);
  return firsts.map((first, n) => (first === lasts[n] ? `${first}` : `${first}-${lasts[n]}`));
}

/** Exports each meta key both as written and in upper case. An optional key that a dispatch omitted is empty. */
function metaVariables({ job, group, task }: EnvironmentInput): Variables {
  const optional = job.Dispatched ? (job.ParameterizedJob?.MetaOptional ?? []) : [];
  const levels = [optional.map((key) => [key, ""] as const), Object.entries(combinedMeta([job, group, task]))];
  const named = levels.flatMap((entries) => [
    ...entries.map(([key, value]) => [`NOMAD_META_${upperCase(key)}`, value]),
    ...entries.map(([key, value]) => [`NOMAD_META_${key}`, value]),
  ]);
  return Object.fromEntries(named);
}

/** Letter by letter, as in Go: `ß` does not become `SS`. */
function upperCase(text: string): string {
  return text.replace(/./gsu, (letter) =>
    letter.toUpperCase().length === letter.length ? letter.toUpperCase() : letter,
  );
}
