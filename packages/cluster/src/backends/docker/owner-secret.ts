// Every user of the host can reach a container's address and its published port. So the agents refuse a request from
// the host unless it has this secret, which the API proxy adds to the requests of the cluster's owner.
import { randomUUID } from "node:crypto";
import { existsSync, readFileSync } from "node:fs";
import { writeAtomic } from "@steppe/runtime/atomic-write";
import { OWNER_SECRET } from "@steppe/runtime/owner";
import { reserveEntry } from "../../folder/manifest.ts";

/** Kept in the cluster's directory, for a daemon that takes over the running containers. */
export function ownerSecretIn(folder: string): string {
  const path = reserveEntry(folder, OWNER_SECRET);
  if (!existsSync(path)) {
    reserveEntry(folder, `${OWNER_SECRET}.new`);
    writeAtomic(path, randomUUID());
  }
  return readFileSync(path, "utf8");
}
