// What a member must remember: its term, its vote and its log, as a journal of JSON lines.
// There is no fsync, because `crash` kills processes and spares the page cache.
import { appendFileSync, openSync, readFileSync, truncateSync } from "node:fs";
import { type Command, NOOP } from "./state.ts";
import { is } from "./variants.ts";

export interface Entry extends Command {
  readonly term: number;
}

type Change =
  | { readonly term: number; readonly vote: string | undefined }
  | { readonly position: number; readonly entry: Entry };

export class Disk {
  term = 0;
  vote: string | undefined;
  readonly log: Entry[] = [];
  readonly isRestart: boolean;
  readonly #file: number;

  constructor(path: string) {
    this.#file = openSync(path, "a");
    const journal = readFileSync(path);
    // A crash may have torn the last line.
    truncateSync(path, journal.lastIndexOf("\n") + 1);
    for (const line of journal.toString().split("\n").slice(0, -1)) this.#load(JSON.parse(line));
    this.isRestart = this.log.length > 0;

    const last = this.log.findLast(({ op }) => op === "add");
    if (is("corrupt-value") && last) this.log[this.log.indexOf(last)] = { ...last, value: last.value.slice(0, 5) };
    if (is("no-log-on-disk")) this.log = this.log.map(({ term }) => ({ ...NOOP, term }));
  }

  setTerm(term: number, vote: string | undefined): void {
    this.#save({ term, vote });
  }

  /** Drops the entries from `position` on, counted from 0, and appends `entry`. */
  put(position: number, entry: Entry): void {
    this.#save({ position, entry });
  }

  #save(change: Change): void {
    appendFileSync(this.#file, `${JSON.stringify(change)}\n`);
    this.#load(change);
  }

  #load(change: Change): void {
    if ("entry" in change) this.log.splice(change.position, Infinity, change.entry);
    else [this.term, this.vote] = [change.term, change.vote];
  }
}
