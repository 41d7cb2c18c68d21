import type { NodeColumns } from "@steppe/state";
import type { SpreadBlock } from "./spread-block.ts";

/**
 * Combines a group's spread blocks. Nodes that agree on every block's attribute form a class, numbered from 0. A
 * class's term is the sum of its boosts. A placement changes the term of the node's whole class, and of the classes
 * that share a value with that class.
 */
export class Spreads {
  readonly name = "allocation-spread";
  /** The spread term of each class. */
  readonly #terms: number[] = [];
  readonly #blocks: readonly SpreadBlock[];
  /** The class of each slot, or -1 if it has not been computed yet. */
  readonly #classOf: Int32Array;
  readonly #classes: Map<string | number, number> = new Map();
  /** By class: the attribute value for each block. */
  readonly #valuesOf: number[][] = [];
  /** By block and attribute value: the classes that have the value. */
  readonly #having: Map<number, number[]>[];

  /** By block: the number of entries of `jobUse.changes` already processed. */
  readonly #caughtUp: number[];

  constructor(blocks: readonly SpreadBlock[], nodes: NodeColumns) {
    this.#blocks = blocks;
    this.#caughtUp = blocks.map(({ jobUse }) => jobUse?.changes.length ?? 0);
    this.#classOf = new Int32Array(nodes.length).fill(-1);
    this.#having = blocks.map(() => new Map());
    for (const { values } of blocks) values.facts.refresh(nodes);
  }

  /** Number of classes found so far. `classOf` may add more. */
  get size(): number {
    return this.#terms.length;
  }

  classOf(slot: number): number {
    const known = this.#classOf[slot] as number;
    if (known !== -1) return known;
    const number = this.#numberOf(slot);
    this.#classOf[slot] = number;
    return number;
  }

  /** The spread term of a class. A term of 0 is left out of the node's mean score. */
  term(number: number): number {
    return this.#terms[number] as number;
  }

  /** Counts an allocation on the node, and returns the classes whose term changed. */
  add(slot: number): readonly number[] {
    return this.#count(slot, 1);
  }

  remove(slot: number): readonly number[] {
    return this.#count(slot, -1);
  }

  /** Processes other groups' placements since the last call, and returns the classes whose term changed. */
  catchUp(): readonly number[] {
    const changed: number[] = [];
    this.#blocks.forEach(({ jobUse }, b) => {
      if (jobUse === undefined) return;
      for (const value of jobUse.changes.slice(this.#caughtUp[b])) {
        for (const it of this.#having[b]?.get(value) ?? []) this.#refresh(it, changed);
      }
      this.#caughtUp[b] = jobUse.changes.length;
    });
    return changed;
  }

  #count(slot: number, by: 1 | -1): readonly number[] {
    const changed: number[] = [];
    this.#blocks.forEach((block, b) => {
      const value = block.values.of(slot);
      const affected = by === 1 ? block.add(value) : block.remove(value);
      if (affected === "value") for (const it of this.#having[b]?.get(value) ?? []) this.#refresh(it, changed);
      else for (let it = 0; it < this.#terms.length; it++) this.#refresh(it, changed);
    });
    return changed;
  }

  #refresh(number: number, changed: number[]): void {
    const term = this.#compute(this.#valuesOf[number] as number[]);
    if (term === this.#terms[number]) return;
    this.#terms[number] = term;
    changed.push(number);
  }

  #compute(values: readonly number[]): number {
    let sum = 0;
    for (let b = 0; b < values.length; b++) sum += (this.#blocks[b] as SpreadBlock).boost(values[b] as number);
    return sum;
  }

  #numberOf(slot: number): number {
    const [only, second] = this.#blocks;
    const key =
      second === undefined && only !== undefined
        ? only.values.of(slot)
        : this.#blocks.map(({ values }) => values.of(slot)).join();
    const known = this.#classes.get(key);
    if (known !== undefined) return known;
    const values = this.#blocks.map((block) => block.values.of(slot));
    const number = this.#terms.push(this.#compute(values)) - 1;
    this.#classes.set(key, number);
    this.#valuesOf.push(values);
    values.forEach((value, b) => {
      const having = this.#having[b] as Map<number, number[]>;
      const classes = having.get(value);
      if (classes === undefined) having.set(value, [number]);
      else classes.push(number);
    });
    return number;
  }
}
