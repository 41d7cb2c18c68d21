import { getHeapStatistics } from "node:v8";

const ASK_EVERY = 10_000;

/**
 * Whether a history of this length must stop growing, so that it can still be checked and saved. Running out of memory
 * would end the process without a verdict, and with its faults in place.
 */
export function isOutOfMemory(operations: number): boolean {
  if (operations % ASK_EVERY !== 0) return false;
  const { used_heap_size: used, heap_size_limit: limit } = getHeapStatistics();
  return used > limit * 0.4;
}
