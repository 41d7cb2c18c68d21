// Startup checks that a server's data directory belongs to this region and has not lost its log.
import type { FoundLog, ReplicatedLog, SnapshotFolder } from "@steppe/log";
import type { Files } from "@steppe/model";
import { Entry } from "@steppe/proto";

/** SQLite's smallest page size. SQLite treats a shorter file as a new database, and deletes its write-ahead log. */
const DATABASE_BYTES_MIN = 512;

/**
 * Whether the server has run with a log before. For servers without a journal. Every release creates the snapshot
 * directory after the log is durable and before serving, so a crash during the first start leaves no such directory. A
 * keyring does not count, because an operator puts it into an empty data directory before a restore.
 */
export async function hadLog(files: Files, folder: string): Promise<boolean> {
  return (await files.list(folder)).some((name) => name === "snapshots" || name.startsWith("log.db.snapshot-"));
}

/** Throws if the server had a log that is now missing: starting afresh would silently drop the region's state. */
export async function refuseLostLog(files: Files, folder: string): Promise<void> {
  const path = `${folder}/log.db`;
  if (((await files.size(path)) ?? 0) >= DATABASE_BYTES_MIN || !(await hadLog(files, folder))) return;
  const names = await files.list(folder);
  const ofNats = names.includes("nats") ? "set server.bootstrap_expect again" : "configure its NATS again";
  const remedy = names.includes("journal") ? ofNats : "restore the file";
  throw new Error(
    `${path} is missing or empty, but this server has run before: ${remedy}, or move ${folder} away to start with an empty state`,
  );
}

export async function hasEmbeddedLog(files: Files, folder: string): Promise<boolean> {
  return (await files.size(`${folder}/log.db`)) !== undefined;
}

/**
 * Throws when NATS has no log of the region. For a server that has followed a log and has no journal to rebuild it
 * from.
 */
export async function refuseLostStream(logs: readonly FoundLog[], files: Files, folder: string): Promise<void> {
  if (logs.length > 0) return;
  if (await hasEmbeddedLog(files, folder)) {
    throw new Error(
      `the region's log is in ${folder}/log.db, not in NATS. To move it: start without the nats block and save a ` +
        `snapshot; move everything except "keyring" out of ${folder}; start with NATS and restore the snapshot`,
    );
  }
  throw new Error(
    `the region's log is not in NATS, and this server, which has run before, has no journal to rebuild it from: restore the NATS data, ` +
      `have another server rebuild the log, or move ${folder} away to start with an empty state`,
  );
}

type Payloads = readonly { readonly payload: Uint8Array }[];

/**
 * Throws if the data directory belongs to another region. `found` is the region named in its snapshot. Without a
 * snapshot, the region is inferred from `first`, its oldest log records.
 */
export function refuseOtherRegion(region: string, found: string | undefined, first: Payloads): void {
  const remedy = "correct region or data_dir, because a region cannot be renamed";
  if (found !== undefined && found !== region)
    throw new Error(`the data directory belongs to region ${found}, not ${region}: ${remedy}`);
  // A log begins with a lease claim, whose holder is named `name.region`.
  const holder = found === undefined ? firstHolder(first) : undefined;
  if (holder !== undefined && !holder.endsWith(`.${region}`)) {
    throw new Error(`the data directory belongs to the region of server ${holder}, not to ${region}: ${remedy}`);
  }
}

export async function regionOfNewest(snapshots: SnapshotFolder): Promise<string | undefined> {
  const index = (await snapshots.indexes()).at(-1);
  if (index === undefined) return undefined;
  try {
    return (await snapshots.about(index)).region;
  } catch (cause) {
    const problem = `cannot read ${snapshots.pathOf(index)}: ${(cause as Error).message}`;
    throw new Error(`${problem}. Restore the file, or move it away to start from the snapshot stored with the log`, {
      cause,
    });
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

/** The first batch of records in an embedded (SQLite) log; empty if the log has no records. */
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
