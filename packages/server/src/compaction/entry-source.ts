import { encodeRecord, type LogRecord, type ReplicatedLog } from "@steppe/log";

/** Where compaction reads the log entries that follow the previous snapshot. */
export type EntrySource =
  /** From the server's journal in this directory, which is readable during appends. */
  | { readonly kind: "journal"; readonly folder: string }
  /**
   * From this process: `chunks` streams the entries `from` to `to` in the journal's byte format. Chunks may share a
   * buffer, so each chunk must be consumed before the next is requested.
   */
  | { readonly kind: "chunks"; chunks(from: number, to: number): AsyncIterable<Uint8Array> };

/** Reads the entries from the log itself, for a server that keeps no journal. */
export function sourceOf(log: Pick<ReplicatedLog, "tail">): EntrySource {
  return { kind: "chunks", chunks: (from, to) => tailed(log, from, to) };
}

async function* tailed(log: Pick<ReplicatedLog, "tail">, from: number, to: number): AsyncGenerator<Uint8Array> {
  for (let next = from; next <= to; ) {
    const records = (await some(log, next)).filter(({ index }) => index <= to);
    yield Buffer.concat(records.map(encodeRecord));
    next += records.length;
  }
}

async function some(log: Pick<ReplicatedLog, "tail">, from: number): Promise<readonly LogRecord[]> {
  const done = new AbortController();
  const found = Promise.withResolvers<readonly LogRecord[]>();
  const deliver = (records: readonly LogRecord[]) => {
    found.resolve(records);
    done.abort();
  };
  log.tail(from - 1, deliver, done.signal).catch(found.reject);
  return await found.promise;
}
