// What a server's folder must be before it is served: this region's, and whole.
import type { ReplicatedLog, SnapshotFolder } from "@steppe/log";
import type { Files } from "@steppe/model";
import { Entry } from "@steppe/proto";

/** Throws when a log that there was is gone: to begin again would drop all that the region had, without a word. */
export async function refuseLostLog(files: Files, folder: string): Promise<void> {
  const path = `${folder}/log.db`;
  if (((await files.size(path)) ?? 0) > 0) return;
  const names = [...(await files.list(folder)), ...(await files.list(`${folder}/snapshots`))];
  if (!names.some((name) => /snapshot-|\.snapshot$/.test(name))) return;
  throw new Error(
    `${path} is missing or empty, but snapshots of it are there: put the file back, or move ${folder} away to begin again`,
  );
}

type Payloads = readonly { readonly payload: Uint8Array }[];

/** Throws when the folder's data are another region's. `first`: the oldest records of its log. */
export async function refuseOtherRegion(region: string, snapshots: SnapshotFolder, first: Payloads): Promise<void> {
  const newest = (await snapshots.indexes()).at(-1);
  const found = newest === undefined ? undefined : (await snapshots.about(newest)).region;
  if (found !== undefined && found !== region)
    throw new Error(`the data directory is of region ${found}, not ${region}`);
  // A log begins with who leads, and each server is called `name.region`.
  const holder = found === undefined ? firstHolder(first) : undefined;
  if (holder !== undefined && !holder.endsWith(`.${region}`)) {
    throw new Error(`the data directory is of the region of ${holder}, not of ${region}`);
  }
}

function firstHolder(records: Payloads): string | undefined {
  for (const { payload } of records) {
    for (const { Kind } of Entry.decode(payload).Commands) {
      if (Kind?.$case === "ClaimLease") return Kind.value.Holder;
    }
  }
  return undefined;
}

/** The oldest records of a log that this process orders, some at least; none of an empty one. */
export async function oldestRecords(log: ReplicatedLog): Promise<Payloads> {
  const first = await log.firstIndex();
  if ((log.lastIndexHere ?? 0) < first) return [];
  const found = new AbortController();
  let oldest: Payloads = [];
  const take = (records: Payloads): void => {
    if (oldest.length === 0) oldest = records;
    found.abort();
  };
  await log.tail(first - 1, take, found.signal);
  return oldest;
}
