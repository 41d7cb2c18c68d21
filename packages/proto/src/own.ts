// Maps whose keys users choose: names of groups and tasks, metadata, variables, labels. A plain object answers to keys
// that nobody put there (`constructor`, `toString`) and takes `__proto__` for something else, so all reading and
// writing by such a key goes through these two. `test/conventions` finds what does not.
//
// Literals with a computed key, spreading and `Object.fromEntries` need no help: they define what they are given.

/** What the map itself has under this key. */
export function own<T>(map: Readonly<Record<string, T>> | undefined, key: string): T | undefined {
  return map !== undefined && Object.hasOwn(map, key) ? map[key] : undefined;
}

export function setOwn<T>(map: Record<string, T>, key: string | number, value: NoInfer<T>): void {
  if (key !== "__proto__") map[key] = value;
  else Object.defineProperty(map, key, { value, writable: true, enumerable: true, configurable: true });
}
