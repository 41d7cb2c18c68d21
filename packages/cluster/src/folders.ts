import { existsSync, readFileSync, realpathSync } from "node:fs";
import { join } from "node:path";
import { cacheFolder } from "@steppe/runtime/user-folders";

export function defaultFolder(): string {
  return join(cacheFolder(), "cluster");
}

/** Undefined when the file is missing or is not JSON. */
export function readJson<T>(path: string): Partial<T> | undefined {
  try {
    return JSON.parse(readFileSync(path, "utf8")) ?? undefined;
  } catch {
    return undefined;
  }
}

export function isSameFolder(one: string, other: string): boolean {
  return one === other || (existsSync(one) && realpathSync(one) === realpathSync(other));
}
