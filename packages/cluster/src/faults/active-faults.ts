import type { DiskHit } from "../disks/disks.ts";
import { isIn, type Rule } from "../links/rules.ts";
import { type ClusterProcess, onEach } from "../process.ts";
import { isServiceMachine } from "./compose-services.ts";
import { type Context, type FaultList, type Scope, type Targets, withContainers } from "./declaration.ts";
import { type JoinedContainer, OUTAGES, type Outage } from "./joined.ts";
import { isFault, OPERATIONS, type Operation, outageOf, stopsService } from "./operations.ts";
import { type Stop, startOutage } from "./outage.ts";
import { formatOperation } from "./read-operation.ts";
import type { Shutdown } from "./shutdown.ts";

/** An active fault. */
export interface Fault {
  /** `undo` takes this, or the whole fault. */
  readonly id: number;
  readonly operation: Operation;
  /** IDs of the processes that the fault still affects. */
  readonly parts: readonly string[];
  /**
   * The names of your own containers, joined to the cluster or run by Compose, that the fault hit: those that `crash`,
   * `stop` or `freeze` took down, and those at an end of the link that `partition` or `degrade` names. Absent if there
   * are none.
   */
  readonly containers?: readonly string[];
  /** For an API fault in `cluster.faults`: how many requests it has affected. */
  readonly hits?: number;
  /**
   * For `slow-disk`, `fill-disk` and `fail-disk` with the `lossyDisks` option: the disk calls that were delayed or
   * failed, as of the cluster's last `refresh`.
   */
  readonly diskHits?: readonly DiskHit[];
}

/** An operation with the processes that it acts on. */
export interface Aimed {
  readonly operation: Operation;
  readonly processes: readonly ClusterProcess[];
  /** The targeted processes whose state rules the operation out. */
  readonly skipped: readonly ClusterProcess[];
}

export interface Outcome {
  /** For each operation: its fault, if it creates one. */
  readonly faults: readonly (Fault | undefined)[];
  /** For a crash, power loss or freeze: when the machines stopped. */
  readonly stop: Stop | undefined;
  /** For each `stop` or `restart` of a Compose service: how its containers exited. */
  readonly shutdowns?: readonly (readonly Shutdown[])[];
}

/** Dispatches operations to their implementations in `families/`, and keeps the list of active faults. */
export class ActiveFaults implements FaultList<Operation> {
  readonly context: Context<Operation>;
  #faults: readonly Fault[] = [];
  /**
   * The operations whose containers are still being taken down. They may be missing from `#faults`, because a fault is
   * added there only once it has taken effect.
   */
  readonly #pending = new Set<Fault>();
  #lastId = 0;

  constructor(targets: Targets) {
    this.context = { ...targets, faults: this };
  }

  get rules(): readonly Rule[] {
    return this.#faults.flatMap(({ operation }) => OPERATIONS[operation.kind].rules?.(operation) ?? []);
  }

  /**
   * Lists the faults, oldest first. Prunes the faults that ended without `undo`: because their processes were
   * restarted, or because they reached their `count` of requests.
   */
  list(): readonly Fault[] {
    this.#faults = this.#faults.flatMap((fault) => {
      const remainder = OPERATIONS[fault.operation.kind].fault?.remainder;
      return remainder === undefined ? fault : (remainder(this.context, fault) ?? []);
    });
    return this.#faults;
  }

  withEffect(effect: string): readonly Fault[] {
    return this.#faults.filter(({ operation }) => OPERATIONS[operation.kind].fault?.effect === effect);
  }

  get(id: number): Fault {
    const fault = this.list().find((it) => it.id === id);
    if (fault !== undefined) return fault;
    const others = this.#faults.map((it) => `${it.id} (${formatOperation(it.operation)})`).join(", ");
    throw new Error(
      `fault ${id} is not active: ${others === "" ? "there are no active faults" : `the active faults are ${others}`}`,
    );
  }

  add(fault: Fault): void {
    this.#faults = [...this.#faults, fault];
  }

  remove(id: number): void {
    this.#faults = this.#faults.filter((it) => it.id !== id);
  }

  /** Call this only when no fault is active. */
  restartIds(): void {
    this.#lastId = 0;
  }

  /** Applies operations of one kind concurrently. */
  async apply(operations: readonly Aimed[]): Promise<Outcome> {
    // Prune ended faults first, or they would look active again once their processes go down.
    this.list();
    const all = operations.map((it) => this.#prepare(it));
    const faults = all.map((it) => (it.id === 0 ? undefined : it));
    if (all.some(({ operation }) => stopsService(operation)))
      return { faults, stop: undefined, shutdowns: await this.#shutDown(all) };
    const inject = (): Promise<void> => onEach(all, (it) => this.#inject(it));
    if (all.some(({ operation }) => OPERATIONS[operation.kind].outage))
      return { faults, stop: await startOutage(this.context, all, inject) };
    await inject();
    return { faults, stop: undefined };
  }

  async undo(id: number): Promise<void> {
    await this.#undo(this.get(id));
  }

  undoAll(scopes: readonly Scope[]): Promise<void> {
    const faults = this.#faults.filter(({ operation }) => scopes.includes(OPERATIONS[operation.kind].scope));
    return onEach(faults, (fault) => this.#undo(fault));
  }

  /** Takes over the active faults after the cluster's previous daemon, its background process, has died. */
  async restore(faults: readonly Fault[]): Promise<void> {
    for (const fault of faults) {
      this.#lastId = Math.max(this.#lastId, fault.id);
      const restore = OPERATIONS[fault.operation.kind].fault?.restore;
      if (restore === undefined) this.add(fault);
      else await restore(this.context, fault);
    }
  }

  /** Crashes, stops, freezes or restores each of the user's containers in the cluster, to match the active faults. */
  async hold(): Promise<void> {
    await this.context.joined()?.hold(() => {
      const faults = [...this.list(), ...this.#pending];
      const heldIn = (outage: Outage): (readonly [string, Outage])[] =>
        faults
          .filter(({ operation }) => outageOf(operation) === outage)
          .flatMap(({ containers = [] }) => containers.map((name) => [name, outage] as const));
      // In reverse, because a later entry replaces an earlier one.
      return new Map(OUTAGES.toReversed().flatMap(heldIn));
    });
  }

  #prepare({ operation, processes, skipped }: Aimed): Fault {
    const { leavesState } = OPERATIONS[operation.kind];
    // A `restart` that ends a service's fault leaves the service's running containers alone.
    const endsFault = "target" in operation && leavesState === "running" && this.#bringBack(operation);
    const containers = endsFault ? [] : this.#containersHit(operation, skipped);
    if ("target" in operation && isServiceMachine(operation.target) && !endsFault) {
      if (outageOf(operation) && containers.length === 0)
        throw new Error(`cannot ${formatOperation(operation)}: it has no running container`);
      if (leavesState === "running" && !stopsService(operation))
        throw new Error(`cannot ${formatOperation(operation)}: it is not frozen`);
    }
    const id = isFault(operation.kind) ? ++this.#lastId : 0;
    return withContainers({ id, operation, parts: processes.map((it) => it.id) }, containers);
  }

  async #inject(applied: Fault): Promise<void> {
    const { apply, outage, scope } = OPERATIONS[applied.operation.kind];
    if (outage !== undefined && applied.containers !== undefined) await this.#takeDown(applied, applied.containers);
    // Any operation on processes may end a crash or freeze. The user's containers that this fault took down must then
    // be brought back.
    else if (scope === "processes" || scope === "faults") await apply(this.context, applied).finally(() => this.hold());
    else await apply(this.context, applied);
  }

  #containersHit(operation: Operation, skipped: readonly ClusterProcess[]): string[] {
    const { rules } = OPERATIONS[operation.kind];
    const ends = (rules?.(operation) ?? []).flatMap(({ from, to, reachesTasks }) => (reachesTasks ? [from, to] : []));
    const isHit = ({ machine, isOnNetwork }: JoinedContainer): boolean =>
      outageOf(operation) !== undefined && "target" in operation
        ? isIn(operation.target, machine) && !skipped.some(({ id }) => id === machine)
        : isOnNetwork && ends.some((end) => isIn(end, machine));
    return (this.context.joined()?.known ?? []).flatMap((it) => (isHit(it) ? it.name : [])).sort();
  }

  /**
   * For `restart` and `resume`: removes the target's Compose containers from the faults that keep them down, and
   * returns whether there was such a fault. A fault on a process ends when the process changes state, but a Compose
   * service has no cluster process.
   */
  #bringBack({ kind, target }: Operation & { readonly target: string }): boolean {
    const { states } = OPERATIONS[kind];
    const known = this.context.joined()?.known ?? [];
    const names = known.flatMap(({ name, machine }) =>
      isServiceMachine(machine) && isIn(target, machine) ? name : [],
    );
    const ends = ({ operation, containers = [] }: Fault): boolean => {
      const outage = outageOf(operation);
      return outage !== undefined && (states?.includes(outage) ?? true) && containers.some((it) => names.includes(it));
    };
    if (!this.#faults.some(ends)) return false;
    this.#faults = this.#faults.map((it) =>
      ends(it) ? withContainers(it, it.containers?.filter((name) => !names.includes(name)) ?? []) : it,
    );
    return true;
  }

  /** Stops the containers of Compose services side by side. Those of a `restart`, which is no fault, then start again. */
  async #shutDown(all: readonly Fault[]): Promise<Shutdown[][]> {
    for (const it of all) this.#pending.add(it);
    try {
      await this.hold();
      return all.map(({ containers = [] }) => this.context.joined()?.takeShutdowns(containers) ?? []);
    } finally {
      for (const it of all) {
        this.#pending.delete(it);
        // A fault that stopped only some of its containers must be undoable, too.
        if (isFault(it.operation.kind)) this.add(it);
      }
      await this.hold();
    }
  }

  /** Takes the fault's processes and containers down concurrently. Rejects if a container keeps running. */
  async #takeDown(fault: Fault, containers: readonly string[]): Promise<void> {
    const takeContainersDown = async (): Promise<void> => {
      await this.hold();
      const survivors = (await this.context.joined()?.survivors(containers)) ?? [];
      if (survivors.length > 0)
        throw new Error(
          `${formatOperation(fault.operation)} did not take effect: still running: ${survivors.join(", ")}`,
        );
    };
    this.#pending.add(fault);
    const steps = [OPERATIONS[fault.operation.kind].apply(this.context, fault), takeContainersDown()];
    await onEach(steps, (it) => it).finally(() => this.#pending.delete(fault));
  }

  #undo(fault: Fault): Promise<unknown> | undefined {
    return OPERATIONS[fault.operation.kind].fault?.undo(this.context, fault);
  }
}
