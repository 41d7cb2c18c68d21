// Limits in bytes for what a process keeps: an estimate of a value's size, and a cache that counts by that estimate.
import { LRUCache } from "lru-cache";

/** V8's header of a string, an array or an object, with room for a backing store. */
const HEADER_BYTES = 32;
/** A field or an element: its slot, and the box of a large number or its share of a hash table. */
const SLOT_BYTES = 16;

/**
 * An estimate of the memory that plain data keeps alive, which errs on the high side: a character counts as two bytes,
 * and a part that occurs twice counts twice. The value must have no cycle. Private fields and closures are not seen.
 */
export function heapBytes(value: unknown): number {
  if (typeof value === "string") return value === "" ? 0 : HEADER_BYTES + 2 * value.length;
  if (typeof value !== "object" || value === null) return 0;
  let bytes = HEADER_BYTES;
  if (Array.isArray(value) || value instanceof Map || value instanceof Set) {
    for (const item of value) bytes += SLOT_BYTES + heapBytes(item);
  } else if (ArrayBuffer.isView(value)) {
    bytes += value.byteLength;
  } else {
    // The names of a message's fields are shared, but the keys of a map, such as `Meta`, may be as long as its values.
    for (const key in value) bytes += SLOT_BYTES + key.length;
    // Every write is measured for the event buffer, and a lookup by key would take almost twice as long.
    for (const field of Object.values(value)) if (field) bytes += heapBytes(field);
  }
  return bytes;
}

export type BoundedCache<Value extends object> = LRUCache<string, Value>;

/**
 * A cache that evicts the least recently used entries beyond `bytesMax`, and does not store an entry that is larger.
 * `bytesOf` replaces the estimate for a value that is not plain data.
 */
export function boundedCache<Value extends object>(
  bytesMax: number,
  bytesOf: (value: Value, key: string) => number = heapBytes,
): BoundedCache<Value> {
  return new LRUCache<string, Value>({
    maxSize: bytesMax,
    sizeCalculation: (value, key) => HEADER_BYTES + heapBytes(key) + Math.ceil(bytesOf(value, key)),
  });
}
