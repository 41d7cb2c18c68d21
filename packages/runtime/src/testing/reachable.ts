import { setImmediate as nextTurn } from "node:timers/promises";
import { collectGarbage } from "../live-heap.ts";

/** How many of the objects survive a full garbage collection. */
export async function countReachable(objects: readonly WeakRef<object>[]): Promise<number> {
  // A weak reference holds its target until the end of the turn that made or read it.
  await nextTurn();
  collectGarbage();
  return objects.filter((it) => it.deref() !== undefined).length;
}
