// Wipes, fills and saves the processes' data volumes. Runs in the router container, which mounts them all.
import { execFileSync } from "node:child_process";
import { chownSync, existsSync, readdirSync, renameSync, rmSync, statfsSync } from "node:fs";
import { constants, open } from "node:fs/promises";
import { join } from "node:path";
import { setTimeout } from "node:timers/promises";
import { removeTreeSync } from "@steppe/runtime/remove-tree";
import { DISKS } from "./protocol.ts";

/** The UID and GID with which the images' processes run. */
const OWNER = 1000;
const BALLAST = ".ballast";
const SAVED = "/saved";
const TMPFS_MAGIC = 0x01021994;
const REFILL_MS = 50;
const CHUNK = Buffer.alloc(1024 * 1024);

export class Disks {
  /** For each full disk, the function that stops filling it. */
  readonly #full = new Map<string, () => Promise<void>>();

  constructor() {
    if (existsSync(SAVED)) {
      execFileSync("cp", ["-a", `${SAVED}/.`, DISKS]);
      removeTreeSync(SAVED);
    }
    for (const name of readdirSync(DISKS)) chownSync(join(DISKS, name), OWNER, OWNER);
  }

  hasData(): boolean {
    return readdirSync(DISKS).some((name) => readdirSync(join(DISKS, name)).length > 0);
  }

  wipe(name: string): void {
    const disk = join(DISKS, name);
    for (const entry of readdirSync(disk)) if (entry !== BALLAST) removeTreeSync(join(disk, entry));
  }

  async setFull(name: string, isFull: boolean): Promise<void> {
    if (isFull) {
      if (!this.#full.has(name)) this.#full.set(name, await fill(join(DISKS, name)));
      return;
    }
    await this.#full.get(name)?.();
    this.#full.delete(name);
    rmSync(join(DISKS, name, BALLAST), { force: true });
  }

  async save(): Promise<void> {
    for (const name of readdirSync(DISKS)) await this.setFull(name, false);
    removeTreeSync(`${SAVED}.new`);
    execFileSync("cp", ["-a", DISKS, `${SAVED}.new`]);
    removeTreeSync(SAVED);
    renameSync(`${SAVED}.new`, SAVED);
  }
}

/** Fills the disk, and keeps filling any space that is freed. Resolves with a function that stops the filling. */
async function fill(disk: string): Promise<() => Promise<void>> {
  // Fill only a tmpfs, and follow no symbolic link that a task put there. Anything else would fill the host's disk.
  if (statfsSync(disk).type !== TMPFS_MAGIC) throw new Error(`${disk} has no size limit`);
  const { O_WRONLY, O_APPEND, O_CREAT, O_NOFOLLOW } = constants;
  const ballast = await open(join(disk, BALLAST), O_WRONLY | O_APPEND | O_CREAT | O_NOFOLLOW);
  const grow = async (): Promise<void> => {
    try {
      for (;;) await ballast.write(CHUNK);
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== "ENOSPC") throw error;
    }
  };
  await grow();
  let isFull = true;
  const refilling = (async () => {
    while (isFull) await setTimeout(REFILL_MS).then(grow).catch(console.error);
  })();
  return async () => {
    isFull = false;
    await refilling;
    await ballast.close();
  };
}
