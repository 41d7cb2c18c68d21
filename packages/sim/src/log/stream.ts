/** One log of a region, as JetStream stores it: records by index. Independent of processes and faults. */
import type { LogIdentity, LogRecord } from "@steppe/log";
import type { ReplicationStatus } from "@steppe/log/internal";
import type { Tip } from "../world/witness.ts";

/** The response to a stream info request. */
export interface StreamInfo extends ReplicationStatus {
  readonly created: string;
  readonly sealed: boolean;
  readonly firstIndex: number;
  readonly lastIndex: number;
}

export class LogStream {
  readonly identity: LogIdentity;
  /** A unique creation stamp, which distinguishes a recreated stream from its predecessor of the same name. */
  readonly created: string;
  /** A sealed stream accepts no more records. */
  sealed = false;
  /** The start of this log in the tree of all records ever stored, which `world/witness.ts` keeps. */
  readonly #origin: Tip;
  #records: { readonly payload: Uint8Array; readonly tip: Tip }[] = [];
  /** Index before the oldest record kept. */
  #dropped: number;

  constructor(identity: LogIdentity, created: string, origin: Tip) {
    this.identity = identity;
    this.created = created;
    this.#origin = origin;
    this.#dropped = identity.base;
  }

  get lastIndex(): number {
    return this.#dropped + this.#records.length;
  }

  get firstIndex(): number {
    return this.#dropped + 1;
  }

  /** The end of this log in the tree of all records ever stored, which `world/witness.ts` keeps. */
  get tip(): Tip {
    return this.#records.at(-1)?.tip ?? this.#origin;
  }

  /** The stream info, without `members`, as reported by a node that has the records up to `lastIndex`. */
  info(lastIndex: number): Omit<StreamInfo, "members"> {
    const { created, sealed, firstIndex } = this;
    return { created, sealed, firstIndex, lastIndex, replicas: 3 };
  }

  add(payload: Uint8Array, tip: Tip): void {
    this.#records.push({ payload, tip });
  }

  /** Records after `after`, at most `most`; undefined when some of them are gone. */
  read(after: number, most: number): LogRecord[] | undefined {
    if (after < this.#dropped || after > this.lastIndex) return undefined;
    const from = after - this.#dropped;
    return this.#records.slice(from, from + most).map(({ payload }, n) => ({ index: after + n + 1, payload }));
  }

  at(index: number): LogRecord | undefined {
    return this.read(index - 1, 1)?.[0];
  }

  truncate(index: number): void {
    if (index > this.lastIndex) throw new RangeError(`cannot truncate to ${index}: the log ends at ${this.lastIndex}`);
    if (index <= this.#dropped) return;
    this.#records = this.#records.slice(index - this.#dropped);
    this.#dropped = index;
  }

  /** Drops all records after index `last`. The caller must leave at least one record. */
  loseTail(last: number): void {
    this.#records.length = last - this.#dropped;
  }

  /** Returns an empty stream with the same identity and a new creation stamp. */
  emptied(created: string): LogStream {
    return new LogStream(this.identity, created, this.#origin);
  }

  copy(): LogStream {
    const copy = new LogStream(this.identity, this.created, this.#origin);
    copy.#records = [...this.#records];
    copy.#dropped = this.#dropped;
    copy.sealed = this.sealed;
    return copy;
  }
}
