import { type LogIdentity, readJournalFolder, segmentNames, serverFolder } from "@steppe/log";
import type { Files } from "@steppe/model";
import { createFiles } from "@steppe/runtime";
import { LostEntries, type RecordedLoss } from "./lost-entries.ts";
import { readLogStatus } from "./operator-files.ts";

export interface InspectedLog {
  /**
   * The status that the server last wrote to its data directory: "following", or why it is not serving. Undefined if it
   * never wrote one.
   */
  readonly status: string | undefined;
  /** When the status was written, in Unix nanoseconds. */
  readonly time: number;
  /** The log that the server's journal belongs to; undefined if the journal is empty. */
  readonly identity: LogIdentity | undefined;
  readonly first: number;
  readonly last: number;
  /** The ranges of lost log entries that no operator has acknowledged yet. */
  readonly losses: readonly RecordedLoss[];
}

/** Reads the log's status from a server's data directory. Read-only, and works whether or not the server is running. */
export async function inspectLog(dataDir: string): Promise<InspectedLog> {
  const files = createFiles();
  const status = await readLogStatus(files, dataDir);
  if (status === undefined && !(await hasJournal(files, dataDir))) throw notAJournaledServer(dataDir);
  const journal = await readJournalFolder(files, `${serverFolder(dataDir)}/journal`);
  const losses = await new LostEntries(files, serverFolder(dataDir)).unacknowledged();
  return { status: status?.status, time: status?.time ?? 0, ...journal, losses };
}

/**
 * Stops a server from reporting the entries that a rebuild of the log has discarded. Deletes nothing, and works whether
 * or not the server is running.
 */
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
