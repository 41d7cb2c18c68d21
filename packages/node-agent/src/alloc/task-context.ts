// Builds the context that a driver receives for a task: directories, environment, configuration and limits.
import { givenPorts, own, wholeCores } from "@steppe/model";
import type { AssignedAllocation, Job, Node, Task, TaskGroup } from "@steppe/proto";
import { type Driver, driverOf, type GroupNetwork, type TaskContext, type TaskResources } from "../drivers/driver.ts";
import { type TaskEnvironment, taskEnvironment } from "../drivers/environment.ts";
import { interpolate, type Variables } from "../drivers/interpolate.ts";
import { taskConfig } from "../drivers/task-config.ts";
import { dnsOf } from "../networks/group-network.ts";
import type { Additions } from "../task/prestart.ts";
import type { AllocationDir } from "./directory.ts";

export interface TaskPlace {
  readonly assigned: AssignedAllocation;
  readonly job: Job;
  readonly group: TaskGroup;
  readonly node: Node;
  readonly region: string;
  readonly hostEnv: Variables;
  readonly dir: AllocationDir;
  readonly drivers: ReadonlyMap<string, Driver>;
  /** The epoch of a singleton's lease, once it is granted. */
  epoch(): number | undefined;
}

const LOG_FILES = 10;
const LOG_FILE_MB = 10;

function userOf(task: Task, { drivers }: TaskPlace): string {
  return task.User || (drivers.get(task.Driver)?.defaultUser ?? "");
}

export function environmentOf(task: Task, place: TaskPlace, additions: Additions = {}): TaskEnvironment {
  const { assigned, job, group, node, region, hostEnv, dir } = place;
  return taskEnvironment({
    allocation: assigned,
    job,
    group,
    task: { ...task, User: userOf(task, place) },
    node,
    region,
    hostEnv,
    sharedDir: dir.shared,
    taskDir: dir.task(task.Name),
    filesystem: driverOf(task, place.drivers)?.filesystem ?? "host",
    credentials: additions.env,
    templateEnv: additions.templateEnv,
    secrets: additions.secrets,
    network: additions.network,
    epoch: place.epoch(),
  });
}

/** Variables for the group's services and network. Task-level ones come from the first task. */
export function groupVariables(place: TaskPlace, network?: GroupNetwork): Variables {
  const first = place.group.Tasks[0] as Task;
  const variablesOf = (task: Task) => environmentOf(task, place, { network }).variables;
  return { ...variablesOf(first), ...variablesOf({ ...first, Env: {}, Meta: {} }) };
}

/** The variables that services refer to and that the prestart steps (`additions`) have added or changed. */
export function addedServiceVariables(task: Task, place: TaskPlace, additions: Additions): Variables {
  const text = JSON.stringify([...task.Services, ...place.group.Services.flatMap(({ Checks }) => Checks)]);
  if (!text.includes("${")) return {};
  const without = environmentOf(task, place, { network: additions.network }).variables;
  const all = Object.entries(environmentOf(task, place, additions).variables);
  return Object.fromEntries(all.filter(([name, value]) => text.includes(`${name}}`) && own(without, name) !== value));
}

export function taskContext(
  task: Task,
  attempt: number,
  place: TaskPlace,
  additions: Required<Additions>,
): TaskContext {
  const { assigned, dir, node } = place;
  const { env, variables } = environmentOf(task, place, additions);
  return {
    allocId: assigned.ID,
    taskName: task.Name,
    attempt,
    taskDir: dir.task(task.Name),
    sharedDir: dir.shared,
    logsDir: dir.logs,
    supervisorDir: dir.supervisor,
    hasSiblings: place.group.Tasks.length > 1,
    env,
    variables,
    mounts: additions.mounts,
    network: additions.network,
    dns: dnsOf(place.group, variables) ?? additions.network?.dns,
    config: taskConfig(task, { env, variables }),
    logs: {
      disabled: task.LogConfig?.Disabled === true,
      filesMax: task.LogConfig?.MaxFiles ?? LOG_FILES,
      fileBytesMax: (task.LogConfig?.MaxFileSizeMB ?? LOG_FILE_MB) * 2 ** 20,
    },
    user: interpolate(userOf(task, place), variables),
    resources: resourcesOf(task, place),
    ports: givenPorts(place.group, assigned.Claims).filter((port) => port.task === "" || port.task === task.Name),
    node: { id: node.ID, name: node.Name },
  };
}

export function resourcesOf(task: Task, { group, assigned, node }: TaskPlace): TaskResources {
  const cores = wholeCores(group, task.Name, assigned.Claims, node.NodeResources);
  const { ReservableCpuCores: usable = [], TotalCpuCores = 0 } = node.NodeResources?.Cpu ?? {};
  return {
    cpuMhz: cores?.CpuShares ?? task.Resources?.CPU ?? 0,
    cores: cores?.ReservedCores ?? (usable.length < TotalCpuCores ? usable : []),
    memoryMb: task.Resources?.MemoryMB ?? 0,
    memoryMaxMb: task.Resources?.MemoryMaxMB ?? 0,
  };
}

export function buildTaskDir(task: Task, place: TaskPlace): void {
  const { group, drivers, dir } = place;
  const user = interpolate(userOf(task, place), environmentOf(task, place).variables);
  const filesystem = drivers.get(task.Driver)?.filesystem ?? "host";
  // The allocation's directory stays private, unless a task that runs on the host as another user has to traverse it.
  const isOpen = group.Tasks.some((it) => userOf(it, place) !== "" && drivers.get(it.Driver)?.filesystem === "host");
  dir.build(task.Name, { filesystem, user, isOpen });
}
