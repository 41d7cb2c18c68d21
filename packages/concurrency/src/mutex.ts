export type Mutex = <T>(work: () => Promise<T>) => Promise<T>;

/** Returns a function that runs work one at a time, in order. When nothing is queued, the work starts synchronously. */
export function createMutex(): Mutex {
  // Resolves when the work that was queued last has finished. Undefined while the mutex is free.
  let last: Promise<void> | undefined;
  return (work) => {
    const previous = last;
    let release = (): void => {};
    const released = new Promise<void>((resolve) => {
      release = resolve;
    });
    last = released;
    const run = async () => work();
    return (previous?.then(run) ?? run()).finally(() => {
      if (last === released) last = undefined;
      release();
    });
  };
}
