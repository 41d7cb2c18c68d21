export type Serial = <T>(work: () => Promise<T>) => Promise<T>;

/** Returns a function that runs the work given to it one piece after the other. */
export function createSerial(): Serial {
  let last: Promise<unknown> = Promise.resolve();
  return (work) => {
    const result = last.then(work);
    last = result.catch(() => undefined);
    return result;
  };
}
