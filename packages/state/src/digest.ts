/**
 * A rolling hash of everything the state machine wrote, in order. Replicas that applied the same entries have the same
 * digest, so comparing digests detects divergence.
 *
 * Two 32-bit lanes of multiply-and-xor (the round of MurmurHash3, Appleby 2011), of which `value` exposes the 53 bits
 * that fit a double. Not cryptographic: it guards against bugs and bad memory, not against forgery.
 */
export class Digest {
  #a = 0x9747b28c;
  #b = 0x5bd1e995;

  /** The 53-bit value, an integer. */
  get value(): number {
    return (this.#b & 0x1fffff) * 4294967296 + (this.#a >>> 0);
  }

  /**
   * Drops the bits that `value` omits. Called after each entry, so that a replica restored from a snapshot's `value`
   * has the same bits as a replica that applied the whole log.
   */
  seal(): void {
    this.#b &= 0x1fffff;
  }

  /** Resumes from an earlier `value`. */
  reset(value: number): void {
    this.#a = value >>> 0;
    this.#b = Math.floor(value / 4294967296) & 0x1fffff;
  }

  /** Hashes each code unit, then the length. `word` is inlined, since strings are most of the digest's input. */
  text(text: string): void {
    let [a, b] = [this.#a, this.#b];
    for (let i = 0; i < text.length; i++) {
      const letter = text.charCodeAt(i);
      let k = Math.imul(letter, 0xcc9e2d51);
      k = Math.imul((k << 15) | (k >>> 17), 0x1b873593);
      a ^= k;
      a = (Math.imul((a << 13) | (a >>> 19), 5) + 0xe6546b64) | 0;
      b = (Math.imul(b ^ a, 0x85ebca6b) + letter) | 0;
    }
    this.#a = a;
    this.#b = b;
    this.word(text.length);
  }

  /** Hashes the integer part of a number, as two 32-bit words. */
  number(value: number): void {
    this.word(value >>> 0);
    this.word(Math.floor(value / 4294967296) >>> 0);
  }

  word(word: number): void {
    let k = Math.imul(word, 0xcc9e2d51);
    k = Math.imul((k << 15) | (k >>> 17), 0x1b873593);
    const a = this.#a ^ k;
    this.#a = (Math.imul((a << 13) | (a >>> 19), 5) + 0xe6546b64) | 0;
    this.#b = (Math.imul(this.#b ^ this.#a, 0x85ebca6b) + word) | 0;
  }
}

/** A ring buffer of the digests after recent entries, to compare with another replica's at the same index. */
export class DigestHistory {
  readonly #values: Float64Array = new Float64Array(HISTORY);
  readonly #indexes: Float64Array = new Float64Array(HISTORY);

  add(index: number, value: number): void {
    this.#indexes[index % HISTORY] = index;
    this.#values[index % HISTORY] = value;
  }

  /** Undefined when the index is too old, or was never applied here. */
  at(index: number): number | undefined {
    return this.#indexes[index % HISTORY] === index ? this.#values[index % HISTORY] : undefined;
  }
}

/** Far more entries than can be applied, at any write rate, between proposing a lease claim and applying it. */
const HISTORY = 8192;
