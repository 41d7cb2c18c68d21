import { createHash } from "node:crypto";

/** Returns an integer in [0, limit). */
export type Random = (limit: number) => number;

/** Each purpose has its own sequence, so that what happens to one file does not depend on the others. */
export function seeded(seed: number, purpose: string): Random {
  let draws = 0;
  return (limit) =>
    createHash("sha256")
      .update(`${seed}/${withoutIds(purpose)}/${draws++}`)
      .digest()
      .readUIntBE(0, 6) % limit;
}

/** Strips UUIDs, so that a seed gives the same result although allocation IDs differ between runs. */
export function withoutIds(path: string): string {
  return path.replace(/[\da-f]{8}(-[\da-f]{4}){3}-[\da-f]{12}/g, "");
}
