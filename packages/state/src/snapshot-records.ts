import { SnapshotRecord } from "@steppe/proto";

/** Reads the length-delimited records of a snapshot from chunks, which may end anywhere. */
export class SnapshotRecords {
  /** The beginning of a record whose rest is still to come. */
  #rest: Uint8Array = new Uint8Array(0);

  get isMidRecord(): boolean {
    return this.#rest.length > 0;
  }

  *read(chunk: Uint8Array): Generator<SnapshotRecord> {
    for (const body of this.split(chunk)) yield SnapshotRecord.decode(body);
  }

  /** Like `read`, but leaves the records encoded. */
  *split(chunk: Uint8Array): Generator<Uint8Array> {
    const bytes = this.#rest.length === 0 ? chunk : concat(this.#rest, chunk);
    const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
    let position = 0;
    while (position + 4 <= bytes.length) {
      const end = position + 4 + view.getUint32(position);
      if (end > bytes.length) break;
      yield bytes.subarray(position + 4, end);
      position = end;
    }
    this.#rest = bytes.slice(position);
  }
}

function concat(a: Uint8Array, b: Uint8Array): Uint8Array {
  const bytes = new Uint8Array(a.length + b.length);
  bytes.set(a);
  bytes.set(b, a.length);
  return bytes;
}
