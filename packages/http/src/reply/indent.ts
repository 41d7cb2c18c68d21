const [QUOTE, BACKSLASH, COMMA, COLON, SPACE, NEWLINE] = Buffer.from('"\\,: \n');
const [OPEN_OBJECT, OPEN_ARRAY, CLOSE_OBJECT, CLOSE_ARRAY] = Buffer.from("{[}]");

/** Indents compact JSON as `JSON.stringify` does, one chunk at a time. Works on bytes, which are outside the heap. */
export function* indented(chunks: Iterable<string>): Generator<Buffer, void> {
  const indenter = new Indenter();
  const texts = chunks[Symbol.iterator]();
  // A function, because a variable of the generator would keep the text on the heap while a slow client reads.
  const next = () => {
    const { done, value } = texts.next();
    return done ? undefined : Buffer.from(value);
  };
  for (let chunk = next(); chunk !== undefined; chunk = next()) yield indenter.indent(chunk);
  yield Buffer.from("\n");
}

class Indenter {
  #depth = 0;
  /** What the last byte was. An object or array that closes right after its opening stays on one line. */
  #after: "opening" | "comma" | "string" | "backslash" | "other" = "other";

  indent(chunk: Buffer): Buffer {
    let out = Buffer.allocUnsafe(2 * chunk.length);
    let length = 0;
    for (let i = 0; i < chunk.length; i++) {
      const [byte, after] = [chunk[i] as number, this.#after];
      const room = 4 * this.#depth + 3;
      if (length + room > out.length) out = Buffer.concat([out], 2 * out.length + room);
      if (after === "string" || after === "backslash") {
        if (after === "backslash") this.#after = "string";
        else if (byte === BACKSLASH) this.#after = "backslash";
        else if (byte === QUOTE) this.#after = "other";
        out[length++] = byte;
        continue;
      }
      const isClosing = byte === CLOSE_OBJECT || byte === CLOSE_ARRAY;
      const isOpening = byte === OPEN_OBJECT || byte === OPEN_ARRAY;
      if (isClosing) this.#depth -= 1;
      if (after === "comma" || isClosing !== (after === "opening")) {
        out[length++] = NEWLINE as number;
        for (const end = length + 4 * this.#depth; length < end; ) out[length++] = SPACE as number;
      }
      out[length++] = byte;
      if (byte === COLON) out[length++] = SPACE as number;
      if (isOpening) this.#depth += 1;
      this.#after = isOpening ? "opening" : byte === COMMA ? "comma" : byte === QUOTE ? "string" : "other";
    }
    return out.subarray(0, length);
  }
}
