import { setImmediate as nextTurn } from "node:timers/promises";
import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";

/** How many of the objects survive a full garbage collection. */
export async function countReachable(objects: readonly WeakRef<object>[]): Promise<number> {
  setFlagsFromString("--expose-gc");
  // A weak reference holds its target until the end of the turn that made or read it.
  await nextTurn();
  (runInNewContext("gc") as () => void)();
  return objects.filter((it) => it.deref() !== undefined).length;
}
