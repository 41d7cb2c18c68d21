// Answers of all regions: each row tells its region first.

/** An object's JSON with the region that it is from. */
export function withRegion(json: string, region: string): string {
  return `{"Region":${JSON.stringify(region)}${json === "{}" ? "" : ","}${json.slice(1)}`;
}

/** A list whose rows are from these regions. `toJson` writes some of the values as a list. */
export function rowsOfRegions<T>(
  values: readonly T[],
  regions: readonly string[],
  toJson: (some: readonly T[]) => string,
): { readonly rows: readonly RegionRow<T>[]; toJson(some: readonly RegionRow<T>[]): string } {
  return {
    rows: values.map((value, i) => ({ value, region: regions[i] ?? "" })),
    toJson: (some) =>
      `[${some.map(({ value, region }) => withRegion(toJson([value]).slice(1, -1), region)).join(",")}]`,
  };
}

export interface RegionRow<T> {
  readonly value: T;
  readonly region: string;
}
