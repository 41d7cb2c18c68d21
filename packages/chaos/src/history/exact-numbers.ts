// A double has about 16 digits, and 64-bit IDs and times in nanoseconds have 19. Rounding would hide violations.
//
// With `lossless-json` 4.3, a parsed set of 200,000 UUIDs held 162 MB of heap instead of 13.
import { own, setOwn } from "@steppe/model";
import { InvalidLine, type JsonObject } from "./json-lines.ts";

const WHOLE = /^-?\d+$/;
/** Below this, a double resolves a time to ten decimals. */
const LARGE_TIME = 1e6;

/** The numbers among the values of one key. */
export class ExactValues {
  readonly #spellings = new Map<number, string>();

  /** `value`, or lists of values, with bigints for large whole numbers. `written` has the text of each number. */
  read(value: unknown, field: string, written: readonly string[]): unknown {
    let next = 0;
    const exact = (it: unknown): unknown =>
      typeof it === "number" ? this.#read(it, field, written[next++]) : Array.isArray(it) ? it.map(exact) : it;
    return exact(value);
  }

  #read(rounded: number, field: string, text = ""): number | bigint {
    const other = this.#spellings.get(rounded);
    if (other === undefined) this.#spellings.set(rounded, text);
    // Whether 1 and 1.0 are one value depends on the service.
    else if (other !== text && !(WHOLE.test(other) && WHOLE.test(text))) {
      throw new InvalidLine(
        `has ${text} in ${field}, which as a number cannot be told from the earlier ${other}: write equal values alike, and different ones as strings`,
      );
    }
    return Number.isSafeInteger(rounded) || !WHOLE.test(text) ? rounded : BigInt(text);
  }
}

/** The times of one history. If a time has too many digits, all times count from that one, which keeps their order. */
export class ExactTimes {
  #origin: bigint | undefined;
  readonly #earlier: () => Iterable<readonly [holder: object, field: string]>;

  /** `earlier` lists the times that have been read. */
  constructor(earlier: () => Iterable<readonly [holder: object, field: string]>) {
    this.#earlier = earlier;
  }

  /** Corrects the `start` and `end` of a line. */
  read(line: JsonObject, numbers: ReadonlyMap<string, readonly string[]>): void {
    const times = (["start", "end"] as const).flatMap((field) =>
      Number.isFinite(line[field]) ? { field, text: numbers.get(field)?.[0] ?? "" } : [],
    );
    const rounded = this.#origin === undefined ? times.find(({ text }) => isRounded(text)) : undefined;
    if (rounded !== undefined) this.#countFrom(BigInt(Math.trunc(Number(rounded.text))));
    if (this.#origin === undefined) return;
    for (const { field, text } of times) line[field] = since(this.#origin, text);
  }

  #countFrom(origin: bigint): void {
    this.#origin = origin;
    for (const [holder, field] of this.#earlier() as Iterable<[JsonObject, string]>) {
      const time = own(holder, field);
      if (time !== undefined) setOwn(holder, field, since(origin, String(time)));
    }
  }
}

function isRounded(text: string): boolean {
  const time = Number(text);
  if (text.length <= 15 || Math.abs(time) < LARGE_TIME) return false;
  return String(time) !== (text.includes(".") ? text.replace(/\.?0{1,30}$/, "") : text);
}

/** Subtracts in decimal, and rounds only the difference. */
function since(origin: bigint, text: string): number {
  const [, whole = "", fraction = "", exponent = "0"] = /^(-?\d+)\.?(\d*)(?:e(.+))?$/i.exec(text) ?? [];
  const shift = Number(text) === 0 ? 0 : Number(exponent) - fraction.length;
  const digits = Number(text) === 0 ? 0n : BigInt(whole + fraction) * 10n ** BigInt(Math.max(0, shift));
  const decimals = Math.max(0, -shift);
  const difference = Number(`${digits - origin * 10n ** BigInt(decimals)}e-${decimals}`);
  if (Math.abs(difference) <= Number.MAX_SAFE_INTEGER) return difference;
  throw new InvalidLine(
    `has a start or end that cannot be ordered exactly, because the times ${text} and ${origin} are too far apart: write times in milliseconds`,
  );
}
