import type { WatchedNodes } from "@steppe/control";
import type { Call } from "@steppe/model";
import { QueryOptions } from "@steppe/proto";
import type { StateView, TableName } from "@steppe/state";
import type { Found } from "@steppe/watch";
import { weakly } from "../weakly.ts";

type Find<T> = (view: StateView) => Found<T>;

/** Different requests whose answers are kept: dashboards ask one or two. */
const KEPT_MAX = 8;

/**
 * Of one list: who asks the same of the same state has the same answer, object for object. A change wakes all who wait
 * for it, and a list of ten thousand jobs takes milliseconds to find for each, and much longer to write.
 */
export class FoundOnce {
  readonly #answers = weakly(
    () => new Map<string, { readonly access: Call["access"]; readonly found: Found<unknown> }>(),
  );
  #at = 0;

  /**
   * `find`, run once for each state. It may look at nothing but the state, the request and what the caller may do. If it
   * reads only the `tables` given, its answer also outlasts entries that change none of them, such as lease renewals.
   * If it also looks at the liveness of `nodes`, its answer lasts only as long as that does.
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
      const answers = this.#answers();
      if (this.#at !== at) answers.clear();
      this.#at = at;
      const asked = nodes === undefined ? question : `${nodes.revision} ${question}`;
      const known = answers.get(asked);
      // The rights of a token may have changed since a call that waits was let in.
      if (known !== undefined && known.access === access) return known.found as Found<T>;
      const found = find(view);
      const [oldest = ""] = answers.keys();
      if (answers.size >= KEPT_MAX) answers.delete(oldest);
      answers.set(asked, { access, found });
      return found;
    };
  }
}

/** Options that say when to answer, and not what. */
const WAITING = (({ MinQueryIndex, MaxQueryTime, AllowStale, Consistent, Forwarded, MaxStale }: QueryOptions) => ({
  MinQueryIndex,
  MaxQueryTime,
  AllowStale,
  Consistent,
  Forwarded,
  MaxStale,
}))(QueryOptions.create());
