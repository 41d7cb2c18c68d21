import { existsSync } from "node:fs";
import { copyFile, mkdir } from "node:fs/promises";
import { join } from "node:path";
import type { Part } from "./part.ts";

/** Copies each part's log into the folder, as `eu/server-1.log`. */
export async function saveLogs(parts: readonly Part[], folder: string): Promise<void> {
  for (const { id, region, logFile } of parts) {
    await mkdir(join(folder, region), { recursive: true });
    if (existsSync(logFile)) await copyFile(logFile, join(folder, `${id}.log`));
  }
}
