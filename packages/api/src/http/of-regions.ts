// JSON for responses that span regions: each row starts with a `Region` field.

/** Inserts `Region` as the first field of an object's JSON. */
function withRegion(json: string, region: string): string {
  return `{"Region":${JSON.stringify(region)}${json === "{}" ? "" : ","}${json.slice(1)}`;
}

/** A list in which `values[i]` is labelled with `regions[i]`. `toJson` serializes values as a JSON array. */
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
