import { silentLogger as logger } from "@steppe/model";
import { createFiles } from "@steppe/runtime";
import { onTestFinished } from "vitest";
import { type Journal, openJournal } from "../journal/journal.ts";
import type { LogRecord } from "../log.ts";

export const LOG = { epoch: 0, id: "", base: 0 };

/** Opens a journal that is closed when the test finishes. */
export async function open(folder: string, segmentBytes = 1 << 20): Promise<Journal> {
  const journal = await openJournal({ files: createFiles(), folder, logger, segmentBytes });
  onTestFinished(() => journal.close());
  return journal;
}

export const records = (from: number, to: number, size = 20): LogRecord[] =>
  Array.from({ length: to - from + 1 }, (_, i) => ({
    index: from + i,
    payload: Buffer.from(`record ${from + i} `.padEnd(size, ".")),
  }));

export async function readAll(journal: Journal): Promise<LogRecord[]> {
  const all: LogRecord[] = [];
  for (let next = journal.first; next <= journal.last; next = (all.at(-1)?.index ?? 0) + 1) {
    all.push(...(await journal.read(next)));
  }
  return all;
}

export const textOf = (all: readonly LogRecord[]) =>
  all.map(({ index, payload }) => [index, Buffer.from(payload).toString()]);
