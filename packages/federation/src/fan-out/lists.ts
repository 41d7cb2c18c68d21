// Merges the list responses of all regions into one sorted, paginated list.
import { type Call, compareItems, type Order, pageToken } from "@steppe/model";
import type { QueryMeta, QueryOptions } from "@steppe/proto";
import { type Ask, askRegions, metaOf, type RegionsAsked, type WithMeta } from "./ask-regions.ts";

export interface MergedList<Response, Row> {
  rowsOf(response: Response): readonly Row[];
  /** The sort order. Empty for an unpaginated list, whose rows stay in each region's own order. */
  readonly order: Order<Row>;
  readonly isDescending: boolean;
}

/** Returns one page. Rows that compare equal are ordered by region name. */
export async function listAllRegions<Response extends WithMeta, Row>(
  regions: RegionsAsked,
  query: QueryOptions,
  call: Call,
  ask: Ask<Response>,
  { rowsOf, order, isDescending }: MergedList<Response, Row>,
): Promise<{ readonly rows: Row[]; readonly Meta: QueryMeta }> {
  // `NextToken` is `<region>/<token>`, and identifies the first row of the page. Region names contain no slash.
  const slash = query.NextToken.indexOf("/");
  const [firstRegion, NextToken] = [query.NextToken.slice(0, Math.max(slash, 0)), query.NextToken.slice(slash + 1)];
  const isPaged = query.PerPage > 0 && order.length > 0;
  // Fetch two extra rows: the first may have been on the previous page, and the last shows that another page follows.
  const found = await askRegions(regions, { ...query, NextToken, PerPage: isPaged ? query.PerPage + 2 : 0 }, call, ask);
  const all = found.responses
    .flatMap(({ region, response }) => rowsOf(response).map((row) => ({ region, row })))
    .filter(({ region, row }) => region >= firstRegion || pageToken(row, order) !== NextToken)
    .sort((a, b) => (isDescending ? -1 : 1) * compareItems(a.row, b.row, order));
  const page = isPaged ? all.slice(0, query.PerPage) : all;
  const next = all[page.length];
  const ofRows = page.map(({ region }) => region);
  const Meta = metaOf(found, ofRows, next && `${next.region}/${pageToken(next.row, order)}`);
  return { rows: page.map(({ row }) => row), Meta };
}
