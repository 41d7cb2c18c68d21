export function sum(values: readonly number[]): number {
  return values.reduce((total, value) => total + value, 0);
}

/** The size of the smallest majority. */
export function majorityOf(members: number): number {
  return Math.floor(members / 2) + 1;
}
