// The headers that every attempt of a request has.
import type { HttpRequest } from "./transport.ts";

export const KEY_HEADER = "idempotency-key";

/**
 * Names become lower case, and a write that Steppe deduplicates gets a key. A header that cannot be sent is the caller's
 * mistake, and no failure of an agent.
 */
export function headersOf({ headers: given = {}, effect }: HttpRequest): Record<string, string> {
  const entries = Object.entries(given).map(([name, value]) => {
    // The value may be a secret.
    if (!/^[\w!#$%&'*+.^`|~-]+$/.test(name) || /[^\t\x20-\x7e\x80-\xff]/.test(value))
      throw new TypeError(`the header ${JSON.stringify(name)} has a character that HTTP does not allow`);
    return [name.toLowerCase(), value];
  });
  const headers: Record<string, string> = Object.fromEntries(entries);
  if (effect === "deduplicated") headers[KEY_HEADER] ||= randomKey();
  return headers;
}

/** `crypto.randomUUID` is missing on pages that are not served over TLS. */
function randomKey(): string {
  return Array.from(crypto.getRandomValues(new Uint32Array(4)), (it) => it.toString(16).padStart(8, "0")).join("");
}
