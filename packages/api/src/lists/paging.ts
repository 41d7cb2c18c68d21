import {
  compareFields,
  compareItems,
  compileFilter,
  type FilterSubject,
  type Order,
  type OrderField,
  orderBy,
  pageToken,
  quote,
  SteppeError,
} from "@steppe/model";
import type { QueryOptions } from "@steppe/proto";
import type { HeapGuard } from "@steppe/server";
import type { StateView } from "@steppe/state";
import { SmallestItems } from "./smallest-items.ts";
import type { Sorted } from "./sorted-rows.ts";

export interface Page<T> {
  readonly items: T[];
  /** The token for the next page, which identifies its first item. Empty on the last page. */
  readonly next: string;
}

/** How a list is filtered and sorted. The sort fields must be equal in a row and in the item it is built from. */
export interface Paging<Row> {
  /** The schema that `?filter=` expressions are evaluated against. A string names a protobuf message. */
  readonly filter: string | ((view: StateView) => FilterSubject<never>);
  readonly order: Order<Row> | ((query: QueryOptions) => Order<Row>);
  /** Descending, unless the query asks for the reverse. */
  readonly newestFirst?: true;
}

/** Items that are `Sorted` must be so in the order of the list. Then only those up to the end of the page are visited. */
export type Pager = <Item, Row = Item>(
  items: Iterable<Item> | Sorted<Item>,
  options?: PageOptions<Item, Row>,
) => Page<Row>;

export interface PageOptions<Item, Row> {
  readonly where?: (item: Item) => boolean;
  /** Maps an item to the object that is filtered and sorted. Default: the item itself. */
  readonly seen?: (item: Item) => object;
  /** Builds the row for an item, and is called only for items on the page. Default: the item itself. */
  readonly row?: (item: Item) => Row;
}

/** Sorts oldest first, or by ID if the query has a prefix, as in Nomad. */
export function chronological({ Prefix }: QueryOptions): Order<{ Namespace: string; ID: string; CreateIndex: number }> {
  return Prefix === "" ? orderBy("CreateIndex", "ID") : orderBy("Namespace", "ID");
}

export function orderOf<Row>(
  paging: Paging<Row> | false,
  query: QueryOptions,
): { order: Order<Row>; isDescending: boolean } {
  const { order = [], newestFirst = false } = paging || {};
  return { order: typeof order === "function" ? order(query) : order, isDescending: query.Reverse !== newestFirst };
}

/**
 * Returns a function that applies the query's filter, order, page token and page size to items. It is built once per
 * request, and a blocking query may run it repeatedly. The token names the first item of a page, so adding or deleting
 * an item between two pages does not skip or repeat any other item. Throws `invalid` for a malformed filter or token.
 * The function throws `refused` if the heap has no room for the rows.
 */
export function createPager(
  query: QueryOptions,
  paging: Paging<never> | false,
  view: StateView,
  heap?: HeapGuard,
): Pager {
  if (!paging)
    return (items, { where = () => true, row = itself } = {}) => ({
      items: rowsOf([...("from" in items ? items.from() : items)].filter(where), row, heap),
      next: "",
    });
  const subject = typeof paging.filter === "string" ? { message: paging.filter } : paging.filter(view);
  const filter = query.Filter === "" ? undefined : compileFilter<never>(query.Filter, subject);
  const { order, isDescending } = orderOf(paging, query);
  const direction = isDescending ? -1 : 1;
  const from = query.NextToken === "" ? undefined : parseToken(query.NextToken, order);
  const size = query.PerPage > 0 ? query.PerPage : Number.POSITIVE_INFINITY;

  return <Item, Row>(items: Iterable<Item> | Sorted<Item>, options: PageOptions<Item, Row> = {}) => {
    const { where, row = itself } = options;
    const seen = (options.seen ?? itself) as (item: Item) => never;
    const passes = filter && ((item: Item) => filter(seen(item)));
    const isReached = (item: Item) => from === undefined || direction * compareToToken(seen(item), from, order) >= 0;
    const belongs = (item: Item) => isReached(item) && where?.(item) !== false;
    const found =
      "from" in items
        ? first(items.from(isReached, isDescending), size + 1, where, passes)
        : smallest(items, size + 1, (a, b) => direction * compareItems(seen(a), seen(b), order), belongs, passes);
    const next = found.length > size ? found.pop() : undefined;
    return { items: rowsOf(found, row, heap), next: next === undefined ? "" : pageToken(seen(next), order) };
  };
}

/** Rows between two checks of the heap. A page of at most this size is never refused. */
const CHECK_EVERY = 100;

function rowsOf<Item, Row>(items: readonly Item[], row: (item: Item) => Row, heap: HeapGuard | undefined): Row[] {
  return items.map((item, i) => {
    if (i > 0 && i % CHECK_EVERY === 0) heap?.check("list");
    return row(item);
  });
}

const itself = (item: unknown): never => item as never;

type Test<T> = (item: T) => boolean;

/** The first `limit` matching items of an already sorted sequence. */
export function first<T>(items: Iterable<T>, limit: number, belongs?: Test<T>, passes?: Test<T>): T[] {
  const found: T[] = [];
  for (const item of items) {
    if (belongs?.(item) !== false && passes?.(item) !== false && found.push(item) === limit) break;
  }
  return found;
}

function smallest<T>(
  items: Iterable<T>,
  limit: number,
  compare: (a: T, b: T) => number,
  belongs: Test<T>,
  passes?: Test<T>,
): T[] {
  const found = new SmallestItems(limit, compare);
  for (const item of items) {
    // The filter is the most expensive test, so skip it for items that sort beyond the page.
    if (belongs(item) && !found.isBeyond(item) && passes?.(item) !== false) found.add(item);
  }
  return found.sorted();
}

type Token = readonly (string | number)[];

function parseToken<T>(text: string, order: Order<T>): Token {
  const parts = text.split(".");
  const last = order.length - 1;
  // Only the last field may contain dots, so join any extra parts back into it.
  const fields = parts.length > order.length ? [...parts.slice(0, last), parts.slice(last).join(".")] : parts;
  return fields.map((field, i) => ((order[i] as OrderField<T>).kind === "number" ? indexOf(field, text) : field));
}

function indexOf(field: string, token: string): number {
  if (/^\d+$/.test(field)) return Number(field);
  throw new SteppeError("invalid", `Invalid next_token ${quote(token)}: it belongs to a different list or sort order`);
}

/** A token with fewer fields than the order is a prefix: it compares equal to all items with those fields. */
function compareToToken<T>(item: T, token: Token, order: Order<T>): number {
  for (let i = 0; i < token.length; i++) {
    const difference = compareFields((order[i] as OrderField<T>).of(item), token[i] as string | number);
    if (difference !== 0) return difference;
  }
  return 0;
}
