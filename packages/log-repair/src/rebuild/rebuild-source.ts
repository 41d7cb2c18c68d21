// A lost log is rebuilt from one server's journal, the rebuild's source. The rebuilt state records the checksums of
// that journal's entries, and so does every later snapshot. Each other server can then find exactly which of its own
// entries the rebuild has discarded.
import { type Journal, type LogIdentity, type LogRecord, markOf, type Position, sameLog } from "@steppe/log";
import type { RebuildSource } from "@steppe/proto";

/**
 * How many of a journal's last entries a rebuild records checksums for. Exceeds the default number of entries between
 * two snapshots. Each checksum adds 5 bytes to every snapshot.
 */
const CHECKSUMS_MAX = 32_768;
/** How many rebuilds of the log keep their checksums in the state, since a server may miss several in a row. */
const SOURCES_MAX = 3;

type ReadableJournal = Pick<Journal, "first" | "last" | "read">;

export type Comparison =
  | { readonly kind: "kept" }
  | { readonly kind: "discarded"; readonly from: number }
  /** This server's journal ends before the first entry whose checksum the rebuild recorded. */
  | { readonly kind: "too old" }
  /** The log was restored from a snapshot, or rebuilt by a release that records no source. */
  | { readonly kind: "no source" };

/**
 * Returns `sources` plus the checksums of the last entries of `journal`, from which the lost `log` is being rebuilt.
 * The journal ends at index `last`.
 */
export async function addSource(
  sources: readonly RebuildSource[],
  log: LogIdentity,
  last: number,
  journal: ReadableJournal,
): Promise<RebuildSource[]> {
  const Checksums: number[] = [];
  for await (const record of recordsOf(journal, last - CHECKSUMS_MAX + 1, last)) Checksums.push(markOf(record).crc);
  return [...sources, { Epoch: log.epoch, LogID: log.id, Base: log.base, Last: last, Checksums }].slice(-SOURCES_MAX);
}

/**
 * Finds out whether a rebuild of the log has discarded entries that are in this server's journal, which is a copy of
 * the log `own.identity`.
 */
export async function compareWithSources(
  sources: readonly RebuildSource[],
  own: Position & { readonly identity: LogIdentity },
  journal: ReadableJournal,
): Promise<Comparison> {
  const source = sources.find(({ Epoch, LogID, Base }) =>
    sameLog(own.identity, { epoch: Epoch, id: LogID, base: Base }),
  );
  if (source === undefined) {
    // If the last rebuild started from an older log than this server's, or from a different log of the same epoch
    // (generation number), the rebuilt log has none of the entries of this server's log.
    const isBypassed = (sources.at(-1)?.Epoch ?? Number.POSITIVE_INFINITY) <= own.identity.epoch;
    return isBypassed ? { kind: "discarded", from: own.identity.base + 1 } : { kind: "no source" };
  }
  const first = source.Last - source.Checksums.length + 1;
  let isCompared = false;
  for await (const record of recordsOf(journal, first, source.Last)) {
    if (markOf(record).crc !== source.Checksums[record.index - first]) return { kind: "discarded", from: record.index };
    isCompared = true;
  }
  if (own.last > source.Last) return { kind: "discarded", from: source.Last + 1 };
  return { kind: isCompared ? "kept" : "too old" };
}

/** Yields the records with indexes `from` to `to`, skipping any that the journal does not contain. */
export async function* recordsOf(journal: ReadableJournal, from: number, to: number): AsyncGenerator<LogRecord> {
  for (let next = Math.max(from, journal.first, 1); next <= Math.min(to, journal.last); ) {
    const records = await journal.read(next);
    yield* records.filter(({ index }) => index <= to);
    next += records.length;
  }
}
