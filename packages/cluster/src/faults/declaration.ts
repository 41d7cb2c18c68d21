// What an operation declares about itself. Code outside `families/` reads these properties, never an operation's kind.
import type { ApiProxy } from "../api-proxy/api-proxy.ts";
import type { DiskChange, DiskHit } from "../disks/disks.ts";
import type { Links, Rule } from "../links/rules.ts";
import type { ClusterProcess, ProcessState, Role } from "../process.ts";
import type { Running } from "../running.ts";
import type { ImpairedDisks } from "./impaired-disks.ts";
import type { Joined, Outage } from "./joined.ts";
import type { Parameter } from "./parameters.ts";

/** An operation on a region or process. */
export interface Targeted<Kind extends string> {
  readonly kind: Kind;
  /** A region (`eu`), a process (`eu/server-1`), or for some kinds a Compose service (`db`). */
  readonly target: string;
}

export const TARGET: Parameter = {
  field: "target",
  type: "name",
  isRequired: true,
  help: "The region or process to act on, or for some operations a Compose service.",
};

/** Processes, the links between them, clients' requests to their HTTP APIs, a whole region, or other faults. */
export type Scope = "processes" | "links" | "requests" | "region" | "faults";

/** An operation with the IDs of the processes that it acts on. Only a fault has an ID other than 0. */
export interface Applied<Op> {
  readonly id: number;
  readonly operation: Op;
  readonly parts: readonly string[];
  readonly containers?: readonly string[];
  readonly hits?: number;
  readonly diskHits?: readonly DiskHit[];
}

/** A fault that hits no container has no such field. */
export function withContainers<Op>(
  { containers: _, ...fault }: Applied<Op>,
  containers: readonly string[],
): Applied<Op> {
  return containers.length === 0 ? fault : { ...fault, containers };
}

/** The cluster, as operations see it. */
export interface Targets {
  readonly links: Links;
  readonly apiProxy: ApiProxy;
  readonly containers: { readonly diskSizeMb?: number | undefined } | undefined;
  /** Undefined without lossy disks. */
  readonly impairedDisks: ImpairedDisks | undefined;
  /** Undefined in a cluster of processes. */
  joined(): Joined | undefined;
  process(id: string): ClusterProcess;
  /** Whether the process is a NATS node, or a server with the embedded log. */
  storesLog(id: string): boolean;
  /** Finds what runs on the machines of these processes. Operations on the processes wait for `until`. */
  reserve(ids: readonly string[], until: Promise<void>): Promise<Running>[];
  setDraining(region: string, isDraining: boolean): Promise<void>;
}

/** The cluster's active faults. Each family adds its own, since only it knows when one has taken effect. */
export interface FaultList<Op> {
  readonly rules: readonly Rule[];
  add(fault: Applied<Op>): void;
  remove(id: number): void;
  /** Oldest first. */
  withEffect(effect: string): readonly Applied<Op>[];
  /** Throws if the fault is not active. */
  get(id: number): unknown;
  undo(id: number): Promise<void>;
  undoAll(scopes: readonly Scope[]): Promise<void>;
}

export interface Context<Op> extends Targets {
  readonly faults: FaultList<Op>;
}

export interface Declaration<Op> {
  readonly group: "Processes" | "Machines" | "Network" | "HTTP API" | "Regions" | "Recovery";
  readonly summary: string;
  readonly parameters: readonly Parameter[];
  /** What was done, as a sentence. It claims no effect: effects are observed. */
  describe(operation: Op): string;

  readonly scope: Scope;
  /** Of the target's processes, it acts on those with these roles and in these states. Default: all. */
  readonly roles?: readonly Role[];
  readonly states?: readonly ProcessState[];
  /** The state of those processes afterwards. Default: unchanged. */
  readonly leavesState?: ProcessState;
  /** It also hits the tasks of a node agent that runs on this machine. */
  readonly reachesTasks?: boolean;
  /** It may name a Compose service in place of a region or process. */
  readonly takesServices?: boolean;
  /** What it does to the machines and joined containers of its target, until it ends. All of them are stopped before `apply`. */
  readonly outage?: Outage;
  /** Its machines send nothing while they are down, not even the end of their connections. */
  readonly isSilent?: boolean;
  /** Several of its kind can hit their targets at one instant. */
  readonly isInstant?: boolean;
  /** Its processes keep running, but cannot store a write. */
  readonly blocksWrites?: boolean;
  /** It destroys data, and requires all of the target's processes to be in one of `states`. */
  readonly isDestructive?: boolean;
  /** When aimed, random faults do it to single instances only. On a region it would damage Steppe's own servers. */
  readonly sparesRegions?: boolean;
  /** It undoes every fault with one of these scopes. */
  readonly undoes?: readonly Scope[];
  readonly needsContainers?: boolean;
  /** A cluster of processes supports it only with the `network` option. */
  readonly needsNetwork?: boolean;
  /** A cluster supports it only with the `lossyDisks` option. */
  readonly needsLossyDisks?: boolean;
  /** Containers with the `diskSizeMb` option support it too. */
  readonly worksWithDiskSize?: boolean;
  /** On lossy disks it hits only the programs that make a certain call, which its `diskHits` list. */
  readonly impairsDisks?: boolean;
  /** Only a power loss at this time reveals what it does to data, so random faults add one if their kinds allow it. */
  readonly powerLoss?: "during" | "after";
  /** It spares tasks, and this is the kind of fault that does the same to them. */
  readonly counterpart?: string;
  /** Chaos runs draw it when they are given no kinds. Setting this on another fault changes what every seed gives. */
  readonly isRandomByDefault?: boolean;
  /** Its effect on links. */
  rules?(operation: Op): readonly Rule[];
  /** Its effect on the target's disks, which follows `apply`. */
  diskChange?(operation: Op): DiskChange;

  /** Why its parameters make no sense together; undefined if they do. */
  mistake?(operation: Op): string | undefined;
  /** Why this cluster cannot do it to these processes; undefined if it can. */
  limitation?(context: Context<Op>, processes: readonly string[]): string | undefined;
  /** Throws if it cannot be applied right now, for a reason other than `states`. */
  check?(context: Context<Op>, operation: Op): void;
  apply(context: Context<Op>, applied: Applied<Op>): Promise<unknown>;
  /** Present if the operation is a fault: it stays active, has an ID, and can be undone. */
  readonly fault?: FaultBehavior<Op>;
}

export interface FaultBehavior<Op> {
  /** Faults with the same effect can overlap, as `kill eu/server-1` and `crash eu` do. */
  readonly effect: string;
  undo(context: Context<Op>, fault: Applied<Op>): Promise<unknown>;
  /** What is still active of it; undefined if it has ended without `undo`. Default: all of it. */
  remainder?(context: Context<Op>, fault: Applied<Op>): Applied<Op> | undefined;
  /** Takes it over from a daemon that died, and with it the proxies. Default: it is still in effect. */
  restore?(context: Context<Op>, fault: Applied<Op>): Promise<unknown>;
}

/** A declaration for each kind of operation in the union. */
export type Family<Op extends { readonly kind: string }> = {
  readonly [Kind in Op["kind"]]: Declaration<Op & { readonly kind: Kind }>;
};
