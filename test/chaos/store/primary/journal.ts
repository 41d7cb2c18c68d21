// The primary's file, with a line for each commit.
import { appendFileSync, fsyncSync, openSync, readFileSync, truncateSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import { is } from "../variants.ts";
import type { Change } from "./data.ts";

export class Journal {
  readonly recovered: readonly Change[];
  readonly #file: number;
  #buffer = "";
  #flushed = Promise.withResolvers<void>();

  constructor(path: string) {
    this.#file = openSync(path, "a");
    const text = readFileSync(path, "utf8");
    // An outage may have torn the last line.
    truncateSync(path, text.lastIndexOf("\n") + 1);
    // After a crash, the last line may not be synced yet.
    this.#sync();
    this.recovered = text
      .split("\n")
      .slice(0, -1)
      .flatMap((line) => JSON.parse(line));
    if (is("late-sync")) setInterval(() => this.#sync(), 10);
    if (is("buffered-ack")) setInterval(() => this.#flush(), 10);
    if (is("visible-before-logged")) setInterval(() => this.#flush(), 300);
  }

  /** Resolves when the commit is to be acknowledged. */
  async append(changes: readonly Change[]): Promise<void> {
    const lines = is("torn-transaction") ? changes.map((it) => [it]) : [changes];
    for (const [n, line] of lines.entries()) {
      if (n > 0) await sleep(20);
      this.#buffer += `${JSON.stringify(line)}\n`;
      if (is("visible-before-logged")) await this.#flushed.promise;
      else if (!is("buffered-ack")) this.#flush();
    }
  }

  #flush(): void {
    if (this.#buffer === "") return;
    appendFileSync(this.#file, this.#buffer);
    this.#buffer = "";
    if (!is("late-sync") && !is("buffered-ack")) this.#sync();
    this.#flushed.resolve();
    this.#flushed = Promise.withResolvers();
  }

  #sync(): void {
    if (!is("data-elsewhere")) fsyncSync(this.#file);
  }
}
