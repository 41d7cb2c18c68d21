import { SteppeError } from "../errors.ts";

/**
 * A number of JSON text that JavaScript would make another one of: `1.0` a whole one, and one of too many digits a
 * rounded one.
 */
export class JsonNumber {
  readonly text: string;

  constructor(text: string) {
    this.text = text;
  }

  /** Whole, and with more digits than are kept. */
  get isLong(): boolean {
    return /^-?\d+$/.test(this.text);
  }

  /** The number where fractions may stand. Throws `invalid` when it cannot be kept. */
  value(path: string): number {
    const value = Number(this.text);
    if (Number.isFinite(value) && !this.isLong) return value;
    throw new SteppeError(
      "invalid",
      `json: ${path}: number ${this.text} cannot be represented exactly; send it as a string`,
    );
  }
}

/**
 * Where a number may stand, one of sixteen digits or more, with an exponent, or with a fraction of zeros. Finds some
 * texts too.
 */
const MAY_CHANGE = /[[:,\s](?=-?(?:\d{16}|\d+(?:\.\d+)?e|\d+\.0+[,\]}\s]))([-+.\de]+)/gi;

/**
 * As `JSON.parse`, with a `JsonNumber` for each number that would change. `lossless-json` 4.3 took 99 ms of CPU time
 * instead of 14 for a request with 1 MB of objects, and a parsed job with a template of 1 MB held 31 MB of heap instead
 * of 1.
 */
export function parseJson(text: string): unknown {
  // A reviver makes parsing many times slower, and every job that was read from the API has a long `SubmitTime`.
  for (const [, source = ""] of text.matchAll(MAY_CHANGE)) {
    if (!/^\d+$/.test(source) || String(Number(source)) !== source) return JSON.parse(text, keepText);
  }
  return JSON.parse(text);
}

function keepText(_key: string, value: unknown, { source = "" }: { readonly source?: string } = {}): unknown {
  return typeof value === "number" && isChanged(value, source) ? new JsonNumber(source) : value;
}

function isChanged(value: number, source: string): boolean {
  if (!/^-?\d+$/.test(source)) return Number.isInteger(value) || !Number.isFinite(value);
  // What this API has shown itself comes back as it was shown.
  return !Number.isSafeInteger(value) && String(value) !== source && BigInt(value) !== BigInt(source);
}
