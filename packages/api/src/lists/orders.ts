// The large tables in the orders of their lists, so that a page or a prefix costs no scan.
import { compareText } from "@steppe/model";
import type { Deployment, Evaluation, Job, QueryOptions, Variable } from "@steppe/proto";
import { namespaceOf } from "@steppe/server";
import type { AllocationView, DeploymentView, Indexed, IndexKind, JobView, StateView } from "@steppe/state";
import { ByInitials, INITIALS } from "./initials.ts";
import { first } from "./paging.ts";
import { comparePrefix, type Range, type Sorted, SortedRows, within } from "./sorted-rows.ts";

export interface Named {
  readonly Namespace: string;
  readonly CreateIndex: number;
}

type Order<Row> = IndexKind<Row, SortedRows<Row>>;

const sortedBy =
  <Row>(compare: (a: Row, b: Row) => number): Order<Row> =>
  (rows) =>
    new SortedRows(rows, compare);

/** The orders of one table, whose rows hold the items that a list shows. */
export class Orders<Row, Item extends Named> {
  readonly #tableOf: (view: StateView) => Indexed<Row>;
  readonly #itemOf: (row: Row) => Item;
  readonly #nameOf: (item: Item) => string;
  readonly #byName: Order<Row>;
  readonly #byInitials: IndexKind<Row, ByInitials<Row>>;
  readonly #byAge: Order<Row>;

  constructor(tableOf: (view: StateView) => Indexed<Row>, itemOf: (row: Row) => Item, nameOf: (item: Item) => string) {
    this.#tableOf = tableOf;
    this.#itemOf = itemOf;
    this.#nameOf = nameOf;
    const name = (row: Row) => nameOf(itemOf(row));
    const byName = (a: Row, b: Row) =>
      compareText(itemOf(a).Namespace, itemOf(b).Namespace) || compareText(name(a), name(b));
    this.#byName = sortedBy(byName);
    this.#byInitials = (rows) => new ByInitials(rows, name, byName);
    this.#byAge = sortedBy((a, b) => itemOf(a).CreateIndex - itemOf(b).CreateIndex || compareText(name(a), name(b)));
  }

  /** The rows of a namespace, or of all for `*`, whose names have a prefix. Sorted by namespace and name. */
  withPrefix(view: StateView, namespace: string, prefix: string): Sorted<Row> {
    const sorted = this.#around(view, prefix);
    return namespace === "*" && prefix === "" ? sorted : within(sorted, this.#ranges(sorted, namespace, prefix));
  }

  /** At least the rows that the query asks for, in the order that `chronological` of `paging.ts` gives it. */
  chronological(view: StateView, query: Pick<QueryOptions, "Namespace" | "Prefix">): Sorted<Row> {
    if (query.Prefix !== "") return this.withPrefix(view, namespaceOf(query), query.Prefix);
    return this.#tableOf(view).indexed(this.#byAge);
  }

  /** The `limit` smallest names with a prefix, of each namespace that is asked for. */
  firstNames(
    view: StateView,
    namespace: string,
    prefix: string,
    limit: number,
    where: (item: Item) => boolean,
  ): string[] {
    const sorted = this.#around(view, prefix);
    return this.#ranges(sorted, namespace, prefix)
      .flatMap((range) => first(within(sorted, [range]).from(), limit, (row) => where(this.#itemOf(row))))
      .map((row) => this.#nameOf(this.#itemOf(row)));
  }

  /** At least the rows with the prefix, by namespace and name. */
  #around(view: StateView, prefix: string): Sorted<Row> {
    const table = this.#tableOf(view);
    return prefix.length < INITIALS ? table.indexed(this.#byName) : table.indexed(this.#byInitials).around(prefix);
  }

  #ranges(sorted: Sorted<Row>, asked: string, prefix: string): Range<Row>[] {
    return (asked === "*" ? this.#namespaces(sorted) : [asked]).map((namespace) => (row) => {
      const item = this.#itemOf(row);
      return compareText(item.Namespace, namespace) || comparePrefix(this.#nameOf(item), prefix);
    });
  }

  /** Taken from the rows, which may outlive their namespace. */
  #namespaces(sorted: Sorted<Row>): string[] {
    const found: string[] = [];
    for (;;) {
      const last = found.at(-1);
      const [next] = sorted.from((row) => last === undefined || compareText(this.#itemOf(row).Namespace, last) > 0);
      if (next === undefined) return found;
      found.push(this.#itemOf(next).Namespace);
    }
  }
}

export const jobOf = ({ job }: JobView): Job => job;
export const deploymentOf = ({ deployment }: DeploymentView): Deployment => deployment;
const itself = <T>(row: T): T => row;
const idOf = ({ ID }: { readonly ID: string }) => ID;

export const JOBS: Orders<JobView, Job> = new Orders((view) => view.jobs, jobOf, idOf);
export const DEPLOYMENTS: Orders<DeploymentView, Deployment> = new Orders(
  (view) => view.deployments,
  deploymentOf,
  idOf,
);
export const EVALUATIONS: Orders<Evaluation, Evaluation> = new Orders(
  (view) => view.evaluations,
  itself<Evaluation>,
  idOf,
);
export const ALLOCATIONS: Orders<AllocationView, AllocationView> = new Orders(
  (view) => view.allocations,
  itself<AllocationView>,
  idOf,
);
export const VARIABLES: Orders<Variable, Variable> = new Orders(
  (view) => view.variables,
  itself<Variable>,
  ({ Path }) => Path,
);

export function compareJobs({ job: a }: JobView, { job: b }: JobView): number {
  return compareText(a.Namespace, b.Namespace) || compareText(a.ID, b.ID);
}

export const jobsByChange: Order<JobView> = sortedBy(
  (a, b) => a.job.ModifyIndex - b.job.ModifyIndex || compareJobs(a, b),
);
