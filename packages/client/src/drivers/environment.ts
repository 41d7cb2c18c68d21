// The environment of a task: NOMAD_* variables, then the task's own, which win. Pure.
import { wholeCores } from "@steppe/model";
import type { AssignedAllocation, Job, Node, Task, TaskGroup } from "@steppe/proto";
import { CGROUP_PARENT } from "./cgroups.ts";
import type { Filesystem, GroupNetwork } from "./driver.ts";
import { interpolate, nodeVariables, type Variables } from "./interpolate.ts";
import { portVariables } from "./port-variables.ts";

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
  /** What the agent itself was started with; an image knows nothing of it. */
  readonly hostEnv: Variables;
  /** What was found out for the task before its start; outweighs all else. */
  readonly added: Variables;
  /** As `secret.NAME.KEY`: only for references, and not in the environment by themselves. */
  readonly secrets?: Variables | undefined;
  readonly network?: GroupNetwork | undefined;
  /** Of a singleton's lease. Nothing overrides it: it is a fencing token. */
  readonly epoch?: number | undefined;
}

export interface TaskEnvironment {
  readonly env: Variables;
  /** The environment and the node's facts, for `${…}`. */
  readonly variables: Variables;
}

/** Where a task with a root of its own finds its directories. */
export const OWN_ROOT = { NOMAD_ALLOC_DIR: "/alloc", NOMAD_TASK_DIR: "/local", NOMAD_SECRETS_DIR: "/secrets" } as const;

/** Credentials of the agent that no task inherits. */
const HOST_DENIED = new Set([
  "AWS_ACCESS_KEY_ID",
  "AWS_METADATA_URL",
  "AWS_SECRET_ACCESS_KEY",
  "AWS_SESSION_TOKEN",
  "CONSUL_HTTP_AUTH",
  "CONSUL_HTTP_TOKEN",
  "CONSUL_HTTP_TOKEN_FILE",
  "CONSUL_LICENSE",
  "CONSUL_LICENSE_PATH",
  "CONSUL_TOKEN",
  "GOOGLE_APPLICATION_CREDENTIALS",
  "GOOGLE_OAUTH_ACCESS_TOKEN",
  "NOMAD_LICENSE",
  "NOMAD_LICENSE_PATH",
  "NOMAD_TOKEN",
  "VAULT_LICENSE",
  "VAULT_LICENSE_PATH",
  "VAULT_TOKEN",
]);

/** For a task of another user, its driver sets them. */
const OF_ACCOUNT = new Set(["HOME", "USER", "LOGNAME"]);

export function taskEnvironment(input: EnvironmentInput): TaskEnvironment {
  const ports = portVariables(input.group, input.task, input.allocation.Claims, isMapped(input), input.network);
  const ofNode = nodeVariables(input.node, input.region);
  const epoch: Variables = input.epoch === undefined ? {} : { STEPPE_EPOCH: String(input.epoch) };
  const given = { ...identity(input), ...directories(input), ...limits(input), ...ports, ...epoch };
  const own = { ...given, ...metaVariables(input, { ...ofNode, ...given }) };
  const known = { ...ofNode, ...input.secrets, ...own };
  const inherited = input.filesystem === "image" ? {} : input.hostEnv;
  const isOtherUser = input.filesystem === "chroot" || input.task.User !== "";
  const fromHost = Object.entries(inherited).filter(
    ([key]) => !HOST_DENIED.has(key) && !(isOtherUser && OF_ACCOUNT.has(key)),
  );
  const asked = Object.entries(input.task.Env).map(([key, value]) => [
    interpolate(key, known),
    interpolate(value, known),
  ]);
  const env: Record<string, string> = {
    ...Object.fromEntries(fromHost),
    ...own,
    ...Object.fromEntries(asked),
    ...input.added,
    ...epoch,
  };
  return { env, variables: { ...known, ...env } };
}

/** Whether the task listens on the ports that those of the host are mapped to. */
function isMapped({ group, task, filesystem }: EnvironmentInput): boolean {
  const mode = group.Networks[0]?.Mode || "host";
  return mode !== "host" || (filesystem === "image" && task.Config?.network_mode !== "host");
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

function limits({ group, task: { Name, Resources }, allocation, node }: EnvironmentInput): Record<string, string> {
  const cores = wholeCores(group, Name, allocation.Claims, node.NodeResources);
  const result: Record<string, string> = {
    NOMAD_CPU_LIMIT: String(cores?.CpuShares ?? Resources?.CPU ?? 0),
    NOMAD_CPU_CORES: cores?.ReservedCores.join(",") ?? "",
    NOMAD_MEMORY_LIMIT: String(Resources?.MemoryMB ?? 0),
    NOMAD_PARENT_CGROUP: CGROUP_PARENT,
  };
  if (Resources?.MemoryMaxMB) result.NOMAD_MEMORY_MAX_LIMIT = String(Resources.MemoryMaxMB);
  return result;
}

/** Each key as it is and in upper case; the task's over the group's over the job's. */
function metaVariables({ job, group, task }: EnvironmentInput, known: Variables): Record<string, string> {
  const result: Record<string, string> = {};
  for (const [key, written] of Object.entries({ ...job.Meta, ...group.Meta, ...task.Meta })) {
    const value = interpolate(written, known);
    const name = key.replaceAll(/[^a-zA-Z0-9_]/g, "_");
    result[`NOMAD_META_${name}`] = value;
    result[`NOMAD_META_${name.toUpperCase()}`] = value;
  }
  return result;
}
