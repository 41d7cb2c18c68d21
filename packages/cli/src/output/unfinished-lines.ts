// Shows the lines of logs that have no newline yet, without splitting or repeating them when they are completed.
import { stripVTControlCharacters } from "node:util";
import { escapeInvisible } from "@steppe/model/text";

const DRAW_AFTER_MS = 100;
const SIGNALS = ["SIGINT", "SIGTERM"] as const;

interface Unfinished {
  readonly out: NodeJS.WriteStream;
  /** With its prefix, and a newline. */
  readonly bytes: Buffer;
}

/**
 * A terminal shows them below the finished lines, and erases them before other output. A pipe cannot take back what it was
 * given, so it gets them when the command is interrupted. Nothing else may write to the terminal meanwhile.
 */
export class UnfinishedLines implements Disposable {
  readonly #byLog = new Map<string, Unfinished>();
  readonly #terminal = [process.stdout, process.stderr].find((it) => it.isTTY);
  #drawnRows = 0;
  #timer: NodeJS.Timeout | undefined;

  constructor() {
    for (const name of SIGNALS) process.on(name, this.#interrupt);
  }

  /** Call before any line is printed. Without `line`, the log has no unfinished one. */
  update(log: string, line?: Unfinished): void {
    this.#erase();
    if (line === undefined) this.#byLog.delete(log);
    else this.#byLog.set(log, line);
    if (this.#byLog.size > 0) this.#timer ??= setTimeout(() => this.#draw(), DRAW_AFTER_MS);
  }

  #draw(): void {
    this.#timer = undefined;
    if (this.#terminal === undefined) return;
    const [width, height] = [this.#terminal.columns || 80, this.#terminal.rows || 24];
    const rows = [...this.#byLog.values()]
      .filter(({ out }) => out.isTTY)
      .flatMap(({ bytes }) => rowsOf(bytes, width))
      .slice(1 - height);
    // The terminal's own wrapping is off, so that wide characters cannot add rows.
    if (rows.length > 0) this.#terminal.write(`\x1b[?7l${rows.join("\n")}\n\x1b[?7h`);
    this.#drawnRows = rows.length;
  }

  #erase(): void {
    if (this.#drawnRows > 0) this.#terminal?.write(`\r\x1b[${this.#drawnRows}A\x1b[J`);
    this.#drawnRows = 0;
  }

  readonly #interrupt = (signal: NodeJS.Signals): void => {
    this[Symbol.dispose]();
    process.kill(process.pid, signal);
  };

  [Symbol.dispose](): void {
    for (const name of SIGNALS) process.off(name, this.#interrupt);
    clearTimeout(this.#timer);
    this.#erase();
    for (const { out, bytes } of this.#byLog.values()) out.write(bytes);
  }
}

/** Plain text, because a control character could move the cursor. A progress bar shows its prefix and its last state. */
function rowsOf(bytes: Buffer, width: number): string[] {
  const text = stripVTControlCharacters(`${bytes}`)
    .trimEnd()
    .replace(/(?<= \| ).*\r/s, "");
  return escapeInvisible(text.replaceAll("\t", " ")).match(new RegExp(`.{1,${width}}`, "gu")) ?? [];
}
