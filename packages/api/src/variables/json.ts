// Converts variables to and from HTTP bodies, in which a lock's durations are strings.

import { formatDuration, fromJson, own, parseDuration, SteppeError } from "@steppe/model";
import type { Variable, VariableMetadata } from "@steppe/proto";
import { objectField, stringField } from "../http/body.ts";
import type { HttpRequest } from "../http/exchange.ts";
import { type FieldShapes, type ObjectShape, STRINGS } from "../http/shape.ts";
import { requiredBody } from "../http/target.ts";
import { REGIONS_ITEM } from "./regions.ts";

const LOCK: ObjectShape = {
  name: "VariableLock",
  of: "VariableLock",
  without: ["Expires"],
  fields: {
    "ID?": ["string"],
    TTL: ["string", "How long the lock lasts without a renewal, as a duration such as `15s`."],
    LockDelay: ["string", "How long an expired lock cannot be acquired, as a duration such as `15s`."],
  },
};
const IF_SET: FieldShapes = { "Lock?": [LOCK], "Regions?": [STRINGS] };

export const VARIABLE: ObjectShape = {
  name: "Variable",
  of: "Variable",
  without: ["LockDelayUntil", "Sealed", "RegionsItem"],
  fields: IF_SET,
};
export const VARIABLE_METADATA: ObjectShape = { name: "VariableMetadata", of: "VariableMetadata", fields: IF_SET };

/** Parses the variable in the body. Its lock's durations may be strings such as `15s`, or nanoseconds. */
export async function variableOf(http: HttpRequest): Promise<Variable> {
  const fields = await requiredBody(http);
  const name = Object.keys(fields).find((key) => key.toLowerCase() === "lock");
  if (name === undefined || own(fields, name) === null)
    return fromJson<Variable>("Variable", { ...fields, Lock: null });
  const { [name]: _lock, ...rest } = fields;
  const lock = objectField("Variable", fields, "Lock");
  const ID = stringField("VariableLock", lock, "ID");
  const Lock = { ID, TTL: durationOf(lock, "TTL"), LockDelay: durationOf(lock, "LockDelay"), Expires: 0 };
  return { ...fromJson<Variable>("Variable", rest), Lock };
}

function durationOf(lock: Readonly<Record<string, unknown>>, name: string): number {
  const value = Object.entries(lock).find(([key]) => key.toLowerCase() === name.toLowerCase())?.[1] ?? 0;
  const duration = typeof value === "string" ? (value === "" ? 0 : parseDuration(value)) : value;
  if (typeof duration === "number" && Number.isSafeInteger(duration)) return duration;
  throw new SteppeError("invalid", `time: invalid duration ${JSON.stringify(value)}`);
}

/** Serializes a variable, with its lock's durations as strings. The lock's expiry time is not exposed. */
export function variableJson(variable: Variable | VariableMetadata): string {
  const { Namespace, Path, CreateIndex, ModifyIndex, CreateTime, ModifyTime, Regions, Lock } = variable;
  // `JSON.stringify` leaves out what is undefined.
  return JSON.stringify({
    Namespace,
    Path,
    CreateIndex,
    ModifyIndex,
    CreateTime,
    ModifyTime,
    Items: "Items" in variable ? shownItems(variable) : undefined,
    Regions: Regions.length > 0 ? Regions : undefined,
    Lock: Lock && {
      ID: Lock.ID || undefined,
      TTL: formatDuration(Lock.TTL),
      LockDelay: formatDuration(Lock.LockDelay),
    },
  });
}

/** Restores the `steppe_regions` item: Terraform sees a difference on every plan unless it reads back what it wrote. */
function shownItems({ Items, RegionsItem }: Variable): Variable["Items"] | null {
  if (Object.keys(Items).length === 0) return null;
  return RegionsItem ? { ...Items, [REGIONS_ITEM]: RegionsItem } : Items;
}
