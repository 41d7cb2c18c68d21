import { compareText } from "../text/go-text.ts";

/**
 * The order of a list, and with it the tokens that continue it: `<field>.<field>`, compared field by
 * field. A number orders by value. Only the last field may contain a dot.
 */
export type Order<T> = readonly OrderField<T>[];

export type OrderField<T> =
  | { readonly kind: "text"; readonly of: (item: T) => string }
  | { readonly kind: "number"; readonly of: (item: T) => number };

/** What the API orders lists by. Each has a function of its own, which V8 runs faster than `row[name]`. */
const FIELDS = {
  AccessorID: { kind: "text", of: (row: Ordered) => row.AccessorID },
  CreateIndex: { kind: "number", of: (row: Ordered) => row.CreateIndex },
  ID: { kind: "text", of: (row: Ordered) => row.ID },
  ModifyIndex: { kind: "number", of: (row: Ordered) => row.ModifyIndex },
  Name: { kind: "text", of: (row: Ordered) => row.Name },
  Namespace: { kind: "text", of: (row: Ordered) => row.Namespace },
  Path: { kind: "text", of: (row: Ordered) => row.Path },
  ServiceName: { kind: "text", of: (row: Ordered) => row.ServiceName },
} as const;

type Ordered = Record<"AccessorID" | "ID" | "Name" | "Namespace" | "Path" | "ServiceName", string> &
  Record<"CreateIndex" | "ModifyIndex", number>;

export function orderBy<Field extends keyof Ordered>(...fields: Field[]): Order<Pick<Ordered, NoInfer<Field>>> {
  return fields.map((field) => FIELDS[field] as OrderField<Pick<Ordered, Field>>);
}

/** The token of the page that begins with this item. */
export function pageToken<T>(item: T, order: Order<T>): string {
  return order.map((field) => field.of(item)).join(".");
}

export function compareItems<T>(a: T, b: T, order: Order<T>): number {
  for (const field of order) {
    const difference = compareFields(field.of(a), field.of(b));
    if (difference !== 0) return difference;
  }
  return 0;
}

export function compareFields(a: string | number, b: string | number): number {
  return typeof a === "number" && typeof b === "number" ? a - b : compareText(String(a), String(b));
}
