// Job features that the node agent does not implement yet. A job that uses one is still accepted, so the registration
// must warn about it. When you implement a feature, delete its row here.
import type { Steps } from "@steppe/model";
import type { Job, Resources, Service, Task, TaskGroup } from "@steppe/proto";
import type { Neighbours } from "./neighbours.ts";

type Row<T> = readonly [asked: (it: T, has: Neighbours) => boolean, warning: string];

const OF_GROUPS: readonly Row<TaskGroup>[] = [
  [
    ({ Networks }) => Networks.some(({ Mode, Hostname }) => ["", "host"].includes(Mode) && Hostname !== ""),
    "hostname is ignored in host network mode: tasks use the node's hostname",
  ],
  [
    ({ Volumes }) => Object.values(Volumes).some(({ Type }) => Type === "csi"),
    "CSI volumes are not supported: the group will not be placed",
  ],
  [
    ({ Services }, has) => !has.consul && Services.some(isOfConsul),
    "services with provider consul are not registered, and their checks do not run",
  ],
  [
    ({ Services }) => Services.some(({ Connect }) => Connect !== undefined),
    "connect is ignored: no sidecar proxy is started",
  ],
  [
    ({ Volumes }) => Object.values(Volumes).some(({ Sticky }) => Sticky),
    "a sticky volume is reused only until the last allocation that used it is garbage collected",
  ],
];

const OF_TASKS: readonly Row<Task>[] = [
  [
    ({ Services }, has) => !has.consul && Services.some(isOfConsul),
    "services with provider consul are not registered, and their checks do not run",
  ],
  [
    ({ Vault }, has) => !has.vault && Vault !== undefined,
    "vault is ignored: the task gets no token because Vault is not configured on the servers",
  ],
  [({ CSIPluginConfig }) => CSIPluginConfig !== undefined, "csi_plugin is ignored: the plugin is not registered"],
  [({ Schedule }) => Schedule !== undefined, "schedule is ignored: the task runs at all times"],
  [
    ({ VolumeMounts }) => VolumeMounts.some((it) => it.SELinuxLabel !== ""),
    "selinux_label is ignored: volumes are mounted without a label",
  ],
  [({ Resources }) => isForNuma(Resources), "numa is ignored: cores are chosen regardless of NUMA topology"],
];

const NAMES_MAX = 5;

/** One warning per unsupported feature, naming the groups or tasks that use it. Yields after each group. */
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

/** Collects the names of the groups or tasks that use each unsupported feature. */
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
