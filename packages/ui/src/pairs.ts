/** The rows of a form of keys and values. Unlike a map, they can be what a user types on the way: twice the same key. */
export type Pairs = readonly (readonly [key: string, value: string])[];

/** Throws for rows that a map would lose. Empty rows are left out. The API takes an empty key, so `stored` may have one. */
export function mapOf(pairs: Pairs, stored: Pairs = []): Record<string, string> {
  const map = new Map<string, string>();
  for (const [n, [key, value]] of pairs.entries()) {
    if (key === "" && !stored.some(([it]) => it === "")) {
      if (value === "") continue;
      throw new Error(`Value ${n + 1} has no key.`);
    }
    if (map.has(key)) throw new Error(`The key ${JSON.stringify(key)} is used twice.`);
    if (!key.isWellFormed() || !value.isWellFormed()) throw new Error(`Item ${n + 1} is not valid Unicode.`);
    map.set(key, value);
  }
  return Object.fromEntries(map);
}

/** The keys that were added, removed or given another value. */
export function changedKeys(before: Pairs, after: Pairs): string[] {
  const [one, other] = [new Map(before), new Map(after)];
  return [...new Set([...one.keys(), ...other.keys()])].filter((key) => one.get(key) !== other.get(key));
}

/** `mine`, with those changes of `theirs` that are to keys which I have left as in `base`. */
export function merged(base: Pairs, mine: Pairs, theirs: Pairs): Pairs {
  const taken = new Set(changedKeys(base, theirs));
  for (const key of changedKeys(base, mine)) taken.delete(key);
  return [...mine.filter(([key]) => !taken.has(key)), ...theirs.filter(([key]) => taken.has(key))];
}
