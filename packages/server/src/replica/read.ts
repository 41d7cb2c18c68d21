import { noQuorum } from "@steppe/log";
import { type Call, type Clock, orAborted, SteppeError, type Steps, within } from "@steppe/model";
import { type QueryMeta, QueryOptions } from "@steppe/proto";
import { DigestMismatchError, type StateView, type TableName } from "@steppe/state";
import { blockingQuery, type Found, type WatchKey } from "@steppe/watch";
import { refuseIfCutOff } from "./cut-off.ts";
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
   * Answers a read as fresh as its options ask, blocking until the key changed after
   * MinQueryIndex. Rejects with `no-quorum` when the log cannot say how fresh this replica is.
   */
  read<T>(
    query: QueryOptions | undefined,
    call: Call,
    key: WatchKey | readonly WatchKey[],
    find: (view: StateView) => Found<T>,
  ): Promise<Answer<T>>;
  /**
   * What takes long to find, in turns with what others ask for. The view stays as it is meanwhile. As fresh as a
   * default read.
   */
  readLong<T>(call: Call, find: (view: StateView) => Steps<T>): Promise<T>;
}

/** One thing as it was last changed at `index`; undefined when it is not there, which its table changed last. */
export function foundAt<T>(
  { indexes }: Pick<StateView, "indexes">,
  table: Parameters<StateView["indexes"]["changedAt"]>[0],
  index: number | undefined,
  value: T,
): Found<T> {
  return { changedAt: index ?? indexes.deletedAt(table), index: index ?? indexes.changedAt(table), value };
}

/** Something that changes whenever one of the tables does. */
export function foundIn<T>({ indexes }: StateView, tables: readonly TableName[], value: T): Found<T> {
  const index = Math.max(0, ...tables.map((table) => indexes.changedAt(table)));
  return { changedAt: index, index, value };
}

/** What it reads, and what tells how fresh that is. */
export type ReadReplica = Pick<Replica, "view" | "watches" | "freshness"> & {
  readonly log: Pick<Replica["log"], "lastIndexHere" | "silenceMs">;
  readonly proposer: Pick<Replica["proposer"], "barrier">;
  readonly applier: Pick<Replica["applier"], "durableIndex" | "failure" | "waitFor" | "hold">;
};

export function createReader(replica: ReadReplica, clock: Clock, fraction: () => number): Reader {
  const { view, watches } = replica;
  const catchUps = new CatchUps(replica, clock);
  return {
    view,
    clock,
    async read(given, call, key, find) {
      const query = given ?? QueryOptions.create();
      if (!(query.AllowStale || isCurrent(replica, query.Consistent))) {
        await orAborted(catchUps.join(query.Consistent, call.timeoutMs), call.signal);
      }
      const { MinQueryIndex: minIndex, MaxQueryTime: maxTime } = query;
      const look = () => notBefore(view.indexes.replacedAt, find(view));
      const found =
        minIndex === 0 ? look() : await blockingQuery(look, { minIndex, maxTime, key, call }, watches, clock, fraction);
      // Calls from other servers still arrive while a diverged one closes.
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

/** A restore or a log rebuild counts as a change of every object, although the objects keep their own indexes. */
function notBefore<T>(replacedAt: number, found: Found<T>): Found<T> {
  if (replacedAt === 0) return found;
  return { ...found, changedAt: Math.max(found.changedAt, replacedAt), index: Math.max(found.index, replacedAt) };
}

/** Nobody to ask and nothing to wait for. */
function isCurrent({ log, view }: ReadReplica, consistent: boolean): boolean {
  return !consistent && log.lastIndexHere === view.index;
}

interface CatchUp {
  readonly consistent: boolean;
  readonly timeoutMs: number;
  readonly done: Promise<void>;
}

/**
 * Reads that come in one turn of the event loop ask the log together, once all of them are there: what is asked
 * is asked after each of them came, and the timer is the question's and not each read's.
 */
class CatchUps {
  readonly #replica: ReadReplica;
  readonly #clock: Clock;
  #gathering: CatchUp[] = [];

  constructor(replica: ReadReplica, clock: Clock) {
    this.#replica = replica;
    this.#clock = clock;
  }

  /** Resolves when this replica holds what the log held when this was called. */
  join(consistent: boolean, timeoutMs: number): Promise<void> {
    const gathering = this.#gathering.find((it) => it.consistent === consistent && it.timeoutMs === timeoutMs);
    if (gathering !== undefined) return gathering.done;
    const ask = () => catchUp(this.#replica, consistent, timeoutMs, this.#clock);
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

/** What it takes to hold what the log holds. */
export type CatchUpReplica = Pick<ReadReplica, "proposer" | "freshness"> & {
  readonly log: Pick<Replica["log"], "silenceMs">;
  readonly applier: Pick<Replica["applier"], "waitFor">;
};

/** Waits until this replica holds what the log holds now. Rejects with `no-quorum` when that takes longer. */
export async function catchUp(
  { log, proposer, freshness, applier }: CatchUpReplica,
  consistent: boolean,
  timeoutMs: number,
  clock: Clock,
): Promise<void> {
  refuseIfCutOff(log);
  await caughtUpWithin(timeoutMs, clock, async (late) => {
    const index = consistent ? await proposer.barrier(late) : await freshness.lastIndex(late);
    await applier.waitFor(index, late);
  });
}

/** A stale read goes on while the disk takes nothing: it waits so long for what it shows to be there. */
const STALE_WAIT_MS = 50;

/**
 * What is read may be on its way to this server's disk. Its index is told once it is there, so that it never goes back.
 */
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

/** Rejects with `no-quorum` when the work fails or takes longer; the work is given the signal that says so. */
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
    KnownLeader: view.lease !== undefined && view.lease.Expires > clock.wallNs(),
    NextToken: "",
    Regions: undefined,
  };
}

/**
 * Whether an object of a namespace is among those that a query means. Of all namespaces, a caller sees those in
 * which any of the capabilities is there.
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
