// A change may wake thousands of queries for one list. The list must not be rebuilt and serialized for each of them.
import { QueryOptions } from "@steppe/proto";
import { State, type StateView, type TableName } from "@steppe/state";
import { expect, test } from "vitest";
import { FoundOnce } from "./found-once.ts";

function asker() {
  const once = new FoundOnce();
  let found = 0;
  const find = () => ({ changedAt: 1, index: 1, value: ++found });
  const ask = (view: StateView, query: Partial<QueryOptions>, access?: object) =>
    once.of({ Query: QueryOptions.create(query) }, { access: access as never }, find)(view).value;
  return ask;
}

test("a list is built once per state, whatever index its queries wait for", () => {
  const ask = asker();
  const view = new State();
  const indexes = [0, 5, 1_000_000];
  expect(indexes.map((MinQueryIndex) => ask(view, { MinQueryIndex, MaxQueryTime: MinQueryIndex }))).toEqual([1, 1, 1]);
  const later = Object.assign(new State(), { index: 7 });
  expect(indexes.map((MinQueryIndex) => ask(later, { MinQueryIndex }))).toEqual([2, 2, 2]);
});

test("a different query or different permissions get a separate result", () => {
  const ask = asker();
  const view = new State();
  const [reader, other] = [{}, {}];
  expect([ask(view, {}, reader), ask(view, { Prefix: "a" }, reader), ask(view, {}, other)]).toEqual([1, 2, 3]);
  expect(ask(view, { Prefix: "a" }, reader)).toBe(2);
});

test("a list with known tables is rebuilt only when one of them changes", () => {
  const [once, view] = [new FoundOnce(), new State()];
  let found = 0;
  const find = once.of({ Query: undefined }, {}, () => ({ changedAt: 1, index: 1, value: ++found }), ["jobs"]);
  const after = (table: TableName, index: number) => {
    view.indexes.change(table, index);
    return find(Object.assign(view, { index })).value;
  };
  expect([after("jobs", 1), after("nodes", 2), after("jobs", 3)]).toEqual([1, 1, 2]);
});
