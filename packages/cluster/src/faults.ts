// The faults that are in effect. Links and clocks follow from this list, so that one fault can be undone alone.
import type { ApiProxy } from "./api-proxy/api-proxy.ts";
import type { Links, Rule } from "./network/network.ts";
import { isFault, isLinkFault, OPERATIONS, type Operation, onEach, takesDown } from "./operations.ts";
import type { Part } from "./part.ts";
import { formatOperation } from "./read-operation.ts";

/** An active fault. */
export interface Fault {
  /** Pass this to `undo`. */
  readonly id: number;
  readonly operation: Operation;
  /** IDs of the parts that it still affects. */
  readonly parts: readonly string[];
  /** For an API fault in `cluster.faults`: how many requests it has affected. */
  readonly hits?: number;
}

interface Targets {
  readonly links: Links;
  readonly apiProxy: ApiProxy;
  readonly part: (id: string) => Part;
  readonly setDraining: (region: string, isDraining: boolean) => Promise<void>;
}

export function drainsOf(faults: readonly Fault[], region: string): Fault[] {
  return faults.filter(({ operation }) => operation.kind === "drain" && operation.target === region);
}

export class Faults {
  readonly #targets: Targets;
  #faults: readonly Fault[] = [];
  #lastId = 0;

  constructor(targets: Targets) {
    this.#targets = targets;
  }

  /** Oldest first. Forgets those that ended otherwise than by `undo`: by a restart, or with their last request. */
  list(): readonly Fault[] {
    this.#faults = this.#faults.flatMap((fault) => this.#remainderOf(fault) ?? []);
    return this.#faults;
  }

  get rules(): readonly Rule[] {
    return this.#faults.flatMap(({ operation }) => OPERATIONS[operation.kind].rules?.(operation) ?? []);
  }

  /** Throws when it is not in effect. */
  get(id: number): Fault {
    const faults = this.list();
    const fault = faults.find((it) => it.id === id);
    if (fault !== undefined) return fault;
    const others = faults.map((it) => `${it.id} (${formatOperation(it.operation)})`).join(", ");
    throw new Error(
      `fault ${id} is not active: ${others === "" ? "there are no active faults" : `the active faults are ${others}`}`,
    );
  }

  /** Resolves with the fault, where the operation is one. Links between processes change before this returns. */
  async apply(operation: Operation, parts: readonly Part[]): Promise<Fault | undefined> {
    // A fault that is over must not come back when its parts go down again.
    this.list();
    if (operation.kind === "drain") await this.#targets.setDraining(operation.target, true);
    if (isFault(operation.kind)) {
      const fault = { id: ++this.#lastId, operation, parts: parts.map(({ id }) => id) };
      await (isLinkFault(operation.kind) ? this.#breakLinks(fault) : this.#breakParts(fault, parts));
      return fault;
    }
    if (operation.kind === "undo") await this.#undo(this.get(operation.id));
    else if (operation.kind === "undrain") await this.#undrain(operation.target);
    else if (operation.kind === "heal")
      await this.#mendLinks(this.#faults.filter((it) => isLinkFault(it.operation.kind)));
    else await OPERATIONS[operation.kind].act?.(parts, operation);
    return undefined;
  }

  /** Takes over from an earlier holder. Parts have kept their states, but the proxies are new. */
  async restore(faults: readonly Fault[]): Promise<void> {
    for (const fault of faults) {
      this.#lastId = Math.max(this.#lastId, fault.id);
      // Nobody knows how many of its requests were used up.
      if ("count" in fault.operation) continue;
      if (isLinkFault(fault.operation.kind)) await this.#breakLinks(fault);
      else this.#faults = [...this.#faults, fault];
    }
  }

  async #breakParts(fault: Fault, parts: readonly Part[]): Promise<void> {
    try {
      await OPERATIONS[fault.operation.kind].act?.(parts, fault.operation);
    } finally {
      // What succeeded on some parts only must be undoable, too.
      this.#faults = [...this.#faults, fault];
    }
  }

  async #breakLinks(fault: Fault): Promise<void> {
    const { id, operation, parts } = fault;
    const kind = OPERATIONS[operation.kind].requests;
    if (kind !== undefined) await this.#targets.apiProxy.add(String(id), { ...operation, kind, parts });
    this.#faults = [...this.#faults, fault];
    try {
      if (kind === undefined) await this.#targets.links.setRules(this.rules);
    } catch (error) {
      this.#forget([fault]);
      throw error;
    }
  }

  async #mendLinks(faults: readonly Fault[]): Promise<void> {
    const { links, apiProxy } = this.#targets;
    this.#forget(faults);
    const ofRequests = faults.filter(({ operation }) => OPERATIONS[operation.kind].requests !== undefined);
    await Promise.all([links.setRules(this.rules), ...ofRequests.map(({ id }) => apiProxy.remove(String(id)))]);
  }

  async #undrain(region: string): Promise<void> {
    await this.#targets.setDraining(region, false);
    this.#forget(drainsOf(this.#faults, region));
  }

  async #undo(fault: Fault): Promise<void> {
    if (fault.operation.kind === "drain") {
      const { target } = fault.operation;
      return drainsOf(this.#faults, target).length > 1 ? this.#forget([fault]) : await this.#undrain(target);
    }
    const { act, revert, lastsWhile } = OPERATIONS[fault.operation.kind];
    if (revert === undefined) return await this.#mendLinks([fault]);
    // Faults that are reverted alike overlap, as `kill eu/server-1` and `crash eu` do.
    const alike = this.#faults.filter(
      ({ id, operation }) => id !== fault.id && OPERATIONS[operation.kind].revert === revert,
    );
    await onEach(fault.parts.map(this.#targets.part), async (part) => {
      const other = alike.findLast(({ parts }) => parts.includes(part.id));
      const staysFrozen = part.state === "frozen" && takesDown(fault.operation.kind);
      if (other === undefined) await revert(part);
      else if (lastsWhile === undefined) await act?.([part], other.operation);
      if (staysFrozen) await part.freeze();
    });
    this.#forget([fault]);
  }

  #forget(faults: readonly Fault[]): void {
    this.#faults = this.#faults.filter(({ id }) => !faults.some((it) => it.id === id));
  }

  #remainderOf(fault: Fault): Fault | undefined {
    const { requests, lastsWhile } = OPERATIONS[fault.operation.kind];
    if (requests !== undefined) {
      const { apiProxy } = this.#targets;
      return apiProxy.isActive(String(fault.id)) ? { ...fault, hits: apiProxy.hits(String(fault.id)) } : undefined;
    }
    if (lastsWhile === undefined) return fault;
    const parts = fault.parts.filter((id) => lastsWhile.includes(this.#targets.part(id).state));
    return parts.length === 0 ? undefined : { ...fault, parts };
  }
}
