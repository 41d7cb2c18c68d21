import { orAborted, within } from "@steppe/concurrency";
import { noQuorum } from "@steppe/log";
import { type Call, type Clock, SteppeError, type Steps } from "@steppe/model";
import { type QueryMeta, QueryOptions } from "@steppe/proto";
import { DigestMismatchError, type StateView, type TableName } from "@steppe/state";
import { blockingQuery, type Found } from "../watch/blocking-query.ts";
import type { WatchKey } from "../watch/watches.ts";
import { type CutOff, refuseIfCutOff } from "./cut-off.ts";
import type { Replica } from "./replica.ts";
import { inSlices } from "./slices.ts";

export interface Answer<T> {
  readonly value: T;
  readonly meta: QueryMeta;
}

export interface Reader {
  readonly view: StateView;
  readonly clock: Clock;
  /**
   * Serves a read at the consistency that `query` requests. With `MinQueryIndex`, blocks until `key` has changed after
   * that index. Rejects with `no-quorum` if the log cannot confirm that this replica is up to date, or if the
   * query waits while the server is cut off.
   */
  read<T>(
    query: QueryOptions | undefined,
    call: Call,
    key: WatchKey | readonly WatchKey[],
    find: (view: StateView) => Found<T>,
  ): Promise<Answer<T>>;
  /**
   * Runs an expensive read in time slices, between which other requests are served. No entries are applied meanwhile,
   * so the view is stable. Has the consistency of a default read.
   */
  readLong<T>(call: Call, find: (view: StateView) => Steps<T>): Promise<T>;
}

/** The read result for one object, last modified at `index`. If the object is missing, its table's indexes are used. */
export function foundAt<T>(
  { indexes }: Pick<StateView, "indexes">,
  table: Parameters<StateView["indexes"]["changedAt"]>[0],
  index: number | undefined,
  value: T,
): Found<T> {
  return { changedAt: index ?? indexes.deletedAt(table), index: index ?? indexes.changedAt(table), value };
}

/** The read result for a value that counts as changed whenever any of `tables` changes. */
export function foundIn<T>({ indexes }: StateView, tables: readonly TableName[], value: T): Found<T> {
  const index = Math.max(0, ...tables.map((table) => indexes.changedAt(table)));
  return { changedAt: index, index, value };
}

/** The parts of a replica that a reader needs: the state, and the means to check its freshness. */
export type ReadReplica = Pick<Replica, "view" | "watches" | "freshness"> & {
  readonly log: Pick<Replica["log"], "lastIndexHere" | "silenceMs">;
  readonly proposer: Pick<Replica["proposer"], "barrier" | "latencyMs">;
  readonly applier: Pick<Replica["applier"], "durableIndex" | "failure" | "waitFor" | "hold">;
};

/** A read replica has no `cutOff`: it exists to be read while its region is unreachable. */
export function createReader(replica: ReadReplica, clock: Clock, fraction: () => number, cutOff?: CutOff): Reader {
  const { view, watches } = replica;
  const catchUps = new CatchUps(replica, clock);
  return {
    view,
    clock,
    async read(given, call, key, find) {
      const query = given ?? QueryOptions.create();
      const { MinQueryIndex: minIndex, MaxQueryTime: maxTime } = query;
      const arrivedMs = minIndex === 0 ? 0 : clock.monotonicMs();
      if (!(query.AllowStale || isCurrent(replica, query.Consistent))) {
        await orAborted(catchUps.join(query.Consistent, call.timeoutMs), call.signal);
      }
      const look = () => notBefore(view.indexes.replacedAt, find(view));
      const blocking = () => ({ minIndex, maxTime, waitedMs: clock.monotonicMs() - arrivedMs, key, call, cutOff });
      const found = minIndex === 0 ? look() : await blockingQuery(look, blocking(), watches, clock, fraction);
      // A server whose state differs from the leader's shuts down, but meanwhile still receives calls from other
      // servers.
      if (replica.applier.failure instanceof DigestMismatchError) throw noQuorum(replica.applier.failure);
      if (found.index > replica.applier.durableIndex) await untilKept(replica, found.index, query, call, clock);
      return { value: found.value, meta: queryMeta(replica, clock, found.hashed || found.index) };
    },

    async readLong(call, find) {
      if (!isCurrent(replica, false)) await orAborted(catchUps.join(false, call.timeoutMs), call.signal);
      const { index, value } = await replica.applier.hold(async () => {
        const { index } = view;
        return { index, value: await inSlices(find(view), clock) };
      });
      if (index > replica.applier.durableIndex) await untilKept(replica, index, QueryOptions.create(), call, clock);
      return value;
    },
  };
}

/**
 * Replacing the log at index `replacedAt`, to restore a snapshot or after a loss of entries, counts as a change of
 * every object, although the objects keep their own indexes.
 */
function notBefore<T>(replacedAt: number, found: Found<T>): Found<T> {
  if (replacedAt === 0) return found;
  return { ...found, changedAt: Math.max(found.changedAt, replacedAt), index: Math.max(found.index, replacedAt) };
}

/** Whether a default read can skip catching up: the log is embedded in this process, and is fully applied. */
function isCurrent({ log, view }: ReadReplica, consistent: boolean): boolean {
  return !consistent && log.lastIndexHere === view.index;
}

interface CatchUp {
  readonly consistent: boolean;
  readonly timeoutMs: number;
  readonly done: Promise<void>;
}

/**
 * Lets the reads that arrive in one event loop turn share one catch-up request to the log, and one timer. The request
 * is sent at the end of the turn, so it starts after each of those reads arrived.
 */
class CatchUps {
  readonly #replica: ReadReplica;
  readonly #clock: Clock;
  #gathering: CatchUp[] = [];

  constructor(replica: ReadReplica, clock: Clock) {
    this.#replica = replica;
    this.#clock = clock;
  }

  /** Resolves once this replica has applied every entry that was in the log at the time of the call. */
  join(consistent: boolean, timeoutMs: number): Promise<void> {
    const gathering = this.#gathering.find((it) => it.consistent === consistent && it.timeoutMs === timeoutMs);
    if (gathering !== undefined) return gathering.done;
    const ask = () => catchUp(this.#replica, consistent, stretched(this.#replica, timeoutMs), this.#clock);
    if (this.#clock.afterTurn === undefined) return ask();
    const { promise: done, resolve } = Promise.withResolvers<void>();
    const begun: CatchUp = { consistent, timeoutMs, done };
    this.#gathering.push(begun);
    this.#clock.afterTurn(() => {
      this.#gathering = this.#gathering.filter((it) => it !== begun);
      resolve(ask());
    });
    return done;
  }
}

/** The parts of a replica that `catchUp` needs. */
export type CatchUpReplica = Pick<ReadReplica, "proposer" | "freshness"> & {
  readonly log: Pick<Replica["log"], "silenceMs">;
  readonly applier: Pick<Replica["applier"], "waitFor">;
};

const BEHIND = "this server is overloaded or still starting, and has not applied the latest writes; try again";

/** Waits until this replica has applied every entry now in the log. Rejects with `no-quorum` after `timeoutMs`. */
export async function catchUp(
  { log, proposer, freshness, applier }: CatchUpReplica,
  consistent: boolean,
  timeoutMs: number,
  clock: Clock,
): Promise<void> {
  refuseIfCutOff(log);
  await caughtUpWithin(timeoutMs, clock, async (late) => {
    const index = consistent ? await proposer.barrier(late) : await freshness.lastIndex(late);
    // The log has answered, so it has a leader. The code still makes callers try another server.
    await applier.waitFor(index, late).catch((cause: unknown) => {
      throw late.aborted ? new SteppeError("no-quorum", BEHIND, { cause }) : cause;
    });
  });
}

/** A client's timeout for catching up. On a slow log, a read may wait for another read's barrier and then for its own. */
export function stretched({ proposer }: Pick<ReadReplica, "proposer">, timeoutMs: number): number {
  return timeoutMs + 3 * proposer.latencyMs();
}

/** How long a stale read waits for its result to be durable. It then responds anyway, in case the disk has stalled. */
const STALE_WAIT_MS = 50;

/** Waits until `index` is durable on this server, so that the index that clients see never goes backwards. */
async function untilKept(
  { applier }: ReadReplica,
  index: number,
  { AllowStale }: QueryOptions,
  call: Call,
  clock: Clock,
): Promise<void> {
  const kept = caughtUpWithin(AllowStale ? STALE_WAIT_MS : call.timeoutMs, clock, (late) =>
    applier.waitFor(index, late),
  );
  await (AllowStale ? kept.catch(() => undefined) : kept);
}

/** Rejects with `no-quorum` if `work` fails or exceeds `ms`. The signal passed to `work` aborts at that timeout. */
async function caughtUpWithin(ms: number, clock: Clock, work: (late: AbortSignal) => Promise<void>): Promise<void> {
  try {
    await within(clock, ms, () => new Error(`this server did not catch up with the log within ${ms} ms`), work);
  } catch (cause) {
    throw cause instanceof SteppeError ? cause : noQuorum(cause);
  }
}

function queryMeta({ view, log }: ReadReplica, clock: Clock, index: number): QueryMeta {
  return {
    Index: Math.max(index, 1),
    LastContact: Math.round(log.silenceMs() * 1e6),
    KnownLeader: currentLease(view, clock) !== undefined,
    NextToken: "",
    Regions: undefined,
  };
}

/**
 * Returns a filter for the namespaces that a query covers. For the wildcard `*`, those are the namespaces in which the
 * caller has at least one of the capabilities in `anyOf`.
 */
export function inNamespace(
  query: Pick<QueryOptions, "Namespace"> | undefined,
  { access }: Pick<Call, "access">,
  ...anyOf: readonly string[]
): (namespace: string) => boolean {
  const asked = namespaceOf(query);
  if (asked !== "*") return (namespace) => namespace === asked;
  return access === undefined ? () => true : (namespace) => access.allows("namespace", namespace, ...anyOf);
}

export function namespaceOf(options: { readonly Namespace: string } | undefined): string {
  return options === undefined || options.Namespace === "" ? "default" : options.Namespace;
}

/** The leader's lease, unless it has expired by this server's clock. */
export function currentLease({ lease }: Pick<StateView, "lease">, clock: Pick<Clock, "wallNs">): StateView["lease"] {
  return lease !== undefined && lease.Expires > clock.wallNs() ? lease : undefined;
}
