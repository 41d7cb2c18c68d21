// The properties that each operation declares. Code outside `families/` reads these properties, and never branches on
// an operation's `kind`.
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

/** What an operation acts on: processes, their links, requests to their HTTP APIs, a whole region, or other faults. */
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

/** Replaces the fault's `containers`, and omits the field if the list is empty. */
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
  /** Makes disks slow, full or failing. Undefined without the cluster's `lossyDisks` option. */
  readonly impairedDisks: ImpairedDisks | undefined;
  /** The user's containers that have joined the cluster. Undefined unless the cluster runs in containers. */
  joined(): Joined | undefined;
  process(id: string): ClusterProcess;
  /** Whether the process is a NATS node, or a server with the embedded log. */
  storesLog(id: string): boolean;
  /**
   * Finds everything that runs on these processes' machines, so that the caller can stop it all at once. Later
   * operations on these processes wait until `until` resolves.
   */
  reserve(ids: readonly string[], until: Promise<void>): Promise<Running>[];
  setDraining(region: string, isDraining: boolean): Promise<void>;
}

/**
 * The cluster's active faults. Each fault's `apply` calls `add`, since only `apply` knows when the fault has taken
 * effect.
 */
export interface FaultList<Op> {
  readonly rules: readonly Rule[];
  add(fault: Applied<Op>): void;
  remove(id: number): void;
  /** The active faults with this `FaultBehavior.effect`, oldest first. */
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
  /** Says what was done, for the fault report that the user sees. Must not claim effects, which the report measures. */
  describe(operation: Op): string;

  readonly scope: Scope;
  /** The operation acts only on the target's processes with these roles and in these states. Default: all. */
  readonly roles?: readonly Role[];
  readonly states?: readonly ProcessState[];
  /** The state in which the operation leaves its processes. Default: unchanged. */
  readonly leavesState?: ProcessState;
  /** Whether the operation also affects the tasks of a node agent that runs outside a container. */
  readonly reachesTasks?: boolean;
  /** Whether the target may be a Compose service, besides a region or process. */
  readonly takesServices?: boolean;
  /**
   * Whether the operation shuts down a Compose service that it names, with the service's stop signal and grace period.
   * On a region, such an operation shuts down only Steppe's own processes.
   */
  readonly stopsServices?: boolean;
  /**
   * The state, during the fault, of the target's machines and of the user's containers that are attached to the target.
   * All of them are stopped at one instant before `apply` acts (see `outage.ts`).
   */
  readonly outage?: Exclude<Outage, "stopped">;
  /** Whether the machines send no packets while they are down, not even a FIN or RST. */
  readonly isSilent?: boolean;
  /** Whether one call may combine several operations of this kind, so that all their targets are hit at one instant. */
  readonly isInstant?: boolean;
  /** Whether the fault leaves processes running, but unable to store a write. */
  readonly blocksWrites?: boolean;
  /** Whether the operation destroys data. If so, all of the target's processes must be in one of `states`. */
  readonly isDestructive?: boolean;
  /**
   * Whether a chaos run that aims its faults at the user's services (the `aim` option) applies this fault only to
   * single machines. Targeting a whole region would also damage Steppe's own servers.
   */
  readonly sparesRegions?: boolean;
  /** The operation undoes every fault with one of these scopes. */
  readonly undoes?: readonly Scope[];
  /** The ID of the one fault that the operation undoes. */
  undoesFault?(operation: Op): number;
  readonly needsContainers?: boolean;
  /** Outside containers, the operation requires the `network` option: a network namespace for each process. */
  readonly needsNetwork?: boolean;
  /** The operation requires the `lossyDisks` option, which keeps all data on FUSE disks that track what was synced. */
  readonly needsLossyDisks?: boolean;
  /** In containers, the `diskSizeMb` option can stand in for `lossyDisks`. */
  readonly worksWithDiskSize?: boolean;
  /**
   * With `lossyDisks`, the fault acts by delaying or failing disk calls, and lists the affected calls in `diskHits`.
   */
  readonly impairsDisks?: boolean;
  /**
   * Whether a power loss must occur during or after this fault to reveal the data loss that the fault causes. Random
   * scenarios add that power loss, if `power-loss` is among their allowed faults.
   */
  readonly powerLoss?: "during" | "after";
  /** For a fault that spares tasks: the equivalent kind that affects them too, such as `partition` for `cut`. */
  readonly counterpart?: string;
  /**
   * Whether chaos runs draw this fault by default. Setting it on one more kind of fault would change the scenario that
   * every seed generates.
   */
  readonly isRandomByDefault?: boolean;
  /** The network rules that apply while the fault is active. */
  rules?(operation: Op): readonly Rule[];
  /** The change to make to the target's disks after `apply`. */
  diskChange?(operation: Op): DiskChange;

  /** Returns an error message if the combination of parameters is invalid. */
  mistake?(operation: Op): string | undefined;
  /** Returns an error message if this cluster cannot apply the operation to these processes. */
  limitation?(context: Context<Op>, processes: readonly string[]): string | undefined;
  /** Throws if the operation cannot be applied right now, for a reason other than `states`. */
  check?(context: Context<Op>, operation: Op): void;
  apply(context: Context<Op>, applied: Applied<Op>): Promise<unknown>;
  /** Present if the operation is a fault: it stays active, has an ID, and can be undone. */
  readonly fault?: FaultBehavior<Op>;
}

export interface FaultBehavior<Op> {
  /**
   * Names what the fault does, such as `down`. Faults with the same effect can overlap, as `kill eu/server-1` and
   * `crash eu` do.
   */
  readonly effect: string;
  undo(context: Context<Op>, fault: Applied<Op>): Promise<unknown>;
  /**
   * Returns the part of the fault that is still active, or undefined if it ended without `undo`. Default: all of it.
   */
  remainder?(context: Context<Op>, fault: Applied<Op>): Applied<Op> | undefined;
  /**
   * Reapplies the fault when a new daemon takes over the cluster, because the old daemon's proxies died with it.
   * Without this method, the fault is assumed to be still in effect.
   */
  restore?(context: Context<Op>, fault: Applied<Op>): Promise<unknown>;
}

/** A declaration for each kind of operation in the union. */
export type Family<Op extends { readonly kind: string }> = {
  readonly [Kind in Op["kind"]]: Declaration<Op & { readonly kind: Kind }>;
};
