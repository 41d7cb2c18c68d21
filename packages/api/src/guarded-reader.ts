import type { Steps } from "@steppe/model";
import type { HeapGuard, Reader } from "@steppe/server";

export interface GuardedReader extends Reader {
  readonly heap?: HeapGuard | undefined;
}

/** Checks the heap after each step of a long read. */
export function guardReader(reader: Reader, heap: HeapGuard | undefined): GuardedReader {
  return { ...reader, heap, readLong: (call, find) => reader.readLong(call, (view) => checked(find(view), heap)) };
}

export function* checked<T>(steps: Steps<T>, heap: HeapGuard | undefined): Steps<T> {
  for (;;) {
    const { done, value } = steps.next();
    if (done === true) return value;
    heap?.check("plan");
    yield;
  }
}
