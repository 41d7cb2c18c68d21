// The lines that a log page keeps: the last ones that match its filter, in bounded memory.
import type { JobLogLine } from "@steppe/api-client";
import { includesText } from "./ansi.ts";

export type Source = Pick<JobLogLine, "allocation" | "task">;
export type Output = Source & Pick<JobLogLine, "type" | "text" | "isPartial">;
export type KeptLine = Output & { readonly key: number };

export const KEPT = { lines: 5000, characters: 8_000_000 };

export const nameOf = ({ allocation, task }: Source): string => `${allocation.slice(0, 8)}/${task}`;

export class LogLines {
  /** Whether older lines have made room. */
  hasDropped = false;
  readonly #wanted: string;
  readonly #byKey = new Map<number, KeptLine>();
  /** The key of each log's unfinished line. */
  readonly #unfinished = new Map<string, number>();
  #characters = 0;
  #oldestKey = 0;
  #nextKey = 0;

  constructor(filter: string) {
    this.#wanted = filter.toLowerCase();
  }

  get all(): KeptLine[] {
    return [...this.#byKey.values()];
  }

  add(line: Output): void {
    const { allocation, task, type, text, isPartial } = line;
    // An error says what the filter could not search.
    if (type !== "error" && !includesText(text, this.#wanted)) return;
    const log = `${allocation} ${task} ${type}`;
    const replaced = this.#byKey.get(this.#unfinished.get(log) ?? -1);
    const key = replaced?.key ?? this.#nextKey++;
    if (isPartial) this.#unfinished.set(log, key);
    else this.#unfinished.delete(log);
    // Without the line's bytes, which hold on to a whole chunk.
    this.#byKey.set(key, { allocation, task, type, text, key });
    this.#characters += text.length - (replaced?.text.length ?? 0);
    while (this.#byKey.size > KEPT.lines || (this.#characters > KEPT.characters && this.#byKey.size > 1)) {
      this.#characters -= this.#byKey.get(this.#oldestKey)?.text.length ?? 0;
      this.#byKey.delete(this.#oldestKey++);
      this.hasDropped = true;
    }
  }
}
