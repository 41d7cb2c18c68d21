// Random histories of one job: what its user, its tasks, its nodes and the other regions do to it.
import { MINUTE, SECOND } from "@steppe/model";
import { mockJob } from "@steppe/model/internal";
import type { DeepPartial, Job, ReschedulePolicy } from "@steppe/proto";
import fc from "fast-check";

const KINDS = {
  service: { Type: "service" },
  batch: { Type: "batch" },
  system: { Type: "system" },
  sysbatch: { Type: "sysbatch" },
  periodic: { Type: "batch", Periodic: { Spec: "0 * * * *" } },
  "periodic without overlap": { Type: "batch", Periodic: { Spec: "0 * * * *", ProhibitOverlap: true } },
  parameterized: { Type: "batch", ParameterizedJob: {} },
  "multiregion service": multiregion("service"),
  "multiregion system": multiregion("system"),
  "multiregion batch": multiregion("batch"),
  failover: { ...multiregion("service"), Meta: { steppe_failover_after: "10s" } },
} satisfies Record<string, DeepPartial<Job>>;

function multiregion(Type: string): DeepPartial<Job> {
  return { Type, Multiregion: { Strategy: { MaxParallel: 1 }, Regions: [{ Name: "global" }, { Name: "eu" }] } };
}

export type Kind = keyof typeof KINDS;
export const kinds = Object.keys(KINDS) as Kind[];

const RESCHEDULE = {
  never: { Attempts: 0, Unlimited: false },
  once: { Attempts: 1, Interval: 60 * MINUTE, Delay: 5 * SECOND, DelayFunction: "constant", Unlimited: false },
  always: { Attempts: 0, Delay: 30 * SECOND, DelayFunction: "exponential", MaxDelay: 60 * MINUTE, Unlimited: true },
} satisfies Record<string, DeepPartial<ReschedulePolicy>>;

const UPDATE = {
  rolling: { MaxParallel: 1 },
  "auto revert": { MaxParallel: 1, AutoRevert: true },
  canary: { MaxParallel: 1, Canary: 1 },
  "auto promote": { MaxParallel: 2, Canary: 1, AutoPromote: true, AutoRevert: true },
  "all at once": { MaxParallel: 0 },
};

const DISCONNECT = {
  lost: undefined,
  survives: { LostAfter: 30 * MINUTE },
  stops: { StopOnClientAfter: 5 * MINUTE },
};

const keyOf = <T extends object>(table: T) => fc.constantFrom(...(Object.keys(table) as (keyof T)[]));

const FIELDS = {
  /** What the tasks do once they are started. A change is destructive. */
  command: fc.constantFrom("run", "run again", "exit 1", "fail checks", "hang"),
  /** A change is made in place. */
  priority: fc.constantFrom(50, 60),
  count: fc.constantFrom(1, 2, 3, 0),
  /** `new` gets another name in each registration. */
  groups: fc.constantFrom(["a"], ["a", "b"], ["b"], ["new"]),
  reschedule: keyOf(RESCHEDULE),
  update: keyOf(UPDATE),
  disconnect: keyOf(DISCONNECT),
  /** A node fits only one large task. */
  isLarge: fc.constantFrom(false, false, true),
};

const PLAIN = { noNullPrototype: true };
const spec = fc.record({ ...FIELDS, hasStickyVolume: fc.constantFrom(false, false, false, true) }, PLAIN);
type ValueOf<T> = T extends fc.Arbitrary<infer Value> ? Value : never;
export type Spec = ValueOf<typeof spec>;

export function jobOf(kind: Kind, of: Spec, unique: number): Job {
  const { Type = "" } = KINDS[kind];
  const isPerNode = Type.startsWith("sys");
  const volume = { Name: "data", Type: "host", Source: "data", Sticky: true };
  // A group loses its sticky volumes once it has left the job's history, so such a group stays.
  const names = of.hasStickyVolume ? ["a"] : of.groups;
  const TaskGroups = names.map((name) => ({
    Name: name === "new" ? `new-${unique}` : name,
    Count: isPerNode ? Math.min(of.count, 1) : of.count,
    ReschedulePolicy: isPerNode ? undefined : RESCHEDULE[of.reschedule],
    Update: Type.endsWith("batch") ? undefined : UPDATE[of.update],
    Disconnect: DISCONNECT[of.disconnect],
    Volumes: of.hasStickyVolume && !isPerNode ? { data: volume } : {},
    Tasks: [
      { Name: "task", Driver: "exec", Config: { command: of.command }, Resources: { CPU: of.isLarge ? 2500 : 100 } },
    ],
  }));
  return mockJob({ ID: "job", Priority: of.priority, ...KINDS[kind], TaskGroups });
}

function step<const Name extends string, T>(names: readonly Name[], argument: fc.Arbitrary<T>) {
  return fc.tuple(fc.constantFrom(...names), argument);
}

const none = fc.constant(0);
/** Picks one of the allocations, nodes or versions that exist at that moment. */
const which = fc.nat(3);
const field = fc.oneof(
  ...Object.entries(FIELDS).map(([name, values]) =>
    (values as fc.Arbitrary<unknown>).map((it): Partial<Spec> => ({ [name]: it })),
  ),
);
const command = FIELDS.command.map((it): Partial<Spec> => ({ command: it }));
const weighted = <T>(weight: number, arbitrary: fc.Arbitrary<T>) => ({ weight, arbitrary });

const ofAnyJob = fc.oneof(
  weighted(4, step(["evaluate", "run", "evaluate", "run", "stop", "reschedule now"], none)),
  weighted(4, step(["change"], fc.oneof(command, field))),
  weighted(1, step(["purge", "tag", "tag", "untag"], none)),
  weighted(1, step(["promote", "promote", "fail deployment", "pause", "resume"], none)),
  weighted(1, step(["scale", "revert"], which)),
  weighted(
    5,
    step(
      ["task fails", "task exits", "task fails", "task exits", "node stops task", "alloc stop", "alloc reschedule"],
      which,
    ),
  ),
  weighted(3, step(["node up", "node up", "node down", "node disconnects", "drain", "end drain"], which)),
  weighted(2, step(["wait minutes"], fc.constantFrom(1, 15, 90, 1500))),
  // The next step comes before the leader, the scheduler and the nodes have reacted to it.
  weighted(1, step(["stall"], none)),
);
const ofParent = fc.oneof(step(["launch"], none), step(["dispatch"], fc.constantFrom("", "x", "y")));
const ofRegions = fc.oneof(
  weighted(4, step(["take turn", "take turn", "others succeed", "others prove"], none)),
  weighted(1, step(["take over"], fc.constantFrom(1, 0, -1, -3))),
);
/** `scan` finds the garbage that the next `collect` deletes, as when entries are applied in between. */
const ofCollector = step(["system gc", "system gc", "system gc", "collect", "scan"], none);

export type Step = ValueOf<typeof ofAnyJob | typeof ofParent | typeof ofRegions | typeof ofCollector>;

export interface History {
  readonly spec: Spec;
  readonly steps: readonly Step[];
}

export function histories(kind: Kind, maxLength: number): fc.Arbitrary<History> {
  const shape: DeepPartial<Job> = KINDS[kind];
  const steps = fc.oneof(
    weighted(6, ofAnyJob),
    weighted(2, ofCollector),
    weighted(shape.Periodic || shape.ParameterizedJob ? 2 : 0, ofParent),
    weighted(shape.Multiregion ? 3 : 0, ofRegions),
  );
  return fc.record({ spec, steps: fc.array(steps, { maxLength, size: "max" }) }, PLAIN);
}
