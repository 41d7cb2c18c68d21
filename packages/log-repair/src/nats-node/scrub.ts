// Verifies the checksums in the store of a nats-server, which may be running. NATS verifies a record only when reading
// it, and skips a bad record; after a crash NATS truncates a block at the first bad record. NATS reports neither case.
// The agent therefore scrubs before each start of nats-server, and periodically while it runs (`watchdog.ts`).
import { readdir } from "node:fs/promises";
import { join } from "node:path";
import { isExhaustion } from "@steppe/runtime/spawn";
import { BLOCK, orIfGone, readBlock } from "./blocks.ts";

/**
 * Matches directories that NATS renamed with a leading dot in order to delete them. Such a directory can survive a
 * power loss, and its checksums then fail, because their hash key derives from the directory's name.
 */
const DELETED = /(^|\/)\./;

/** Resolves with a description of the first damage, if any. Rejects when out of file descriptors or memory. */
export async function findDamage(folder: string): Promise<string | undefined> {
  let damage: string | undefined;
  let isKnownFormat = false;
  for (const file of await readdir(folder, { recursive: true }).catch(orIfGone([]))) {
    if (!BLOCK.test(file) || DELETED.test(file)) continue;
    const path = join(folder, file);
    const verify = async () => {
      for (const part of await readBlock(path)) {
        if (part.kind === "damage") return `${path} is damaged at byte ${part.at}`;
        isKnownFormat = true;
      }
      return undefined;
    };
    const unreadable = (error: Error) => {
      if (isExhaustion(error)) throw error;
      return `${path} cannot be read: ${error.message}`;
    };
    const found = await verify().catch(unreadable);
    // NATS also rewrites blocks in place, so damage counts only if a second read finds it too.
    if (found !== undefined && found === (await verify().catch(unreadable))) damage ??= found;
  }
  // If no record is valid, a newer nats-server may be using another format. That must not count as damage, which would
  // cause the store to be discarded.
  return isKnownFormat ? damage : undefined;
}
