// What a start says while it waits, and when it gives up.
import { availableParallelism, freemem, loadavg } from "node:os";

const SILENCE_MS = 10_000;
/** Processes that are ready to run, for each core. A start alone makes about five on two cores. */
const LOAD_MAX = 8;
const FREE_MIN = 256 * 2 ** 20;

export interface Machine {
  readonly load: number;
  readonly cores: number;
  readonly freeBytes: number;
}

/** Passes on the steps of a start. While one is silent, repeats what it is waiting for. */
export class StartProgress {
  /** What the current step waits for. Default: the step's own line. */
  waitsFor: (() => string) | undefined;
  readonly #onLine: ((line: string) => void) | undefined;
  #step = "";
  #timer: NodeJS.Timeout | undefined;

  constructor(onLine: ((line: string) => void) | undefined) {
    this.#onLine = onLine;
  }

  readonly report = (line: string): void => {
    this.#step = line.trim();
    this.#timer?.refresh();
    this.#onLine?.(line);
  };

  /** If the start fails on a machine that is short of CPU or memory, its error says so. */
  async during<T>(start: () => Promise<T>, machine: () => Machine = thisMachine): Promise<T> {
    const remind = (): void => {
      const what = this.waitsFor ? `Still waiting: ${this.waitsFor()}` : `Still at this step: ${this.#step}`;
      this.#onLine?.([what, shortageOf(machine())].filter(Boolean).join(". "));
    };
    this.#timer = setInterval(remind, SILENCE_MS).unref();
    try {
      return await start();
    } catch (error) {
      const shortage = shortageOf(machine());
      // Other errors, such as a port in use, have nothing to do with it.
      if (shortage && error instanceof Error && /timed out|within \d+ s|exited during startup/.test(error.message))
        error.message += `\n${shortage}. Stop other work, or start fewer regions or processes.`;
      throw error;
    } finally {
      clearInterval(this.#timer);
    }
  }
}

function thisMachine(): Machine {
  // Other systems count their file cache as used.
  const freeBytes = process.platform === "linux" ? freemem() : Number.POSITIVE_INFINITY;
  return { load: loadavg()[0] ?? 0, cores: availableParallelism(), freeBytes };
}

function shortageOf({ load, cores, freeBytes }: Machine): string | undefined {
  if (freeBytes < FREE_MIN) return `This machine has only ${Math.round(freeBytes / 2 ** 20)} MiB of memory left`;
  return load > LOAD_MAX * cores
    ? `This machine is overloaded: its load average is ${Math.round(load)} on ${cores} cores`
    : undefined;
}
