import type { StateView } from "@steppe/state";
/** A cache for each state: one process may hold the states of several regions. */
export function perView<T>(create: () => T): (view: StateView) => T {
  const caches = new WeakMap<StateView, T>();
  return (view) => {
    if (!caches.has(view)) caches.set(view, create());
    return caches.get(view) as T;
  };
}
