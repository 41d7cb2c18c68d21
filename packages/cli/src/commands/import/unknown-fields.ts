// Finds fields that an import would silently lose: the API ignores unknown fields, and a newer Nomad may have some.
import { own } from "@steppe/proto";
import { schema } from "@steppe/proto/schema";

/**
 * Returns a note for each field that is set in Nomad's JSON, but missing from Steppe's `message` or from `stored`.
 * `stored` is the object as Steppe's servers return it; they may be older than this CLI.
 */
export function unknownFields(message: string, value: object, stored: object = value): string[] {
  const unstored = Object.entries(value).flatMap(([name, it]) => (isSet(it) && !(name in stored) ? name : []));
  return [...new Set([...pathsIn(message, value, ""), ...unstored])].map(
    (path) => `${path} is not imported: Steppe has no such field`,
  );
}

function pathsIn(message: string, value: unknown, prefix: string): string[] {
  if (typeof value !== "object" || value === null || Array.isArray(value)) return [];
  return Object.entries(value).flatMap(([name, inner]) => {
    const field = own(schema, message)?.find((it) => it.name.toLowerCase() === name.toLowerCase());
    if (field === undefined) return isSet(inner) ? prefix + name : [];
    const of = field.message;
    if (of === undefined) return [];
    if (field.shape === undefined) return pathsIn(of, inner, `${prefix}${name}.`);
    return Object.entries(inner ?? {}).flatMap(([key, it]) => pathsIn(of, it, `${prefix}${name}[${key}].`));
  });
}

/** Zero values count as unset, because Go serializes an unset field as its zero value. */
function isSet(value: unknown): boolean {
  return typeof value === "object" && value !== null ? Object.values(value).some(isSet) : Boolean(value);
}
