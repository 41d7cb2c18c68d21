// Files in the data directory through which an operator and a server communicate when the API is unavailable. Write
// access to the directory is the only authorization.

import { replaceFile, serverFolder } from "@steppe/log";
import type { Files } from "@steppe/model";

export interface LogStatus {
  /** "following", or the reason why the server is not serving. */
  readonly status: string;
  /** When the status was written, in Unix nanoseconds. */
  readonly time: number;
}

const REQUEST = "rebuild-asked";
const REFUSAL = "rebuild-refused";
const STATUS = "log-status.json";

export async function askForRebuild(files: Files, dataDir: string): Promise<void> {
  await files.remove(`${serverFolder(dataDir)}/${REFUSAL}`);
  await replaceFile(files, `${serverFolder(dataDir)}/${REQUEST}`, new TextEncoder().encode("rebuild\n"));
}

/** Does not read the file: a request made with `sudo` is unreadable for a server that runs as another user. */
export async function isRebuildAsked(files: Files, dataDir: string): Promise<boolean> {
  return (await files.size(`${serverFolder(dataDir)}/${REQUEST}`)) !== undefined;
}

/**
 * Deletes the operator's request to rebuild the region's log, so that it takes effect only once. `refusal` records why
 * the server declined it.
 */
export async function takeRebuildRequest(files: Files, dataDir: string, refusal?: string): Promise<void> {
  const folder = serverFolder(dataDir);
  if (refusal !== undefined) await replaceFile(files, `${folder}/${REFUSAL}`, new TextEncoder().encode(refusal));
  await files.remove(`${folder}/${REQUEST}`);
}

export async function readRebuildRefusal(files: Files, dataDir: string): Promise<string | undefined> {
  const path = `${serverFolder(dataDir)}/${REFUSAL}`;
  return (await files.size(path)) === undefined ? undefined : new TextDecoder().decode(await files.read(path));
}

export async function writeLogStatus(files: Files, dataDir: string, status: LogStatus): Promise<void> {
  await replaceFile(
    files,
    `${serverFolder(dataDir)}/${STATUS}`,
    new TextEncoder().encode(`${JSON.stringify(status)}\n`),
  );
}

export async function readLogStatus(files: Files, dataDir: string): Promise<LogStatus | undefined> {
  const path = `${serverFolder(dataDir)}/${STATUS}`;
  if ((await files.size(path)) === undefined) return undefined;
  return JSON.parse(new TextDecoder().decode(await files.read(path))) as LogStatus;
}
