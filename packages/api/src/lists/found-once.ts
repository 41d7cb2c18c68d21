import type { Call } from "@steppe/model";
import { QueryOptions } from "@steppe/proto";
import type { Found, WatchedNodes } from "@steppe/server";
import type { StateView, TableName } from "@steppe/state";

type Find<T> = (view: StateView) => Found<T>;

/** How many distinct requests have their results cached. Dashboards send only one or two per list. */
const KEPT_MAX = 8;

/**
 * Caches the results of one list method, so that identical requests on the same state share the same objects. A change
 * wakes all blocking queries at once, and a list of ten thousand jobs takes milliseconds to build and much longer to
 * serialize.
 */
export class FoundOnce {
  /** Each result is held weakly on its own, so that a garbage collection during one request frees the others. */
  readonly #answers = new Map<string, { readonly access: Call["access"]; readonly found: WeakRef<Found<unknown>> }>();
  #at = 0;

  /**
   * Wraps `find` so that it runs once per state. `find` may depend only on the state, the request and the caller's
   * permissions. If it reads only the given `tables`, the result survives entries that change none of them, such as
   * lease renewals. If it also depends on the liveness of `nodes`, a change of liveness invalidates the result.
   */
  of<T>(
    request: { readonly Query: QueryOptions | undefined },
    { access }: Pick<Call, "access">,
    find: Find<T>,
    tables?: readonly TableName[],
    nodes?: Pick<WatchedNodes, "revision">,
  ): Find<T> {
    const question = JSON.stringify({ ...request, Query: { ...request.Query, ...WAITING } });
    return (view) => {
      const at = tables === undefined ? view.index : Math.max(...tables.map((it) => view.indexes.changedAt(it)));
      const answers = this.#answers;
      if (this.#at !== at) answers.clear();
      this.#at = at;
      const asked = nodes === undefined ? question : `${nodes.revision} ${question}`;
      const known = answers.get(asked);
      // Compare `access` too: the same token's permissions may have changed since a blocking query was authorized.
      const cached = known?.access === access ? known?.found.deref() : undefined;
      if (cached !== undefined) return cached as Found<T>;
      const found = find(view);
      const [oldest = ""] = answers.keys();
      if (answers.size >= KEPT_MAX) answers.delete(oldest);
      answers.set(asked, { access, found: new WeakRef(found) });
      return found;
    };
  }
}

/** Resets the options that affect only when a read returns, so that they are not part of the cache key. */
const WAITING = (({ MinQueryIndex, MaxQueryTime, AllowStale, Consistent, Forwarded, MaxStale }: QueryOptions) => ({
  MinQueryIndex,
  MaxQueryTime,
  AllowStale,
  Consistent,
  Forwarded,
  MaxStale,
}))(QueryOptions.create());
