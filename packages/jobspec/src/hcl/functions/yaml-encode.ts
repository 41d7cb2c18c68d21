// YAML as Nomad writes it, to the byte: the text goes into a job, where any difference makes a new version and restarts
// its tasks. No option of the `yaml` library folds and escapes strings in the same way.
import { own } from "@steppe/model";
import { isList, isObject, sortedKeys, toText, type Value } from "../value.ts";
import { checkLength } from "./function.ts";

/** A quoted string is folded at the first space after this column. */
const WIDTH = 80;
/** Bytes. A longer key, or one with a line break, is introduced by `?`. */
const SIMPLE_KEY_MAX = 128;
const UNPRINTABLE = /[^\n -~\u00a0-\ud7ff\ue000-\ufefe\uff00-\ufffd]/u;
const ESCAPED = new RegExp(`["\\\\\\n\\u2028\\u2029]|${UNPRINTABLE.source}`, "gu");
const ESCAPES = new Map([...'\0\x07\b\t\n\v\f\r\x1b"\\\x85\u2028\u2029'].map((it, n) => [it, '0abtnvfre"\\NLP'[n]]));

export function encodeYaml(value: Value): string {
  const writer = new Writer();
  writer.node(value, 0);
  const isPlain = value === null || !["string", "object"].includes(typeof value);
  return `${writer.text}${writer.column > 0 ? "\n" : ""}${isPlain ? "...\n" : ""}`;
}

class Writer {
  text = "";
  column = 0;

  /** Writes from the current column on. `indent` is that of the further lines. */
  node(value: Value, indent: number): void {
    if (typeof value === "string") this.#string(value, indent || 2);
    else if (isList(value)) this.#list(value, indent);
    else if (isObject(value)) this.#map(value, indent);
    else this.#write(value === null ? "null" : toText(value));
  }

  #list(items: readonly Value[], indent: number): void {
    if (items.length === 0) this.#write("[]");
    for (const item of items) this.#after("- ", item, indent);
  }

  #map(map: { readonly [key: string]: Value }, indent: number): void {
    const keys = sortedKeys(map);
    if (keys.length === 0) this.#write("{}");
    for (const key of keys) {
      const value = own(map, key) ?? null;
      if (/[\n\r\x85\u2028\u2029]/.test(key) || new TextEncoder().encode(key).length > SIMPLE_KEY_MAX) {
        this.#after("? ", key, indent);
        this.#after(": ", value, indent);
        continue;
      }
      const isNested = typeof value === "object" && Object.keys(value ?? {}).length > 0;
      this.#indent(indent);
      this.#write(`"${escaped(key)}":${isNested ? "" : " "}`);
      // A list stands at the indent of its key.
      this.node(value, isList(value) ? indent : indent + 2);
    }
  }

  #after(marker: string, value: Value, indent: number): void {
    this.#indent(indent);
    this.#write(marker);
    this.node(value, indent + 2);
  }

  #string(text: string, indent: number): void {
    const fitsBlock = text.includes("\n") && !/ (\n|$)/.test(text) && !UNPRINTABLE.test(text);
    if (fitsBlock) this.#block(text, indent);
    else this.#quoted(text, indent);
  }

  #block(text: string, indent: number): void {
    const chomping = !text.endsWith("\n") ? "-" : /(^|\n)\n$/.test(text) ? "+" : "";
    this.#write(`|${/^[ \n]/.test(text) ? 2 : ""}${chomping}`);
    for (const line of text.split("\n")) {
      this.#newLine();
      if (line !== "") this.#write(" ".repeat(indent) + line);
    }
  }

  #quoted(text: string, indent: number): void {
    const words = escaped(text).split(" ");
    this.#write(`"${words[0]}`);
    for (let n = 1; n < words.length; n++) {
      const [word = "", isLast] = [words[n], n === words.length - 1];
      if (this.column > WIDTH && words[n - 1] !== "" && (word !== "" || !isLast)) {
        this.#newLine();
        // A space at the start of a line would be taken for indentation.
        this.#write(" ".repeat(indent) + (word || "\\"));
      } else this.#write(` ${word}`);
    }
    this.#write('"');
  }

  /** Stays on the line if only markers such as `- ` have been written to it. */
  #indent(indent: number): void {
    if (this.column > indent) this.#newLine();
    this.#write(" ".repeat(indent - this.column));
  }

  #newLine(): void {
    this.text += "\n";
    this.column = 0;
  }

  #write(piece: string): void {
    checkLength(this.text.length + piece.length);
    this.text += piece;
    this.column += piece.length;
  }
}

function escaped(text: string): string {
  return text.replace(ESCAPED, (character) => {
    const hex = (character.codePointAt(0) ?? 0).toString(16).toUpperCase();
    const [letter, digits] = hex.length <= 2 ? ["x", 2] : hex.length <= 4 ? ["u", 4] : ["U", 8];
    return `\\${ESCAPES.get(character) ?? letter + hex.padStart(digits, "0")}`;
  });
}
