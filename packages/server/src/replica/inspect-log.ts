import type { LogIdentity } from "@steppe/log";
import { readJournalFolder, segmentNames } from "@steppe/log";
import type { Files } from "@steppe/model";
import { createFiles } from "@steppe/runtime";
import { LostEntries, type RecordedLoss } from "./lost-entries.ts";
import { readLogStatus, serverFolder } from "./operator-files.ts";

export interface InspectedLog {
  /** What the server last said of its log; undefined when it never did. */
  readonly status: string | undefined;
  /** Unix nanoseconds at which it said so. */
  readonly time: number;
  /** The log that its journal is of; undefined when it holds nothing. */
  readonly identity: LogIdentity | undefined;
  readonly first: number;
  readonly last: number;
  /** Those that no operator has acknowledged. */
  readonly losses: readonly RecordedLoss[];
}

/** What a server's data directory says of its log, whether it runs or not. Changes nothing. */
export async function inspectLog(dataDir: string): Promise<InspectedLog> {
  const files = createFiles();
  const status = await readLogStatus(files, dataDir);
  const journal = await readJournalFolder(files, `${serverFolder(dataDir)}/journal`);
  const losses = await new LostEntries(files, serverFolder(dataDir)).unacknowledged();
  return { status: status?.status, time: status?.time ?? 0, ...journal, losses };
}

/** Ends the reports of a server's lost entries, whether it runs or not. Deletes nothing. */
export async function acknowledgeLosses(dataDir: string): Promise<RecordedLoss[]> {
  const files = createFiles();
  if ((await readLogStatus(files, dataDir)) === undefined) throw notAJournaledServer(dataDir);
  return await new LostEntries(files, serverFolder(dataDir)).acknowledge();
}

export function notAJournaledServer(dataDir: string): Error {
  return new Error(`${serverFolder(dataDir)} is not the directory of a server that keeps a journal of a log in NATS`);
}

export async function hasJournal(files: Files, dataDir: string): Promise<boolean> {
  const folder = serverFolder(dataDir);
  return (await files.list(folder)).includes("journal") && (await segmentNames(files, `${folder}/journal`)).length > 0;
}
