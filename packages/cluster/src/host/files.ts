import {
  closeSync,
  constants,
  existsSync,
  fstatSync,
  openSync,
  readdirSync,
  readFileSync,
  realpathSync,
} from "node:fs";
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

/** Whether a process, even a stopped one, has the FIFO open for reading. */
export function isHeldOpen(fifo: string): boolean {
  try {
    const fd = openSync(fifo, constants.O_WRONLY | constants.O_NONBLOCK | constants.O_NOFOLLOW);
    const isFifo = fstatSync(fd).isFIFO();
    closeSync(fd);
    return isFifo;
  } catch {
    return false;
  }
}

/** Lists a directory. Empty if the path is missing, is not a directory, or is unreadable. */
export function namesIn(dir: string): string[] {
  try {
    return readdirSync(dir);
  } catch {
    return [];
  }
}
