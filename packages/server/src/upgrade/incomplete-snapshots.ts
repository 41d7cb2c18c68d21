// A server that knew only version 1 of the log format, but followed a log of version 3 or 4, silently dropped root keys
// and the ciphertext of variables. Its snapshots lack that data, and have no table digests (checksums), so the loss has
// to be inferred. A snapshot is incomplete if:
//
// 1. A variable has the blank placeholder items of an encrypted variable but no ciphertext, or has ciphertext although
//    there are no root keys.
// 2. It lacks a root key that the journal, the log or the log's snapshot shows to have existed. A restore does not
//    check this.
//
// The server then uses the first complete source of these: its previous snapshot plus the journal, the log's snapshot,
// or the log from its first entry. An upgraded leader replaces the log's snapshot, so that servers without such a
// source can start.
//
// The loss cannot be detected if a leader of log version 4 has since encrypted the placeholders, and all entries about
// the lost key have been truncated. Servers whose states still differ then fail the digest check after the raise.
import type { LogRecord, ReplicatedLog, SnapshotStream } from "@steppe/log";
import { type Files, type Logger, SteppeError } from "@steppe/model";
import { Entry, type SnapshotHeader, type Variable } from "@steppe/proto";
import { SnapshotRecords, type State } from "@steppe/state";

/**
 * An operator creates this file in the server's directory to start from a snapshot that lacks root keys or variable
 * values, if no server has them.
 */
const ACCEPT_FILE = "accept-incomplete-snapshot";

export async function acceptsIncomplete(files: Files, serverFolder: string): Promise<boolean> {
  return (await files.size(`${serverFolder}/${ACCEPT_FILE}`)) !== undefined;
}

export class IncompleteSnapshotError extends SteppeError {
  constructor(index: number, missing: string) {
    super(
      "invalid",
      `the snapshot at index ${index} lacks ${missing}: it comes from a version that does not support encrypted variables. ` +
        "Upgrade a server that has the complete state and let it lead, or use a complete snapshot. " +
        `To continue without the missing data, create the file server/${ACCEPT_FILE} in the data directory`,
    );
  }
}

/** The first records of a snapshot. */
export interface SnapshotHead {
  readonly header: SnapshotHeader;
  readonly variables: readonly Variable[];
}

/**
 * Reads the first records of a snapshot in format 1. Undefined for later formats, which need no check: the old release
 * that dropped root keys and ciphertext cannot write them.
 */
export async function readOldHead(chunks: AsyncIterable<Uint8Array>): Promise<SnapshotHead | undefined> {
  const head = await readHead(chunks);
  return head?.header.Format === 1 ? head : undefined;
}

/** Reads the header and, in format 1 only, the variables. */
export async function readHead(chunks: AsyncIterable<Uint8Array>): Promise<SnapshotHead | undefined> {
  const records = new SnapshotRecords();
  const variables: Variable[] = [];
  let header: SnapshotHeader | undefined;
  for await (const chunk of chunks) {
    for (const { Kind } of records.read(chunk)) {
      if (Kind?.$case === "Header") header = Kind.value;
      else if (Kind?.$case === "Variable" && header?.Format === 1) variables.push(Kind.value);
      else if (Kind?.$case !== "Namespace") return header && { header, variables };
    }
  }
  return undefined;
}

/**
 * A snapshot with table digests (checksums) need not be checked for missing keys or ciphertext: the release that wrote
 * it made that check on the snapshot that it started from.
 */
export function hasTableDigests({ TableDigests }: SnapshotHeader): boolean {
  return Object.keys(TableDigests).length > 0;
}

/** Passes all entries that a log or journal still holds to `take`, in order. */
export type ReadEntries = (take: (records: readonly LogRecord[]) => void) => Promise<void>;

/**
 * Names a root key or variable that a snapshot in the old format 1 has lost, if any, judging by the snapshot's
 * variables and the log entries before and after it.
 */
export async function missingFrom({ header, variables }: SnapshotHead, read: ReadEntries): Promise<string | undefined> {
  if (hasTableDigests(header)) return undefined;
  return missingFromVariables(variables, header.Keys.length) ?? (await missingKeys(header, read));
}

/**
 * Checks the state of a snapshot that an operator restores. Throws if an old release dropped root keys or encrypted
 * variables from it, unless the operator has accepted that loss.
 */
export async function requireComplete(state: State, isAccepted: () => Promise<boolean>): Promise<State> {
  if (state.logVersion > 0) return state;
  const missing = missingFromVariables(state.variables.byKey.values(), state.rootKeys.byId.size);
  if (missing === undefined || (await isAccepted())) return state;
  throw new IncompleteSnapshotError(state.index, missing);
}

function missingFromVariables(variables: Iterable<Variable>, keyCount: number): string | undefined {
  for (const { Namespace, Path, Items, Sealed } of variables) {
    const items = Object.entries(Items);
    const isBlank = items.length > 0 && items.every(([name, value], n) => name === String(n) && value === "");
    if (Sealed === undefined && isBlank) return `the values of variable ${Path} in namespace ${Namespace}`;
    if (Sealed !== undefined && keyCount === 0) return `root key ${Sealed.KeyID}`;
  }
  return undefined;
}

async function missingKeys({ Index, Keys }: SnapshotHeader, read: ReadEntries): Promise<string | undefined> {
  const expected = new Set<string>();
  const requests = new Set<string>();
  let hasKeys = Keys.length > 0;
  await read((records) => {
    for (const { index, payload } of records) {
      for (const { Kind, RequestID } of Entry.decode(payload).Commands) {
        const sealed = Kind?.$case === "WriteVariable" ? Kind.value.Variable?.Sealed : undefined;
        if (sealed !== undefined && !hasKeys) expected.add(sealed.KeyID);
        const change = Kind?.$case === "Barrier" ? Kind.value.Keys : undefined;
        // Skip repeated request IDs, which the state machine did not apply again.
        if (change === undefined || requests.has(RequestID)) continue;
        requests.add(RequestID);
        hasKeys ||= change.Put.length > 0;
        if (index > Index) continue;
        for (const { KeyID } of change.Put) expected.add(KeyID);
        for (const id of change.Remove) expected.delete(id);
      }
    }
  });
  const id = [...expected].find((it) => !Keys.some(({ KeyID }) => KeyID === it));
  return id && `root key ${id}`;
}

/** Names a root key that the snapshot `own` lacks, if any, by comparing it with another snapshot of the same log. */
export function missingBeside(own: SnapshotHeader, other: SnapshotHeader): string | undefined {
  // A key in an older snapshot may have been removed since. Only having no keys at all proves a loss.
  if (other.Index < own.Index && own.Keys.length > 0) return undefined;
  const key = other.Keys.find((it) => it.CreateIndex <= own.Index && !own.Keys.some(({ KeyID }) => KeyID === it.KeyID));
  return key && `root key ${key.KeyID}`;
}

export interface LogSnapshot extends SnapshotStream {
  readonly header: SnapshotHeader;
}

/**
 * Streams the log's snapshot to `take`, which may be called again (`ReplicatedLog.readSnapshot`). Undefined if the log
 * is to be replayed from its first entry. Throws `IncompleteSnapshotError` if neither gives the complete state, unless
 * an operator accepts that.
 */
export function readCompleteSnapshot<T>(
  log: ReplicatedLog,
  isAccepted: () => Promise<boolean>,
  logger: Logger,
  take: (snapshot: LogSnapshot) => Promise<T>,
): Promise<T | undefined> {
  return readSnapshot(log, async ({ index, chunks: unread }) => {
    const { head, chunks } = await peekHead(unread);
    if (head === undefined) throw new Error(`the snapshot stored for index ${index} has no header, or is truncated`);
    const { header } = head;
    if (header.Index !== index) {
      throw new Error(`the snapshot stored for index ${index} holds the state at index ${header.Index}`);
    }
    const missing = header.Format === 1 ? await missingFrom(head, entriesOf(log, index)) : undefined;
    if (missing !== undefined) {
      logger.warn({ index, missing }, "the log's snapshot is incomplete");
      if ((await log.firstIndex()) === 1) return undefined;
      if (!(await isAccepted())) throw new IncompleteSnapshotError(index, missing);
    }
    return await take({ index, header, chunks });
  });
}

/** Reads the head of a snapshot. The returned chunks are the whole snapshot. */
async function peekHead(chunks: AsyncIterable<Uint8Array>) {
  const source = chunks[Symbol.asyncIterator]();
  const seen: Uint8Array[] = [];
  async function* rest(kept?: Uint8Array[]): AsyncGenerator<Uint8Array> {
    for (let next = await source.next(); next.done !== true; next = await source.next()) {
      kept?.push(next.value);
      yield next.value;
    }
  }
  async function* all(): AsyncGenerator<Uint8Array> {
    yield* seen.splice(0);
    yield* rest();
  }
  return { head: await readHead(rest(seen)), chunks: all() };
}

/** Calls `log.readSnapshot`, or else loads the snapshot whole. */
export async function readSnapshot<T>(
  log: ReplicatedLog,
  take: (snapshot: SnapshotStream) => Promise<T>,
): Promise<T | undefined> {
  if (log.readSnapshot !== undefined) return await log.readSnapshot(take);
  const snapshot = await log.loadSnapshot();
  return snapshot && (await take({ index: snapshot.index, chunks: whole(snapshot.data) }));
}

async function* whole(data: Uint8Array): AsyncGenerator<Uint8Array> {
  yield data;
}

function entriesOf(log: ReplicatedLog, snapshotIndex: number): ReadEntries {
  return async (take) => {
    const [first, last] = [await log.firstIndex(), (await log.lastIndex()) ?? snapshotIndex];
    if (last < first) return;
    const done = new AbortController();
    const deliver = (records: readonly LogRecord[]): void => {
      take(records);
      if (records.some(({ index }) => index >= last)) done.abort();
    };
    await log.tail(first - 1, deliver, done.signal);
  };
}
