// A damaged log is rebuilt from one server's data, which discards any entries that this source lacked. They are
// recorded in one file in `<data_dir>/server/lost` for each loss. The file's name has the indexes, and its lines have
// the commands. An operator acknowledges a loss by renaming its file.
import { type LogRecord, replaceFile } from "@steppe/log";
import { type Files, formatTime, type Logger, own } from "@steppe/model";
import { type Command, Entry } from "@steppe/proto";
import type { State } from "@steppe/state";

const UNACKNOWLEDGED = /^epoch-(\d+)-indexes-(\d+)-to-(\d+)\.jsonl$/;

export interface Loss {
  /** The epoch of the log that contained the lost entries. Each rebuild of a region's log starts a higher epoch. */
  readonly epoch: number;
  readonly from: number;
  readonly to: number;
}

export type RecordedLoss = Loss & { readonly path: string };

export function describeLoss({ from, to }: Pick<Loss, "from" | "to">): string {
  return from === to ? `log entry ${from} was lost` : `log entries ${from} to ${to} were lost`;
}

export class LostEntries {
  readonly #files: Files;
  readonly #folder: string;
  /** The cached unacknowledged losses. While the list is empty, health checks skip the disk, which may hang. */
  #known: RecordedLoss[] | undefined;

  /** `folder` is the server's directory, `<data_dir>/server`. */
  constructor(files: Files, folder: string) {
    this.#files = files;
    this.#folder = `${folder}/lost`;
  }

  /** Only the first call can reject. If the disk fails later, the last list that was read is returned. */
  async unacknowledged(): Promise<RecordedLoss[]> {
    if (this.#known?.length === 0) return [];
    try {
      this.#known = await this.#list();
    } catch (error) {
      if (this.#known === undefined) throw error;
    }
    return this.#known;
  }

  /**
   * Marks all losses of log entries as seen by an operator, by renaming their files. Resolves with the losses and their
   * new paths.
   */
  async acknowledge(): Promise<RecordedLoss[]> {
    const acknowledged: RecordedLoss[] = [];
    for (const loss of await this.unacknowledged()) {
      const path = loss.path.replace(/jsonl$/, "acknowledged.jsonl");
      await this.#files.rename(loss.path, path);
      await this.#files.syncFolder(this.#folder);
      acknowledged.push({ ...loss, path });
    }
    return acknowledged;
  }

  /**
   * Writes the file for a range of lost entries. `commands` has a JSON line for each lost command, and is empty if this
   * server never had the entries.
   */
  async record(loss: Loss, commands: readonly string[], logger: Logger): Promise<void> {
    const path = `${this.#folder}/epoch-${loss.epoch}-indexes-${loss.from}-to-${loss.to}.jsonl`;
    await this.#files.makeFolder(this.#folder);
    await replaceFile(this.#files, path, Buffer.concat(commands.map((line) => Buffer.from(`${line}\n`))));
    this.#known = await this.#list();
    const text = `${describeLoss(loss)} when the region's log was rebuilt`;
    logger.error(
      { ...loss, commands: commands.length, path },
      `${text}; see "steppe operator log status -data-dir PATH"`,
    );
  }

  async #list(): Promise<RecordedLoss[]> {
    return (await this.#files.list(this.#folder)).flatMap((name) => {
      const [, epoch, from, to] = UNACKNOWLEDGED.exec(name) ?? [];
      const path = `${this.#folder}/${name}`;
      return epoch === undefined ? [] : [{ epoch: Number(epoch), from: Number(from), to: Number(to), path }];
    });
  }
}

/** Returns one JSON line for each command in `records` that changes data and is not applied in `state`. */
export async function lostCommands(records: AsyncIterable<LogRecord>, state: State): Promise<string[]> {
  const lines: string[] = [];
  for await (const { index, payload } of records) {
    const { Time, Commands } = Entry.decode(payload);
    for (const { RequestID, Kind } of Commands) {
      if (!changesData(Kind) || state.outcomeOf(RequestID) !== undefined) continue;
      const line = { Index: index, Time: formatTime(Time), RequestID, Kind: Kind?.$case, Command: Kind?.value };
      lines.push(JSON.stringify(line, bytesAsBase64));
    }
  }
  return lines;
}

/** False for what even an idle region writes: leader lease commands, and the no-op barriers that reads append. */
function changesData(kind: Command["Kind"]): boolean {
  if (kind?.$case === "Barrier") return kind.value.Keys !== undefined;
  return kind?.$case !== "ClaimLease" && kind?.$case !== "ReleaseLease";
}

/** A JSON replacer. Reads the original from `this`, because a Buffer's `toJSON` has already converted `value`. */
function bytesAsBase64(this: Record<string, unknown>, key: string, value: unknown): unknown {
  const original = own(this, key);
  return original instanceof Uint8Array ? Buffer.from(original).toString("base64") : value;
}
