// Other tools add fields of their own to a history. One that could change the verdict is refused, unless the user says
// that it does not.
import { quote } from "@steppe/checkers";
import { own } from "@steppe/model";
import { InvalidLine, type JsonObject } from "./json-lines.ts";

export interface FieldOptions {
  /** Read as if they were absent. */
  readonly ignoredFields?: readonly string[] | undefined;
  /** Gets a sentence for each liberty that the reader takes with the file. */
  readonly onNote?: (text: string) => void;
}

/** What a field may describe without bearing on what an operation did. */
const DESCRIPTIONS = {
  place: "node|host|hostname|server|address|addr|port|region|zone|dc|leader|env|test|run",
  caller: "client|thread|worker|pid|session|conn|connection",
  serialNumber: "(op|txn|tx|request|req|span)(id|index)",
  cost: "latency|duration|elapsed|retries|attempt",
  remark: "error|err|exception|cause|reason|message|msg|debug|trace|log|note|comment|description|meta|metadata",
};
const DESCRIPTIVE = new RegExp(`^(${Object.values(DESCRIPTIONS).join("|")})(id|name|info|[mun]?s)?$`);

export function isDescriptive(name: string): boolean {
  return DESCRIPTIVE.test(name.toLowerCase().replace(/[-_]/g, ""));
}

/** Completes "line 7 of FILE …". */
export function unknownField(name: string, where = ""): string {
  return `has the unknown field ${quote(name)}${where}, which could change the verdict: if it does not, pass -ignore-field ${quote(name)}`;
}

/** The fields that are neither known nor descriptive. */
export function unknownFields({ object, fields }: FieldPlace): string[] {
  return Object.keys(object).filter((it) => own(object, it) !== null && !fields.includes(it) && !isDescriptive(it));
}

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
