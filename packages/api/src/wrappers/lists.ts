// Which lists can be asked of all regions, and how the regions' parts are put in one order.

import type { RegionAnswer } from "@steppe/federation";
import { own } from "@steppe/model";
import type { QueryOptions } from "@steppe/proto";
import type { RegionServices } from "@steppe/regions";
import { compareItems, type Order } from "../lists/paging.ts";

/** What rows are ordered by. */
type Field = "CreateIndex" | "ModifyIndex" | "Namespace" | "ID" | "Name" | "Path" | "ServiceName";
type Row = Readonly<Record<Field, string | number>>;

export interface RegionList {
  /** Field of the answer that holds the rows. */
  readonly rows: string;
  /** Fields that a region orders its rows by; empty where the region has an order of its own, and no pages. */
  order(query: QueryOptions): readonly Field[];
  readonly newestFirst?: true;
}

const ordered = (rows: string, ...order: readonly Field[]): RegionList => ({ rows, order: () => order });
const chronological = (rows: string): RegionList => ({
  rows,
  order: ({ Prefix }) => (Prefix === "" ? ["CreateIndex", "ID"] : ["Namespace", "ID"]),
});

type Lists = {
  readonly [Service in keyof RegionServices]?: { readonly [M in keyof RegionServices[Service]]?: RegionList };
};

/** The order is that of `services/listings.ts`. */
export const LISTS: Lists = {
  jobs: {
    list: ordered("Jobs", "Namespace", "ID"),
    statuses: { ...ordered("Jobs", "ModifyIndex", "Namespace", "ID"), newestFirst: true },
    allocations: ordered("Allocations"),
    evaluations: ordered("Evaluations"),
    deployments: ordered("Deployments"),
  },
  nodes: { list: ordered("Nodes", "ID") },
  nodePools: { list: ordered("NodePools", "Name"), nodes: ordered("Nodes"), jobs: ordered("Jobs") },
  allocations: { list: chronological("Allocations") },
  evaluations: { list: chronological("Evaluations") },
  deployments: { list: chronological("Deployments") },
  namespaces: { list: ordered("Namespaces", "Name") },
  variables: { list: ordered("Variables", "Namespace", "Path") },
  services: { list: ordered("Services", "Namespace", "ServiceName"), get: ordered("Registrations", "ID") },
  scaling: { list: ordered("Policies", "ID") },
};

export function listOf(service: keyof RegionServices, method: string): RegionList | undefined {
  return own((own(LISTS, service) ?? {}) as Readonly<Record<string, RegionList>>, method);
}

/** `<region>/<token>`: the first row of the next page, and where it is. Names of regions have no slash. */
interface PageStart {
  readonly region: string;
  readonly token: string;
}

function startOf({ NextToken }: QueryOptions): PageStart | undefined {
  const slash = NextToken.indexOf("/");
  return slash < 0 ? undefined : { region: NextToken.slice(0, slash), token: NextToken.slice(slash + 1) };
}

/** What one region is asked, so that its part holds all that a page of all regions may have of it. */
export function partOf(list: RegionList, query: QueryOptions): QueryOptions {
  const NextToken = startOf(query)?.token ?? query.NextToken;
  if (query.PerPage <= 0 || list.order(query).length === 0) return { ...query, NextToken, PerPage: 0 };
  // One was perhaps told on the page before, and one tells that there is another page.
  return { ...query, NextToken, PerPage: query.PerPage + 2 };
}

export interface MergedPage {
  readonly rows: readonly object[];
  /** Of each row. */
  readonly regions: readonly string[];
  readonly next: string;
}

interface Placed {
  readonly region: string;
  readonly row: Row;
}

/** In the order of the list; of equal rows, the region that comes first by name. */
export function mergeLists(
  list: RegionList,
  query: QueryOptions,
  parts: readonly RegionAnswer<Readonly<Record<string, unknown>>>[],
): MergedPage {
  const fields = list.order(query);
  const order: Order<Row> = fields.map((field) =>
    /Index$/.test(field)
      ? { kind: "number", of: (row) => row[field] as number }
      : { kind: "text", of: (row) => row[field] as string },
  );
  const tokenOf = (row: Row) => order.map((field) => field.of(row)).join(".");
  const start = startOf(query);
  const wasTold = ({ region, row }: Placed) =>
    start !== undefined && region < start.region && tokenOf(row) === start.token;
  const placed = parts
    .flatMap(({ region, answer }) => ((own(answer, list.rows) ?? []) as Row[]).map((row) => ({ region, row })))
    .filter((it) => !wasTold(it));
  const direction = query.Reverse === (list.newestFirst ?? false) ? 1 : -1;
  // Stable: what is equal stays in the order of the regions.
  placed.sort((a, b) => direction * compareItems(a.row, b.row, order));
  const size = query.PerPage > 0 && fields.length > 0 ? query.PerPage : placed.length;
  const next = placed[size];
  const page = placed.slice(0, size);
  return {
    rows: page.map(({ row }) => row),
    regions: page.map(({ region }) => region),
    next: next === undefined ? "" : `${next.region}/${tokenOf(next.row)}`,
  };
}
