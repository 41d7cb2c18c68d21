/**
 * A cached value that a full garbage collection drops unless it is in use, and that is then created again. Such a cache
 * needs no limit, and cannot keep purged objects until the next request.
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
