import type { Node } from "@steppe/proto";
import type { NodeColumns } from "@steppe/state";

/** Caches a number computed from each node alone, across evaluations, until the node's revision changes. */
export class NodeFacts {
  /** The cached number by slot. Valid only for slots that hold a node. */
  values: Float64Array = new Float64Array(0);
  readonly #of: (node: Node) => number;
  readonly #known: (object | undefined)[] = [];
  #revision: object | undefined = undefined;

  constructor(of: (node: Node) => number) {
    this.#of = of;
  }

  refresh(nodes: NodeColumns): void {
    if (this.#revision === nodes.revision) return;
    this.#revision = nodes.revision;
    this.#grow(nodes.length);
    for (let slot = 0; slot < nodes.length; slot++) {
      const node = nodes.nodes[slot];
      if (node === undefined || this.#known[slot] === nodes.revisions[slot]) continue;
      this.#known[slot] = nodes.revisions[slot];
      this.values[slot] = this.#of(node);
    }
  }

  #grow(length: number): void {
    if (length <= this.values.length) return;
    const wider = new Float64Array(Math.max(64, 2 * this.values.length, length));
    wider.set(this.values);
    this.values = wider;
  }
}
