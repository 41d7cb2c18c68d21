// Tells the user where the trees of `host-mounts.ts` behave differently than under Compose, or put their data at risk.
import { type HostMount, isBelow, type Tree } from "./host-mounts.ts";
import { holderOf, type OtherContainer } from "./other-containers.ts";

type Other = Pick<OtherContainer, "name" | "sources">;

/** `all` has the project's mounts, including those in no tree. */
export function describeTrees(trees: readonly Tree[], all: readonly HostMount[], others: readonly Other[]): string[] {
  const hidden = all.flatMap((outer) => describeHidden(outer, trees));
  return [...new Set([...trees.flatMap((it) => [...describeTree(it, others)]), ...hidden])];
}

/** The names of the service's data that was copied while in use, and so may have another program's locks. */
export function liveCopiesOf(service: string, trees: readonly Tree[], others: readonly Other[]): string[] {
  const copied = trees.flatMap(({ mode, data }) => (mode === "copy" ? data : []));
  return [...new Set(copied.flatMap((it) => (it.service === service && holderOf(it.source, others) ? it.name : [])))];
}

function* describeTree({ name, source, mode, isForeign, crossing, whole }: Tree, others: readonly Other[]) {
  const holder = mode === "shared" ? holderOf(source, others) : undefined;
  if (holder !== undefined)
    yield `You chose to share ${name}, which the container ${holder} has mounted. Two writers can destroy its data.`;
  if (mode === "copy" && isForeign)
    yield `The Compose services get an empty directory in place of ${name}, which Steppe cannot find on this machine. To use what the engine has there, pass -compose-mounts ${name}=shared.`;
  if (crossing === undefined) return;
  yield mode === "shared"
    ? `${whole.name} is shared as you chose, although ${crossing} mount the same files there. What they exchange there gets round a partition.`
    : `The Compose services ${crossing} mount the same files in ${whole.name}. So that no write gets round a partition, each region gets a private copy. If the services exchange files there, pass -compose-mounts ${whole.name}=shared.`;
}

/** Warns if the mount no longer sees the writes to a tree inside it. */
function describeHidden(outer: HostMount, trees: readonly Tree[]): string[] {
  const own = trees.find(({ mounts }) => mounts.some((it) => it.mount === outer.mount));
  const isShared = (tree: Tree | undefined): boolean => (tree?.mode ?? "shared") === "shared";
  return trees
    .filter((inner) => isBelow(inner.whole.source, outer.source) && !(isShared(inner) && isShared(own)))
    .filter(({ mounts }) => mounts.some(({ mount }) => !mount.read_only))
    .map(
      ({ whole }) =>
        `The Compose service ${outer.service} mounts ${outer.source}, but does not see there what the services write to ${whole.name}.`,
    );
}
