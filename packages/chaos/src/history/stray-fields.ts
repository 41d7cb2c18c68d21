// Other tools add fields of their own to a history, which are ignored. But ignoring a known field that is misspelt or
// misplaced would change the verdict.
import { quote } from "@steppe/checkers";
import { own } from "@steppe/model";
import { InvalidLine, type JsonObject } from "./json-lines.ts";

/** An object of a line, and the fields that belong there. */
export interface FieldPlace {
  readonly object: JsonObject;
  readonly fields: readonly string[];
  /** Such as `in "call"`. */
  readonly where: string;
}

/** Throws if an unknown field resembles a known one that is absent, or that says the opposite. */
export function refuseStrayFields(places: readonly FieldPlace[]): void {
  for (const place of places) {
    for (const [name, stray] of Object.entries(place.object)) {
      if (stray === null || place.fields.includes(name)) continue;
      for (const { object, fields, where } of places) {
        const isOpen = (it: string): boolean =>
          own(object, it) === undefined || (typeof stray === "boolean" && own(object, it) === !stray);
        const meant = fields.find((it) => isOpen(it) && resembles(name, it));
        if (meant === undefined) continue;
        const [here, there] = object === place.object ? ["", ""] : [` ${place.where}`, ` ${where}`];
        throw new InvalidLine(`has the unknown field ${quote(name)}${here}; did you mean "${meant}"${there}?`);
      }
    }
  }
}

/**
 * Whether the names differ by at most one slip, apart from case, punctuation and a leading "is". Stricter than
 * `didYouMean`, which takes "reason" for "region".
 */
function resembles(name: string, field: string): boolean {
  const [a = "", b = ""] = [name, field].map((it) => it.toLowerCase().replace(/^is|[^a-z\d]/g, ""));
  let [start, end] = [0, 0];
  const shorter = Math.min(a.length, b.length);
  while (start < shorter && a[start] === b[start]) start++;
  while (start + end < shorter && a.at(-1 - end) === b.at(-1 - end)) end++;
  const [x, y] = [a.slice(start, a.length - end), b.slice(start, b.length - end)];
  const isSwap = x.length === 2 && y === `${x[1]}${x[0]}`;
  // One letter turns a short name into another word, as "end" into "env".
  return a === b || isSwap || (b.length > 3 && x.length <= 1 && y.length <= 1);
}
