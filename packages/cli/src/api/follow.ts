// Prints logs and files as they arrive.
import { once } from "node:events";
import { type ApiClient, type JobLogLine, type JobLogOptions, jobLogs } from "@steppe/api-client";
import { escapeInvisible } from "@steppe/model/text";
import { shortId, styled } from "../output/print.ts";
import { UnfinishedLines } from "../output/unfinished-lines.ts";

const COLOURS = ["cyan", "magenta", "yellow", "green", "blue", "red"] as const;
const NEWLINE = Buffer.from("\n");

/** Waits for a slow reader, such as a pager, because a pipe would buffer without limit. */
async function write(out: NodeJS.WriteStream, bytes: Uint8Array): Promise<void> {
  if (out.write(bytes)) return;
  await once(out, "drain").catch((error: NodeJS.ErrnoException) => {
    // The reader has seen enough, as with `| head`.
    if (error.code === "EPIPE") process.exit(0);
    throw error;
  });
}

export async function printBytes(chunks: AsyncIterable<Uint8Array>, out: NodeJS.WriteStream = process.stdout) {
  for await (const chunk of chunks) await write(out, chunk);
}

export interface PrintOptions extends JobLogOptions {
  /** Begin each line with its region. */
  readonly showsRegion?: boolean | undefined;
}

/**
 * Prints a job's logs, each line after its allocation and task, until they end or `options.signal` aborts. Resolves with
 * whether all of them could be read.
 */
export async function printJobLogs(
  api: ApiClient,
  id: string,
  { showsRegion, ...options }: PrintOptions,
): Promise<boolean> {
  const prefixes = new Map<string, Buffer>();
  const prefixOf = ({ region, allocation, task }: JobLogLine): Buffer => {
    const name = [(showsRegion || task === "") && region, shortId(allocation), task].filter(Boolean).join("/");
    const colour = COLOURS[prefixes.size % COLOURS.length] ?? "cyan";
    if (!prefixes.has(name)) prefixes.set(name, Buffer.from(`${styled(colour, `${escapeInvisible(name || id)} |`)} `));
    return prefixes.get(name) as Buffer;
  };
  let isComplete = true;
  using unfinished = options.partial ? new UnfinishedLines() : undefined;
  try {
    for await (const line of jobLogs(api, id, options)) {
      isComplete &&= line.type !== "error";
      const text = line.type === "error" ? Buffer.from(`steppe: ${escapeInvisible(line.text)}`) : line.bytes;
      const out = process[line.type === "stdout" ? "stdout" : "stderr"];
      const bytes = Buffer.concat([prefixOf(line), text, NEWLINE]);
      unfinished?.update(`${line.allocation} ${line.task} ${line.type}`, line.isPartial && { out, bytes });
      if (!line.isPartial) await write(out, bytes);
    }
  } catch (error) {
    if (!options.signal?.aborted) throw error;
  }
  return isComplete;
}
