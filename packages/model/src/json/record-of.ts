import { setOwn } from "@steppe/proto";

/**
 * `Object.fromEntries` for a map by group name. For that, or for a spread, V8 makes a hidden class per key, which takes
 * 10 ms for a job of 1,000 groups. Assigning key by key makes none beyond the first few, and takes under 1 ms.
 */
export function recordOf<T>(entries: Iterable<readonly [string, T]>): Record<string, T> {
  const record: Record<string, T> = {};
  for (const [key, value] of entries) setOwn(record, key, value);
  return record;
}
