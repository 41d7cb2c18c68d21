export interface Shrunk<Item> {
  /** The smallest list that failed, in the original order. */
  readonly items: readonly Item[];
  /** How often the predicate was called. */
  readonly trials: number;
}

/**
 * Removes items from a list that is known to fail, for as long as `stillFails` accepts the remainder: first halves,
 * then quarters, and so on down to single items. Trials run one at a time, and at most `trialsMax` of them.
 *
 * The result is the last candidate that was accepted. It is minimal if the trials suffice and adding an item never
 * hides the failure. Otherwise it is only small.
 */
export async function shrink<Item>(
  failing: readonly Item[],
  stillFails: (candidate: readonly Item[]) => boolean | Promise<boolean>,
  trialsMax: number,
): Promise<Shrunk<Item>> {
  let items = failing;
  let trials = 0;
  for (let size = Math.ceil(items.length / 2); size >= 1; size = size === 1 ? 0 : Math.ceil(size / 2)) {
    for (let from = 0; from < items.length && trials < trialsMax; trials++) {
      const candidate = items.toSpliced(from, size);
      if (await stillFails(candidate)) items = candidate;
      else from += size;
    }
  }
  return { items, trials };
}
