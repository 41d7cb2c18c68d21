// What a job may ask for and the node agent does not do yet. Such a job is placed and runs without it, so the
// registration's warnings must say so. Whoever builds one of these deletes its line here.
import type { Steps } from "@steppe/model";
import type { Job, Resources, Service, Task, TaskGroup } from "@steppe/proto";
import type { Neighbours } from "./neighbours.ts";

type Row<T> = readonly [asked: (it: T, has: Neighbours) => boolean, warning: string];

const OF_GROUPS: readonly Row<TaskGroup>[] = [
  [
    ({ Networks }) => Networks.some(({ Mode, Hostname }) => ["", "host"].includes(Mode) && Hostname !== ""),
    "hostname is not set in a network of mode host: tasks have the host's",
  ],
  [
    ({ Volumes }) => Object.values(Volumes).some(({ Type }) => Type === "csi"),
    "CSI volumes are not supported: the group is not placed",
  ],
  [
    ({ Services }, has) => !has.consul && Services.some(isOfConsul),
    "services of the provider consul are not registered, nor their checks made",
  ],
  [
    ({ Services }) => Services.some(({ Connect }) => Connect !== undefined),
    "connect is not done: there is no sidecar proxy",
  ],
  [
    ({ Disconnect }) => Disconnect?.StopOnClientAfter !== undefined,
    "stop_on_client_after is not kept: tasks run on while their node hears of no server",
  ],
  [
    ({ Volumes }) => Object.values(Volumes).some(({ Sticky }) => Sticky),
    "a sticky volume is followed only while the allocation that last had it is not garbage collected",
  ],
];

const OF_TASKS: readonly Row<Task>[] = [
  [
    ({ Services }, has) => !has.consul && Services.some(isOfConsul),
    "services of the provider consul are not registered, nor their checks made",
  ],
  [
    ({ Vault }, has) => !has.vault && Vault !== undefined,
    "vault gives no token, as the servers' configuration names no Vault",
  ],
  [({ CSIPluginConfig }) => CSIPluginConfig !== undefined, "csi_plugin is not registered"],
  [({ Schedule }) => Schedule !== undefined, "schedule is not kept: the task runs at all hours"],
  [({ VolumeMounts }) => VolumeMounts.some((it) => it.SELinuxLabel !== ""), "selinux_label is not set on volumes"],
  [({ Resources }) => isForNuma(Resources), "numa is not kept: cores are chosen without regard to their memory"],
];

const NAMES_MAX = 5;

/** One line for each thing that is asked for and not done, with the groups or tasks that ask. A step for each group. */
export function* notDoneYet(job: Job, has: Neighbours): Steps<string[]> {
  const groups = new Askers("group", OF_GROUPS);
  const tasks = new Askers("task", OF_TASKS);
  for (const group of job.TaskGroups) {
    groups.look(group, group.Name, has);
    for (const task of group.Tasks) tasks.look(task, `${group.Name}/${task.Name}`, has);
    yield;
  }
  return [...groups.lines(), ...tasks.lines()];
}

/** Who asks for each of the rows. */
class Askers<T> {
  readonly #kind: string;
  readonly #rows: readonly (readonly [...Row<T>, names: string[]])[];

  constructor(kind: string, rows: readonly Row<T>[]) {
    this.#kind = kind;
    this.#rows = rows.map((row) => [...row, []]);
  }

  look(it: T, name: string, has: Neighbours): void {
    for (const [asked, , names] of this.#rows) if (asked(it, has)) names.push(name);
  }

  lines(): string[] {
    return this.#rows.flatMap(([, warning, names]) => {
      if (names.length === 0) return [];
      const more = names.length > NAMES_MAX ? ` and ${names.length - NAMES_MAX} more` : "";
      const who = `${this.#kind}${names.length === 1 ? "" : "s"} ${names.slice(0, NAMES_MAX).join(", ")}${more}`;
      return [`Not done by this version of Steppe: ${warning} (${who})`];
    });
  }
}

function isOfConsul({ Provider }: Service): boolean {
  return Provider === "consul";
}

function isForNuma(resources: Resources | undefined): boolean {
  return !["", "none"].includes(resources?.NUMA?.Affinity ?? "");
}
