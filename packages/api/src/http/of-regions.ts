// JSON for responses that span regions: each row starts with a `Region` field.
import type { JsonList } from "./exchange.ts";

/** Inserts `Region` as the first field of an object's JSON. */
function withRegion(json: string, region: string): string {
  return `{"Region":${JSON.stringify(region)}${json === "{}" ? "" : ","}${json.slice(1)}`;
}

/** A list in which `values[i]` is labelled with `regions[i]`. */
export function rowsOfRegions<T>(
  values: readonly T[],
  regions: readonly string[],
  toJson: (value: T) => string,
): JsonList<RegionRow<T>> {
  return {
    rows: values.map((value, i) => ({ value, region: regions[i] ?? "" })),
    toJson: ({ value, region }) => withRegion(toJson(value), region),
  };
}

export interface RegionRow<T> {
  readonly value: T;
  readonly region: string;
}
