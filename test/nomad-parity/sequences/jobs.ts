// biome-ignore-all lint/suspicious/noTemplateCurlyInString: the target of a constraint
// The jobs of a sequence, and the changes of one field that a user can make to them.
import type { Json } from "../../support/api.ts";

export const JOB_ID = "app";
export const GROUPS = ["web", "api"] as const;

const SECOND = 1e9;
const HOUR = 3600 * SECOND;

export const KINDS = [
  "service",
  "system",
  "batch",
  "sysbatch",
  "periodic batch",
  "periodic sysbatch",
  "parameterized batch",
  "parameterized sysbatch",
] as const;
export type Kind = (typeof KINDS)[number];

/** A task has the name of its behaviour, so the list of allocations shows which of them have yet to end. */
const BEHAVIOURS = {
  runs: { run_for: "10h" },
  completes: { run_for: "1ms" },
  // A task that ran before it failed could be reported healthy first.
  fails: { start_error: "broken" },
};
export type Behaviour = keyof typeof BEHAVIOURS;

/** No delay ends during a sequence, except the shortest that Nomad allows. */
const RESCHEDULING = {
  never: { Attempts: 0, Unlimited: false },
  once: { Attempts: 1, Unlimited: false, Interval: 24 * HOUR, Delay: 5 * SECOND, DelayFunction: "constant" },
  later: { Attempts: 0, Unlimited: true, Delay: HOUR, DelayFunction: "constant" },
};
export type Rescheduling = keyof typeof RESCHEDULING;

export interface UpdateSpec {
  readonly MaxParallel: number;
  readonly Canary: number;
  readonly AutoRevert: boolean;
  readonly AutoPromote: boolean;
  /** With `manual`, no allocation becomes healthy, so the deployment runs until a call ends it. */
  readonly HealthCheck: "task_states" | "manual";
}

export interface JobSpec {
  readonly kind: Kind;
  /** The count of each of the first `GROUPS`. */
  readonly counts: readonly number[];
  readonly behaviour: Behaviour;
  readonly release: number;
  readonly rescheduling: Rescheduling;
  readonly update: UpdateSpec;
  readonly stop: boolean;
}

export const jobPath = (id: string): string => `/v1/job/${encodeURIComponent(id)}`;
export const typeOf = (kind: Kind): string => kind.split(" ").at(-1) as string;
export const isOnEveryNode = (type: string): boolean => type.startsWith("sys");
export const isBatch = (type: string): boolean => type.endsWith("batch");

export function jobOf({ kind, counts, behaviour, release, rescheduling, update, stop }: JobSpec): Json {
  const Type = typeOf(kind);
  const deadlines = { MinHealthyTime: 0, HealthyDeadline: HOUR, ProgressDeadline: 2 * HOUR };
  const TaskGroups = counts.map((Count, n) => ({
    Name: GROUPS[n],
    Count,
    RestartPolicy: { Attempts: 0, Mode: "fail" },
    EphemeralDisk: { SizeMB: 10 },
    Tasks: [taskOf(behaviour, release)],
    ...(!isOnEveryNode(Type) && { ReschedulePolicy: RESCHEDULING[rescheduling] }),
    ...(!isBatch(Type) && { Update: { ...update, ...deadlines } }),
  }));
  return {
    ID: JOB_ID,
    Type,
    Stop: stop,
    TaskGroups,
    ...(kind.startsWith("periodic") && { Periodic: { Enabled: true, SpecType: "cron", Spec: "0 0 29 2 *" } }),
    ...(kind.startsWith("parameterized") && { ParameterizedJob: { Payload: "optional" } }),
  };
}

function taskOf(behaviour: Behaviour, release: number): Json {
  return {
    Name: behaviour,
    Driver: "mock_driver",
    Config: BEHAVIOURS[behaviour],
    Env: { RELEASE: `${release}` },
    Resources: { CPU: 10, MemoryMB: 10 },
    LogConfig: { Disabled: true, MaxFiles: 1, MaxFileSizeMB: 1 },
  };
}

const NO_NODE = { LTarget: "${node.class}", Operand: "=", RTarget: "none" };

/** `n` is a small number that chooses the new value. */
type Edit = (job: Json, n: number) => void;

const set =
  (part: (job: Json) => Json, field: string, value: (n: number, before: Json) => unknown): Edit =>
  (job, n) => {
    const object = part(job);
    if (object) object[field] = value(n, object[field]);
  };
const job = (it: Json) => it;
const group = (it: Json) => it.TaskGroups[0];
const task = (it: Json) => group(it).Tasks[0];
const update = (it: Json) => (isBatch(it.Type) ? undefined : group(it).Update);
const flip = (_: number, before: boolean) => !before;
const behave = (behaviour: Behaviour) => set(group, "Tasks", (n) => [taskOf(behaviour, n)]);

export const EDITS = {
  nothing: () => {},
  Stop: set(job, "Stop", flip),
  Name: set(job, "Name", (n) => `name-${n}`),
  Meta: set(job, "Meta", (n) => ({ owner: `${n}` })),
  Priority: set(job, "Priority", (n) => 48 + n),
  AllAtOnce: set(job, "AllAtOnce", flip),
  Datacenters: set(job, "Datacenters", (n) => (n % 2 === 0 ? ["dc1"] : ["dc1", "dc2"])),
  Constraints: set(job, "Constraints", (_, before) => (before?.length ? null : [NO_NODE])),
  TaskGroups: set(job, "TaskGroups", (_, [first, second]) =>
    second ? [first] : [first, { ...structuredClone(first), Name: GROUPS.find((it) => it !== first.Name) }],
  ),
  "Periodic.Enabled": set((it) => it.Periodic, "Enabled", flip),
  "Periodic.ProhibitOverlap": set((it) => it.Periodic, "ProhibitOverlap", flip),
  "ParameterizedJob.MetaOptional": set(
    (it) => it.ParameterizedJob,
    "MetaOptional",
    (n) => [`key${n}`],
  ),
  "group's Name": set(
    (it) => it.TaskGroups.length === 1 && group(it),
    "Name",
    (n) => GROUPS[n % 2],
  ),
  "group's Count": (it, n) => {
    group(it).Count = isOnEveryNode(it.Type) ? n % 2 : n;
  },
  "group's Meta": set(group, "Meta", (n) => ({ tier: `${n}` })),
  "group's ShutdownDelay": set(group, "ShutdownDelay", (n) => n),
  "group's EphemeralDisk": set(group, "EphemeralDisk", (n, before) => ({ ...before, SizeMB: 10 + n })),
  "group's RestartPolicy": set(group, "RestartPolicy", (n, before) => ({ ...before, Delay: (10 + n) * SECOND })),
  "Update.MaxParallel": set(update, "MaxParallel", (n) => n),
  "Update.Canary": set(update, "Canary", (n) => n),
  "Update.AutoRevert": set(update, "AutoRevert", flip),
  "Update.AutoPromote": set(update, "AutoPromote", flip),
  "Update.HealthCheck": set(update, "HealthCheck", (_, before) => (before === "manual" ? "task_states" : "manual")),
  "task's Env": set(task, "Env", (n) => ({ RELEASE: `${n}` })),
  "task's Resources": set(task, "Resources", (n, before) => ({ ...before, CPU: 10 + n })),
  "task's KillTimeout": set(task, "KillTimeout", (n) => (5 + n) * SECOND),
  "task runs": behave("runs"),
  "task fails": behave("fails"),
} satisfies Record<string, Edit>;
export type Field = keyof typeof EDITS;
