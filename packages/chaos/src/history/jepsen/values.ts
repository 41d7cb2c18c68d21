// The checkers compare strings and numbers, and EDN has more types. Two different values must never become one.
import { quote } from "@steppe/checkers";
import { InvalidLine } from "../json-lines.ts";
import { nameOf, textOf } from "./edn.ts";

const DECIMAL = /^[+-]?\d[\d.e+-]*$/i;

export class Values {
  readonly #isJson: boolean;
  /** What each value and each key was converted from. */
  readonly #values = new Map<unknown, unknown>();
  readonly #keys = new Map<unknown, unknown>();

  constructor(isJson: boolean) {
    this.#isJson = isJson;
  }

  /** A keyword, a symbol or a list becomes its text, such as `:a`. */
  value(written: unknown): unknown {
    if (typeof written !== "symbol" && !Array.isArray(written)) return distinct(this.#values, written, written);
    const text = textOf(written);
    const number = DECIMAL.test(text) ? Number(text) : undefined;
    // Whether JSON's 1 and 1.0 are one value depends on the service. EDN's differ, and its decimals are doubles.
    if (number === undefined || this.#isJson) return distinct(this.#values, number ?? text, Symbol.for(text));
    const double = Number.isInteger(number) ? number.toFixed(1) : number;
    return distinct(this.#values, double, Symbol.for(String(double)));
  }

  /** Anything but a list is left for the model to refuse. */
  list(written: unknown): unknown {
    return Array.isArray(written) ? written.map((it) => this.value(it)) : (written ?? []);
  }

  /** The name of a list, or of an independent set or register. */
  key(written: unknown): unknown {
    const name = distinct(
      this.#keys,
      nameOf(written),
      typeof written === "object" ? Symbol.for(textOf(written)) : written,
    );
    return written === null || typeof written === "number" || typeof written === "bigint" ? written : name;
  }
}

function distinct(sources: Map<unknown, unknown>, converted: unknown, source: unknown): unknown {
  const earlier = sources.get(converted);
  if (earlier === undefined) sources.set(converted, source);
  else if (earlier !== source) {
    const [one, other] = [source, earlier].map((it) => (typeof it === "string" ? quote(it) : textOf(it)));
    throw new InvalidLine(
      `has ${one}, which cannot be told from the earlier ${other}: write equal values alike, and different ones as different strings`,
    );
  }
  return converted;
}
