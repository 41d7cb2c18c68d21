// Verifies the checksums in a nats-server's store, which may be running. NATS does so only for a record that it reads, and
// then skips it; after a crash it cuts a block at the first bad record. It reports neither to anyone.
// The agent therefore scrubs before each start of nats-server, and periodically while it runs (`watchdog.ts`).
import { readdir } from "node:fs/promises";
import { join } from "node:path";
import { isExhaustion } from "@steppe/runtime/spawn";
import { BLOCK, orIfGone, readBlock } from "./blocks.ts";

/**
 * Matches directories that NATS renamed with a leading dot in order to delete them. One can survive a power loss, and
 * its checksums then fail, because their key derives from the name.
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
  // If no record is valid, a newer nats-server may be using another format. That must not cause a reset.
  return isKnownFormat ? damage : undefined;
}
