import { own } from "@steppe/model";
import { errorAt, type Place } from "./source.ts";
import { isList, isObject, type Value } from "./value.ts";

/**
 * What evaluating may still cost. An expression costs 1, and so do 8 items or 64 characters of what a function
 * takes and gives, of what a template makes, and of what is compared.
 */
export interface Budget {
  left: number;
}

/** @throws SteppeError `invalid` at the place when there is less left than that */
export function spend(budget: Budget | undefined, cost: number, place: Place): void {
  if (budget === undefined) return;
  budget.left -= cost;
  if (budget.left < 0) throw errorAt(place, "evaluation limit exceeded; check for loops over too many items");
}

/**
 * Lists and objects are counted once each: a value may hold the same one many times, so ten short lines can stand for
 * billions of items, and those are counted here without going through them.
 */
const counted = new WeakMap<object, number>();

export function costOf(value: Value): number {
  if (typeof value === "string") return value.length / 64;
  if (!isList(value) && !isObject(value)) return 0;
  let cost = counted.get(value);
  if (cost === undefined) {
    cost = 0;
    if (isList(value)) for (const item of value) cost += 1 / 8 + costOf(item);
    else for (const key in value) cost += 1 / 8 + key.length / 64 + costOf(own(value, key) ?? null);
    counted.set(value, cost);
  }
  return cost;
}
