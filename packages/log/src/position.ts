import type { LogIdentity, RecordMark } from "./identity.ts";

/** How far a server's durable local data (snapshot and journal) reaches. */
export interface Position {
  /** The log that the data came from; undefined if the server has no data. */
  readonly identity: LogIdentity | undefined;
  /** Index of the server's last durable entry. */
  readonly last: number;
  /** Mark of entry `last`; undefined if only a snapshot covers that entry. */
  readonly mark: RecordMark | undefined;
}

/** A server's position, as sent to the region's other servers. */
export interface Report {
  readonly name: string;
  readonly position: Position;
}
