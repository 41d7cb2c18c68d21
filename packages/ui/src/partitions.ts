// Which region a local cluster's partition is of. An agent cannot tell by itself: cut off, it sees all others fail.
import type { Operation } from "@steppe/cluster";
import { isIn } from "@steppe/cluster/operations";

export interface Partition {
  /** A region, or one of its processes or services. */
  readonly target: string;
  /** The other end; `*` for all others. */
  readonly from: string;
  readonly oneWay: boolean;
}

export function partitionsOf(faults: readonly { readonly operation: Operation }[]): Partition[] {
  return faults.flatMap(({ operation }) => {
    if (operation.kind !== "partition" && operation.kind !== "cut") return [];
    const { target, from = "*", oneWay = false } = operation;
    return target === "*" ? { target: from, from: target, oneWay } : { target, from, oneWay };
  });
}

/** Such as `partitioned`, `partitioned from eu`, or `server-1 partitioned one way`. */
export function labelsOf(partitions: readonly Partition[], region: string): string[] {
  const labels = partitions
    .filter(({ target }) => isIn(region, target))
    .map(({ target, from, oneWay }) =>
      [target.slice(region.length + 1), "partitioned", oneWay && "one way", from !== "*" && `from ${from}`]
        .filter(Boolean)
        .join(" "),
    );
  return [...new Set(labels)];
}

/** Whether a partition separates this region or container from all others, in at least one direction. */
export function isIsolated(partitions: readonly Partition[], name: string): boolean {
  return partitions.some(({ target, from }) => target === name && from === "*");
}

/** The target of the partition on the viewer's side that hides this region, unless the region is isolated itself. */
export function hiddenBy(partitions: readonly Partition[], viewer: string, region: string): string | undefined {
  if (isIn(region, viewer) || isIsolated(partitions, region)) return undefined;
  return partitions.find(({ target, from }) => isIn(target, viewer) && (from === "*" || isIn(region, from)))?.target;
}
