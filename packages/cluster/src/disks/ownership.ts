// Whether a path below a disk's root belongs to Steppe or to a service.
import { type Disk, NODE_RECORDS } from "./disks.ts";

const OF_TASKS = /^(alloc\/[^/]+|host_volumes)\//;
/** A node agent writes templates, tokens and payloads under such a name, and then renames them. */
const STAGED_BY_AGENT = /\/\.[^/]+\.steppe$/;

export function isOfSteppe({ isNode, prefix }: Disk, path: string): boolean {
  if (!isNode) return prefix === "";
  return !OF_TASKS.test(path) || NODE_RECORDS.test(path) || STAGED_BY_AGENT.test(path);
}

/** Undefined in a volume. */
export function allocationOf({ isNode }: Disk, path: string): string | undefined {
  return isNode ? /^alloc\/([^/]+)/.exec(path)?.[1] : undefined;
}
