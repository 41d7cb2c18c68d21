import { QueryOptions } from "@steppe/proto";
import { State } from "@steppe/state";
import fc from "fast-check";
import { describe, expect, test } from "vitest";
import { createPager, type Paging } from "./paging.ts";
import { SortedRows } from "./sorted-rows.ts";

interface Item {
  readonly ID: string;
  readonly Namespace: string;
  readonly CreateIndex: number;
}

const item = fc.record({
  // Dots and dashes could confuse token parsing. The last two characters sort differently in UTF-16.
  ID: fc.string({ unit: fc.constantFrom("a", "b", ".", "-", "\u{1f600}", "\uffee"), minLength: 1, maxLength: 3 }),
  Namespace: fc.constantFrom("team", "team-a", "t"),
  CreateIndex: fc.nat({ max: 120 }),
});

const items = fc.uniqueArray(item, { selector: (it) => `${it.Namespace} ${it.ID}`, maxLength: 300 });

const byName: Paging<Item> = {
  filter: "Evaluation",
  order: [
    { kind: "text", of: (it) => it.Namespace },
    { kind: "text", of: (it) => it.ID },
  ],
};

const byAge: Paging<Item> = {
  filter: "Evaluation",
  order: [
    { kind: "number", of: (it) => it.CreateIndex },
    { kind: "text", of: (it) => `${it.ID}/${it.Namespace}` },
  ],
};

const listing = fc.constantFrom(byName, byAge);

const state = new State();
const pager = (query: QueryOptions, paging: Paging<Item>) => createPager(query, paging, state);

function options(fields: Partial<QueryOptions>): QueryOptions {
  return QueryOptions.create(fields);
}

/** Collects the items of all pages, and calls `between` before each next page. */
function walk(items: Item[], listing: Paging<Item>, query: QueryOptions, between: () => void = () => {}): Item[] {
  const seen: Item[] = [];
  let NextToken = "";
  for (let pages = 0; pages <= 1_000; pages++) {
    const page = pager(options({ ...query, NextToken }), listing)(items);
    expect(page.items.length).toBeLessThanOrEqual(query.PerPage);
    seen.push(...page.items);
    if (page.next === "") return seen;
    NextToken = page.next;
    between();
  }
  throw new Error("pages without end");
}

describe("pager", () => {
  test("pages add up to the whole list in order, for any size, direction and filter", () => {
    const filter = fc.constantFrom("", "Namespace == team", "CreateIndex != 7", "ID contains a");
    fc.assert(
      fc.property(items, listing, fc.integer({ min: 1, max: 40 }), fc.boolean(), filter, (...args) => {
        const [all, listing, PerPage, Reverse, Filter] = args;
        const whole = pager(options({ Reverse, Filter }), listing)(all);
        expect(whole.next).toBe("");
        expect(walk(all, listing, options({ PerPage, Reverse, Filter }))).toEqual(whole.items);
        const forward = pager(options({ Filter }), listing)(all).items;
        expect(whole.items).toEqual(Reverse ? [...forward].reverse() : forward);
      }),
    );
  });

  test("presorted items give the same pages and tokens", () => {
    const filter = fc.constantFrom("", "Namespace == team", "CreateIndex != 7");
    fc.assert(
      fc.property(items, listing, fc.integer({ min: 1, max: 40 }), fc.boolean(), filter, (...args) => {
        const [all, listing, PerPage, Reverse, Filter] = args;
        const inOrder = pager(options({}), listing)(all).items;
        const sorted = new SortedRows(all, (a, b) => inOrder.indexOf(a) - inOrder.indexOf(b));
        const where = (it: Item) => it.CreateIndex % 5 !== 0;
        let NextToken = "";
        do {
          const page = pager(options({ PerPage, Reverse, Filter, NextToken }), listing);
          const expected = page(all, { where });
          expect(page(sorted, { where })).toEqual(expected);
          NextToken = expected.next;
        } while (NextToken !== "");
      }),
    );
  });

  test.each([false, true])("a middle page of sorted items visits few other items (reverse: %s)", (Reverse) => {
    const all = Array.from({ length: 10_000 }, (_, CreateIndex) => ({ ID: "a", Namespace: "t", CreateIndex }));
    const sorted = new SortedRows<Item>(all, (a, b) => a.CreateIndex - b.CreateIndex);
    const looked = new Set<Item>();
    const seen = (it: Item) => looked.add(it) && it;
    const page = pager(options({ PerPage: 10, Reverse, NextToken: "5000" }), byAge)(sorted, { seen });
    expect(page.items[0]?.CreateIndex).toBe(5000);
    expect(looked.size).toBeLessThan(30);
  });

  test("remaining items are listed exactly once when others are added or deleted between pages", () => {
    fc.assert(
      fc.property(items, items, listing, fc.integer({ min: 1, max: 20 }), fc.boolean(), (...args) => {
        const [all, others, listing, PerPage, Reverse] = args;
        const name = (it: Item) => `${it.Namespace} ${it.ID}`;
        const known = new Set(all.map(name));
        const coming = others.filter((it) => !known.has(name(it)));
        const [going, staying] = [all.filter((_, i) => i % 2 === 0), all.filter((_, i) => i % 2 === 1)];
        const live = [...all];
        const seen = walk(live, listing, options({ PerPage, Reverse }), () => {
          const gone = going.pop();
          if (gone !== undefined) live.splice(live.indexOf(gone), 1);
          const come = coming.pop();
          if (come !== undefined) live.push(come);
        });
        const count = new Map<string, number>();
        for (const it of seen) count.set(name(it), (count.get(name(it)) ?? 0) + 1);
        for (const it of staying) expect(count.get(name(it))).toBe(1);
        for (const times of count.values()) expect(times).toBe(1);
      }),
    );
  });

  test("namespaces with a common prefix are sorted by name, not by the joined token", () => {
    const all = ["team-a", "team"].map((Namespace) => ({ ID: "x", Namespace, CreateIndex: 1 }));
    expect(pager(options({ PerPage: 1 }), byName)(all).next).toBe("team-a.x");
  });

  test("a token that is only a number starts the page at that number", () => {
    const all = [9, 10, 102].map((CreateIndex) => ({ ID: "x", Namespace: "t", CreateIndex }));
    const page = pager(options({ NextToken: "10" }), byAge)(all);
    expect(page.items.map((it) => it.CreateIndex)).toEqual([10, 102]);
  });

  test("a token from another list is rejected", () => {
    expect(() => pager(options({ NextToken: "team.x" }), byAge)).toThrow(/^Invalid next_token "team.x"/);
  });

  test("a malformed filter is rejected before anything is listed", () => {
    expect(() => pager(options({ Filter: "ID" }), byName)).toThrow(/failed to read filter expression/);
  });

  test("items excluded by `where` do not count towards the page size", () => {
    const all = [1, 2, 3].map((CreateIndex) => ({ ID: "x", Namespace: "t", CreateIndex }));
    const page = pager(options({ PerPage: 1 }), byAge)(all, { where: (it) => it.CreateIndex !== 1 });
    expect(page).toEqual({ items: [all[1]], next: "3.x/t" });
  });
});
