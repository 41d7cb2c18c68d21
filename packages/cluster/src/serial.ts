export type Serial = <T>(work: () => Promise<T>) => Promise<T>;

/** Returns a function that runs work one at a time, in order. When nothing is queued, the work starts synchronously. */
export function createSerial(): Serial {
  let queued = 0;
  let last: Promise<void> | undefined;
  return async (work) => {
    const previous = last;
    let release = (): void => {};
    last = new Promise((resolve) => {
      release = resolve;
    });
    try {
      if (queued++ > 0) await previous;
      return await work();
    } finally {
      queued--;
      release();
    }
  };
}
