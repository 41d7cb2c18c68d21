/**
 * Caches a value weakly: a full garbage collection drops it unless it is in use, and the next call recreates it. Such a
 * cache needs no size limit, and does not keep purged objects in memory until the next request.
 */
export function weakly<T extends object>(create: () => T): () => T {
  let cached: WeakRef<T> | undefined;
  return () => {
    const known = cached?.deref();
    if (known !== undefined) return known;
    const created = create();
    cached = new WeakRef(created);
    return created;
  };
}
