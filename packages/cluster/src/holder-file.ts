// `cluster.json`, which names the process that holds a cluster in the background.
import { readFileSync } from "node:fs";
import { join } from "node:path";

export const HOLDER_FILE = "cluster.json";

/** Written once the cluster is ready. */
export interface Holder {
  readonly pid: number;
  /** Of its controls. */
  readonly url: string;
}

/** Undefined when there is no such file, or it is another program's. */
export function readHolder(folder: string): Holder | undefined {
  const { pid = 0, url = "", ...others } = readJson<Holder>(join(folder, HOLDER_FILE)) ?? {};
  const isHolder = Number.isInteger(pid) && pid > 0 && /^http:\/\/127\.0\.0\.1:\d+$/.test(url);
  return isHolder && Object.keys(others).length === 0 ? { pid, url } : undefined;
}

/** Undefined when the file is missing or is not JSON. */
export function readJson<T>(path: string): Partial<T> | undefined {
  try {
    return JSON.parse(readFileSync(path, "utf8")) ?? undefined;
  } catch {
    return undefined;
  }
}

export function isAlive(pid: number): boolean {
  try {
    process.kill(pid, 0);
    return true;
  } catch {
    return false;
  }
}
