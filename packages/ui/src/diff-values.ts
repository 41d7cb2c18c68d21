// The values of a job's diff, which the API gives as bare text: which are durations, and which are defaults.
import type { FieldDiff, JobDiff, ObjectDiff, ParsedJob } from "@steppe/api-client";
import { formatDuration } from "@steppe/model/time";

const DURATIONS: ReadonlySet<string> = new Set([
  "ConnectTimeout",
  "Delay",
  "Grace",
  "HealthTimeout",
  "HealthyDeadline",
  "Interval",
  "KillTimeout",
  "LostAfter",
  "MaxDelay",
  "MaxRunDuration",
  "MinHealthyTime",
  "ProgressDeadline",
  "ShutdownDelay",
  "Splay",
  "Stagger",
  "StopOnClientAfter",
  "Timeout",
  "TTL",
  "VaultGrace",
]);
/** Their keys are the user's own. */
const FREE_FORM = ["Config", "Policy"];

/** `block`: the name of the field's object, or `job`, `group` or `task`. */
export function valueText(block: string, field: string, value: string): string {
  const isDuration = block === "Wait" || (DURATIONS.has(field) && !FREE_FORM.includes(block));
  return isDuration && /^-?\d+$/.test(value) ? formatDuration(Number(value)) : value;
}

/** By block and field, as `valueText` gives them. A field that is missing here is always shown. */
type Defaults = Readonly<Record<string, Readonly<Record<string, string | number | boolean>>>>;

const HEALTH = { HealthCheck: "checks", HealthyDeadline: "5m0s", MaxParallel: 1, MinHealthyTime: "10s" };
const PORT = { HostNetwork: "default", IgnoreCollision: false, To: 0, Value: 0 };
const RESTART = { Attempts: 2, Delay: "15s", Interval: "30m0s", Mode: "fail", RenderTemplates: false };

/** The blocks that the servers add to a job. Only these may be left out entirely. */
function implicitBlocks(isBatch: boolean): Defaults {
  return {
    Datacenters: { Datacenters: "*" },
    EphemeralDisk: { Migrate: false, SizeMB: 300, Sticky: false },
    LogConfig: { Disabled: false, MaxFileSizeMB: 10, MaxFiles: 10 },
    Migrate: HEALTH,
    ReschedulePolicy: isBatch
      ? { Attempts: 1, Delay: "5s", DelayFunction: "constant", Interval: "24h0m0s", MaxDelay: "0s", Unlimited: false }
      : {
          Attempts: 0,
          Delay: "30s",
          DelayFunction: "exponential",
          Interval: "0s",
          MaxDelay: "1h0m0s",
          Unlimited: true,
        },
    Resources: { CPU: 100, Cores: 0, DiskMB: 0, IOPS: 0, MemoryMB: 300, MemoryMaxMB: 0, SecretsMB: 0 },
    RestartPolicy: isBatch ? { ...RESTART, Attempts: 3, Interval: "24h0m0s" } : RESTART,
    Update: { ...HEALTH, AutoPromote: false, AutoRevert: false, Canary: 0, ProgressDeadline: "10m0s", Stagger: "30s" },
  };
}

const OTHER_BLOCKS: Defaults = {
  task: { KillTimeout: "5s", Leader: false, ShutdownDelay: "0s" },
  Artifact: { Chown: false, GetterInsecure: false, GetterMode: "any" },
  Check: {
    Expose: false,
    FailuresBeforeCritical: 0,
    FailuresBeforeWarning: 0,
    GRPCUseTLS: false,
    SuccessBeforePassing: 0,
    TLSSkipVerify: false,
  },
  "Dynamic Port": PORT,
  Network: { MBits: 0 },
  Service: {
    AddressMode: "auto",
    Cluster: "default",
    EnableTagOverride: false,
    Namespace: "default",
    OnUpdate: "require_healthy",
  },
  "Static Port": PORT,
  Template: {
    ChangeMode: "restart",
    Envvars: false,
    ErrMissingKey: false,
    LeftDelim: "{{",
    Once: false,
    Perms: "0644",
    RightDelim: "}}",
    Splay: "5s",
    VaultGrace: "0s",
  },
};

/** `job` is as it was submitted. The default priority and node pool can be configured, so given ones are shown. */
function jobDefaults({ ID, Priority, NodePool }: ParsedJob): Defaults[string] {
  const fixed = { AllAtOnce: false, Name: ID, Namespace: "default", Stop: false, Type: "service" };
  return { ...fixed, ...(!Priority && { Priority: 50 }), ...(!NodePool && { NodePool: "default" }) };
}

interface Block {
  readonly Fields: readonly FieldDiff[] | null;
  readonly Objects: readonly ObjectDiff[] | null;
}

/** The diff of a new job, without the values that are defaults. */
export function withoutDefaults(diff: JobDiff, job: ParsedJob): JobDiff {
  const implicit = implicitBlocks(job.Type === "batch" || job.Type === "sysbatch");
  const blocks: Defaults = { ...implicit, ...OTHER_BLOCKS, job: jobDefaults(job) };
  const defaults = new Map(
    Object.entries(blocks).flatMap(([block, fields]) =>
      Object.entries(fields).map(([field, value]) => [`${block}.${field}`, String(value)] as const),
    ),
  );
  const isDefault = (block: string, { Name, New }: FieldDiff) =>
    valueText(block, Name, New) === defaults.get(`${block}.${Name}`);
  const prune = <B extends Block>(name: string, block: B, inherited: readonly ObjectDiff[] | null = null): B => {
    const Objects = (block.Objects ?? []).flatMap((object) => {
      const { Name } = object;
      // A task's block overrides its group's, so a default there can be the user's choice.
      const outer = inherited?.find((it) => it.Name === Name);
      if (outer?.Fields?.some((it) => !isDefault(Name, it)) && JSON.stringify(outer) !== JSON.stringify(object))
        return object;
      const rest = prune(Name, object);
      if (!Object.hasOwn(implicit, Name)) return rest;
      if (!rest.Fields?.length && !rest.Objects?.length) return [];
      // A list is a default only as a whole.
      return Name === "Datacenters" ? object : rest;
    });
    return {
      ...block,
      Fields: (block.Fields ?? []).filter((it) => it.Type !== "None" && !isDefault(name, it)),
      Objects,
    };
  };
  const TaskGroups = (diff.TaskGroups ?? []).map((group) => ({
    ...prune("group", group),
    Tasks: (group.Tasks ?? []).map((task) => prune("task", task, group.Objects)),
  }));
  return { ...prune("job", diff), TaskGroups };
}
