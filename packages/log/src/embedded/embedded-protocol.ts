/** Messages between `embedded-log.ts` and its worker thread. All of them survive structured cloning. */

/** Appends need no ID, because the thread acknowledges them in order, in batches. */
export type ToThread =
  | { readonly kind: "append"; readonly payload: Uint8Array }
  | { readonly kind: "call"; readonly id: number; readonly call: ThreadCall };

export type ThreadCall =
  | { readonly name: "read"; readonly from: number; readonly bytesMax: number }
  /** Encodes records `from` to `to` in journal format into the shared buffer: as many whole records as fit. */
  | { readonly name: "copy"; readonly from: number; readonly to: number; readonly into: Uint8Array }
  | { readonly name: "truncate"; readonly index: number }
  | { readonly name: "snapshot-chunk"; readonly snapshot: number; readonly n: number; readonly data: Uint8Array }
  | { readonly name: "snapshot-commit"; readonly head: SnapshotHead }
  | { readonly name: "snapshot-restart"; readonly head: SnapshotHead }
  | { readonly name: "snapshot-head" }
  | { readonly name: "snapshot-read"; readonly snapshot: number; readonly n: number }
  | { readonly name: "close" };

/** The result type of each call. */
export interface ThreadAnswer {
  read: Uint8Array[];
  copy: Copied;
  truncate: number;
  "snapshot-chunk": undefined;
  "snapshot-commit": undefined;
  "snapshot-restart": undefined;
  "snapshot-head": SnapshotHead | undefined;
  "snapshot-read": Uint8Array;
  close: undefined;
}

export interface Copied {
  readonly records: number;
  readonly bytes: number;
}

export interface SnapshotHead {
  readonly index: number;
  /** An increasing number that identifies the snapshot's rows or file. */
  readonly snapshot: number;
  /** Number of rows in the `chunks` table. */
  readonly chunks: number;
  /** Total size of the snapshot's rows, or the size of its file. */
  readonly bytes: number;
  /** True if the snapshot is stored in a file next to the database instead of in rows. */
  readonly isFile?: boolean;
}

/** Indexes of the oldest record kept and of the newest; `first` is `last + 1` when there is none. */
export interface LogBounds {
  readonly first: number;
  readonly last: number;
}

export type FromThread =
  | { readonly kind: "opened"; readonly bounds: LogBounds; readonly snapshot: SnapshotHead | undefined }
  | { readonly kind: "open-failed"; readonly message: string }
  /** The oldest `count` unanswered appends are durable, from index `first` on. */
  | { readonly kind: "appended"; readonly first: number; readonly count: number }
  | {
      readonly kind: "append-failed";
      readonly count: number;
      readonly outcome: "unknown" | "refused";
      readonly message: string;
    }
  | { readonly kind: "answer"; readonly id: number; readonly value: ThreadAnswer[keyof ThreadAnswer] }
  | { readonly kind: "call-failed"; readonly id: number; readonly message: string };

export interface ThreadOptions {
  readonly path: string;
  /** Index before the first record of a new log. Ignored if the log exists. */
  readonly base: number;
  readonly mustExist: boolean;
}
