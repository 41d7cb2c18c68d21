interface Codec<Row> {
  encode(row: Row): { finishShared(): Uint8Array };
}

/** The 32-bit FNV-1a hash of every field of a message. */
export function digestOf<Row>(codec: Codec<Row>, row: Row): number {
  const bytes = codec.encode(row).finishShared();
  let hash = 0x811c9dc5 | 0;
  for (let at = 0; at < bytes.length; at++) hash = Math.imul(hash ^ (bytes[at] as number), 0x01000193);
  return hash >>> 0;
}

/** Encodes a row as if the text `field` were empty. */
export function without<Row>(codec: Codec<Row>, field: keyof Row): Codec<Row> {
  return { encode: (row) => codec.encode({ ...row, [field]: "" }) };
}

/** A table that keeps the sum of its rows' hashes, so its digest is free to read. Rows must not change in place. */
export class DigestedMap<Row, Key = string> extends Map<Key, Row> {
  #codec: Codec<Row>;
  #digest = 0;

  constructor(codec: Codec<Row>, rows: Iterable<readonly [Key, Row]> = []) {
    super();
    this.#codec = codec;
    for (const [key, row] of rows) this.set(key, row);
  }

  get digest(): number {
    return this.#digest;
  }

  /** Hashes all rows, now and later, as `codec` encodes them. */
  digestBy(codec: Codec<Row>): void {
    this.#codec = codec;
    this.#digest = 0;
    for (const row of this.values()) this.#digest = (this.#digest + digestOf(codec, row)) >>> 0;
  }

  override set(key: Key, row: Row): this {
    this.#digest = (this.#digestWithout(key) + digestOf(this.#codec, row)) >>> 0;
    return super.set(key, row);
  }

  override delete(key: Key): boolean {
    this.#digest = this.#digestWithout(key);
    return super.delete(key);
  }

  override clear(): void {
    this.#digest = 0;
    super.clear();
  }

  #digestWithout(key: Key): number {
    const row = this.get(key);
    return row === undefined ? this.#digest : (this.#digest - digestOf(this.#codec, row)) >>> 0;
  }
}
