import { resolveTarget } from "@steppe/model";
import { NodeFacts } from "./node-facts.ts";

/** The value number that stands for a missing attribute. */
export const NO_VALUE = -1;

/** Numbers the distinct values of one node attribute, in order of first appearance. */
export class SpreadValues {
  readonly facts: NodeFacts;
  readonly #numbers: Map<string, number> = new Map();

  constructor(attribute: string) {
    this.facts = new NodeFacts((node) => {
      const value = resolveTarget(attribute, node);
      return value === undefined ? NO_VALUE : this.number(value);
    });
  }

  /** How many values were seen, including those whose nodes are gone. */
  get valueCount(): number {
    return this.#numbers.size;
  }

  number(value: string): number {
    let number = this.#numbers.get(value);
    if (number === undefined) {
      number = this.#numbers.size;
      this.#numbers.set(value, number);
    }
    return number;
  }

  of(slot: number): number {
    return this.facts.values[slot] as number;
  }
}
