// The node's ID and secret, which persist across restarts.
import { join } from "node:path";
import type { Random } from "@steppe/model";
import { writeAtomic } from "@steppe/runtime/atomic-write";
import { readIfThere } from "../read-if-there.ts";

export interface NodeCredentials {
  readonly id: string;
  /** Authenticates the agent to the servers as this node. */
  readonly secretId: string;
}

const ID = /^[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}$/;

/** Reads the credentials from the state directory. On the first start, generates them and syncs them to disk. */
export function nodeCredentials(stateDir: string, random: Random): NodeCredentials {
  return {
    id: persistentId(join(stateDir, "client-id"), random),
    secretId: persistentId(join(stateDir, "secret-id"), random),
  };
}

function persistentId(path: string, random: Random): string {
  const stored = readIfThere(path)?.trim();
  if (stored !== undefined) {
    if (!ID.test(stored))
      throw new Error(`${path} does not contain a valid UUID; delete the file to generate a new one`);
    return stored;
  }
  const id = random.id();
  writeAtomic(path, id, { sync: true, mkdir: true });
  return id;
}
