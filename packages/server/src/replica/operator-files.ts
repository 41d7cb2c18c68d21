// How an operator on a server's machine and the server speak where the API cannot be used: by files in its
// data directory. Who may write there may decide.

import { replaceFile } from "@steppe/log";
import { type Files, SteppeError } from "@steppe/model";

/** Where a server keeps what is its own. */
export function serverFolder(dataDir: string): string {
  return `${dataDir}/server`;
}

export interface LogStatus {
  /** "following", or why nothing is served. */
  readonly status: string;
  /** Unix nanoseconds at which this was written. */
  readonly time: number;
}

const REQUEST = "rebuild-asked";
const REFUSAL = "rebuild-refused";
const RESET = "acl-bootstrap-reset";
const STATUS = "log-status.json";

export async function askForRebuild(files: Files, dataDir: string): Promise<void> {
  await files.remove(`${serverFolder(dataDir)}/${REFUSAL}`);
  await replaceFile(files, `${serverFolder(dataDir)}/${REQUEST}`, new TextEncoder().encode("rebuild\n"));
}

export async function isRebuildAsked(files: Files, dataDir: string): Promise<boolean> {
  return (await files.size(`${serverFolder(dataDir)}/${REQUEST}`)) !== undefined;
}

/** A request counts once. `refusal`: why the server does not act on it. */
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

/** The index of the bootstrap that an operator who lost its token wants to do again; 0 where nobody asked. */
export async function readResetIndex(files: Files, dataDir: string): Promise<number> {
  for (const path of [`${serverFolder(dataDir)}/${RESET}`, `${dataDir}/${RESET}`]) {
    if ((await files.size(path)) === undefined) continue;
    const text = new TextDecoder().decode(await files.read(path)).trim();
    if (!/^\d{1,15}$/.test(text))
      throw new SteppeError("invalid", `the file ${RESET} must contain only the reset index`);
    return Number(text);
  }
  return 0;
}
