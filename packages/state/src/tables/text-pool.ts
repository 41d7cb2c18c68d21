/**
 * Interns strings. Every decoded message has its own copy of each status and description, although a million stored
 * objects use only a few distinct values.
 */
export class TextPool {
  readonly #texts: Map<string, string> = new Map();

  of(text: string): string {
    const known = this.#texts.get(text);
    if (known !== undefined) return known;
    if (text.length > LENGTH_MAX || this.#texts.size >= TEXTS_MAX) return text;
    this.#texts.set(text, text);
    return text;
  }
}

/** Statuses, descriptions and names are short and few; beyond these bounds nothing is gained. */
const LENGTH_MAX = 64;
const TEXTS_MAX = 4_096;
