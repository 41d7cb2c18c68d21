// Job features that Steppe does not implement. A job that would run wrongly without its feature is refused. One that
// merely waits, or loses nothing, gets a warning. When you implement a feature, delete its row here.
import type { Steps } from "@steppe/model";
import type { Job, Task, TaskGroup } from "@steppe/proto";
import type { Neighbours } from "./neighbours.ts";

type Row<T> = readonly [asked: (it: T, has: Neighbours) => boolean, message: string];

interface Table {
  readonly groups: readonly Row<TaskGroup>[];
  readonly tasks: readonly Row<Task>[];
}

const CONNECT: Row<TaskGroup | Task> = [
  ({ Services }) => Services.some(({ Connect }) => Connect !== undefined),
  "Consul Connect is not supported",
];

/** What no region can run. */
const MISSING: Table = {
  groups: [CONNECT],
  tasks: [
    CONNECT,
    [({ Vault }) => isOther(Vault?.Cluster), "a Vault cluster other than the default is not supported"],
    [({ Schedule }) => Schedule !== undefined, "schedule is not supported"],
    [({ Resources }) => Resources?.NUMA?.Affinity === "require", 'numa with affinity "require" is not supported'],
  ],
};

/** Without Consul, Steppe's own registry stands in for every cluster and namespace. */
const OF_CONSUL: readonly Row<TaskGroup | Task>[] = [
  [
    ({ Services, Consul }, has) => has.consul && [Consul, ...Services].some((it) => isOther(it?.Cluster)),
    "a Consul cluster other than the default is not supported",
  ],
  [
    ({ Consul }, has) => has.consul && isOther(Consul?.Namespace, has.consulNamespace),
    "a Consul namespace other than the agents' is not supported",
  ],
];

/** What this region is not configured for. */
const UNCONFIGURED: Table = {
  groups: OF_CONSUL,
  tasks: [
    ...OF_CONSUL,
    [
      ({ Vault }, has) => !has.vault && Vault !== undefined,
      `Vault "default" not enabled but used in the job: enable it in the vault block of the servers and node agents`,
    ],
    [
      ({ Vault }, has) => isOther(Vault?.Namespace, has.vaultNamespace || "root"),
      "a Vault namespace other than the agents' is not supported",
    ],
  ],
};

const WARNED: Table = {
  groups: [
    [
      ({ Networks }) => Networks.some(({ Mode, Hostname }) => ["", "host"].includes(Mode) && Hostname !== ""),
      "hostname is ignored in host network mode: tasks use the node's hostname",
    ],
    [
      ({ Volumes }) => Object.values(Volumes).some(({ Type }) => Type === "csi"),
      "CSI volumes are not supported: the group will not be placed",
    ],
  ],
  tasks: [
    [({ CSIPluginConfig }) => CSIPluginConfig !== undefined, "csi_plugin is ignored: the plugin is not registered"],
    [
      ({ Resources }) => Resources?.NUMA?.Affinity === "prefer",
      "numa is ignored: cores are chosen regardless of NUMA topology",
    ],
    [
      ({ VolumeMounts }) => VolumeMounts.some((it) => it.SELinuxLabel !== ""),
      "selinux_label is ignored: volumes are mounted without a label",
    ],
  ],
};

const NAMES_MAX = 5;

/** What was accepted before, perhaps by an earlier release. It must stay possible to start, update and move such jobs. */
export interface Accepted {
  /** The stored versions of the job. A feature that one of them uses gets only a warning. */
  readonly versions: readonly Job[];
  /** Whether another region has accepted this registration. */
  readonly isDelivered?: boolean;
}

/** The errors of a job that cannot run as it is written. */
export function unsupported(job: Job, has: Neighbours, accepted: Accepted = { versions: [] }): Steps<string[]> {
  const { groups, tasks } = accepted.isDelivered ? UNCONFIGURED : joined(MISSING, UNCONFIGURED);
  const stored = accepted.versions.flatMap((it) => it.TaskGroups);
  const isNewIn =
    <T>(parts: readonly T[]) =>
    ([asked]: Row<T>) =>
      !parts.some((it) => asked(it, has));
  const storedTasks = stored.flatMap((it) => it.Tasks);
  return linesOf({ groups: groups.filter(isNewIn(stored)), tasks: tasks.filter(isNewIn(storedTasks)) }, job, has);
}

export function* notDoneYet(job: Job, has: Neighbours): Steps<string[]> {
  const lines = yield* linesOf(joined(MISSING, UNCONFIGURED, WARNED), job, has);
  return lines.map((line) => `Not done by this version of Steppe: ${line}`);
}

function joined(...tables: readonly Table[]): Table {
  return { groups: tables.flatMap((it) => it.groups), tasks: tables.flatMap((it) => it.tasks) };
}

/** One line per feature, naming the groups or tasks that use it. Yields after each group. */
function* linesOf(table: Table, job: Job, has: Neighbours): Steps<string[]> {
  const groups = new Askers("group", table.groups);
  const tasks = new Askers("task", table.tasks);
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
    return this.#rows.flatMap(([, message, names]) => {
      if (names.length === 0) return [];
      const more = names.length > NAMES_MAX ? ` and ${names.length - NAMES_MAX} more` : "";
      const who = `${this.#kind}${names.length === 1 ? "" : "s"} ${names.slice(0, NAMES_MAX).join(", ")}${more}`;
      return [`${message} (${who})`];
    });
  }
}

function isOther(name = "", own = ""): boolean {
  return name !== "" && name !== (own || "default");
}
