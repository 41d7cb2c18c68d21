/** For callers without types: a misspelled option would silently do nothing. */
export function rejectUnknownOptions(options: object, known: readonly string[]): void {
  const unknown = Object.keys(options).find((name) => !known.includes(name));
  if (unknown !== undefined) throw new Error(`unknown option ${unknown}: expected one of ${known.join(", ")}`);
}
