// Keeps requests from exhausting the heap.
//
// 1. The state may fill `STATE_SHARE` of the heap. All servers hold the same state, so without a limit they would run
//    out of memory together, and again after each restart. Essential writes (`heap-growth.ts`) may go on to `WORK_SHARE`.
// 2. Requests may fill it up to `WORK_SHARE`. Work that grows with the state or with a message calls `check` between
//    its steps, and is refused at the step that finds no room. The heap is measured, so concurrent work adds up.
// 3. Small requests are never checked, so an operator can always free memory.
import { type Clock, heapBytes, type Logger, SteppeError } from "@steppe/model";
import type { State } from "@steppe/state";
import { growthOf } from "./heap-growth.ts";
import type { Writer } from "./write.ts";

export interface Heap {
  readonly limitBytes: number;
  /** What an operator must raise for a higher limit, if not Node's option. */
  readonly limitedBy?: string | undefined;
  /** The heap usage after the last full garbage collection. */
  readonly bytes: number;
  /** The heap usage now, including garbage. */
  usedBytes(): number;
  /** Runs a full garbage collection. */
  collect(): void;
}

const STATE_SHARE = 0.75;
const WORK_SHARE = 0.85;
/** `check` collects garbage above this share. The gap to `WORK_SHARE` is the least progress between two collections. */
const COLLECT_SHARE = 0.9;
/** A forced collection blocks the server for about a second for each 2 GB. */
const COLLECT_EVERY_MS = 10_000;
/** While the heap, with its garbage, is above `STATE_SHARE`, writes may add this share between two collections. */
const UNMEASURED_SHARE = 0.02;
/** After a collection that found no room, `check` forces none for this many times its duration. */
const REST_FACTOR = 4;
/** Smaller messages are not checked. */
const LARGE_MESSAGE_BYTES = 256 * 1024;
/** About how much larger a message of many small fields is on the heap. */
const DECODED_FACTOR = 10;

const FREE = "purge jobs, run `steppe system gc`";
const PAGE = "Ask for less with `per_page` or `filter`, try again later";
const RESUME = "List the objects again and stream from the list's index";

/** For each kind of work: how its refusal is counted, what was refused, and what to do. */
const WORK = {
  list: ["read", "build this list", PAGE],
  response: ["read", "hold this response", PAGE],
  events: ["read", "build the events of a large log entry", RESUME],
  replay: ["read", "replay events from the log, which needs a second copy of the state", RESUME],
  plan: ["read", "plan or compare this job", `Try again later, ${FREE}`],
  replica: ["read", "hold this read replica", "List fewer regions in `federation.follow`"],
  request: ["write", "parse this request", `Try again later, ${FREE}`],
  restore: ["write", "load the snapshot beside the current state", `Nothing was restored. First ${FREE}`],
} as const;

export type HeapWork = keyof typeof WORK;

/** Refused for lack of memory. Nothing was done, and the same request may succeed later. */
export class HeapRefusal extends SteppeError {}

/** Refuses requests that need memory while the heap is nearly full. A process has one guard. */
export class HeapGuard {
  readonly limitBytes: number;
  /** Writes that add to the state are refused above this much live heap. */
  readonly thresholdBytes: number;
  /** The requests refused since the process started. */
  readonly refusals: Record<"write" | "read", number> = { write: 0, read: 0 };
  readonly #heap: Heap;
  readonly #clock: Clock;
  readonly #logger: Logger;
  #collectedMs = Number.NEGATIVE_INFINITY;
  #restsUntilMs = Number.NEGATIVE_INFINITY;
  #warnedMs = Number.NEGATIVE_INFINITY;
  #unmeasuredBytes = 0;
  #isLogged = false;

  constructor(heap: Heap, clock: Clock, logger: Logger) {
    this.limitBytes = heap.limitBytes;
    this.thresholdBytes = STATE_SHARE * heap.limitBytes;
    this.#heap = heap;
    this.#clock = clock;
    this.#logger = logger;
  }

  /** The heap usage after the last full garbage collection. */
  get liveBytes(): number {
    return this.#heap.bytes;
  }

  /** Refuses the writes that add to the state while the heap is nearly full. Writes that free memory pass. */
  over(writer: Writer, state: State): Writer {
    return {
      ...writer,
      write: async (options, call, kind) => {
        const growth = growthOf(kind, state);
        const first = options?.RequestID ? state.outcomeOf(options.RequestID) : undefined;
        // A repeat changes nothing, and its refusal would deny a write that has taken effect.
        const isRepeat = first !== undefined && first.Refusal === undefined;
        if (growth !== "none" && !isRepeat) this.#admit(kind.value, growth === "adds" ? STATE_SHARE : WORK_SHARE);
        return await writer.write(options, call, kind);
      },
    };
  }

  /** Throws unless the heap has room for the next step of `work`, and `bytes` more. Takes a microsecond. */
  check(work: HeapWork, bytes = 0): void {
    const refusal = this.refusal(work, bytes);
    if (refusal !== undefined) throw refusal;
  }

  /** Like `check`, but returns the error, for callers that must not throw. */
  refusal(work: HeapWork, bytes: number): SteppeError | undefined {
    if (this.#heap.usedBytes() + bytes <= COLLECT_SHARE * this.limitBytes) return undefined;
    const beganMs = this.#clock.monotonicMs();
    if (beganMs >= this.#restsUntilMs) {
      this.#heap.collect();
      // This measurement includes the work's own memory, so a write must not be refused by it.
      this.#collectedMs = Number.NEGATIVE_INFINITY;
      if (this.liveBytes + bytes <= WORK_SHARE * this.limitBytes) return undefined;
      const endedMs = this.#clock.monotonicMs();
      this.#restsUntilMs = endedMs + REST_FACTOR * (endedMs - beganMs);
    }
    return this.#refused(work);
  }

  /** Much has become garbage, so the next check must not go by the last collection. */
  freed(): void {
    this.#restsUntilMs = Number.NEGATIVE_INFINITY;
  }

  /** Like `check`, before a message of `length` bytes is decoded. */
  checkMessage(work: HeapWork, length: number): void {
    if (length > LARGE_MESSAGE_BYTES) this.check(work, DECODED_FACTOR * length);
  }

  /** Refuses work that will double the heap before it starts, so that a client which retries costs nothing. */
  checkCopy(work: HeapWork): void {
    if (this.#isAbove((WORK_SHARE * this.limitBytes) / 2)) throw this.#refused(work);
  }

  /** Passes on the chunks of an encoded state, with a check before each is decoded. */
  async *checked(work: HeapWork, chunks: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
    for await (const chunk of chunks) {
      for (let from = 0; from < chunk.length; from += LARGE_MESSAGE_BYTES) {
        this.check(work);
        yield chunk.subarray(from, from + LARGE_MESSAGE_BYTES);
      }
    }
  }

  #admit(command: unknown, share: number): void {
    if (this.#isAbove(share * this.limitBytes)) this.#refuseWrite();
    // V8's own next collection may come only when the state is far above the threshold.
    const isUnsure = this.#heap.usedBytes() > this.thresholdBytes;
    this.#unmeasuredBytes = isUnsure ? this.#unmeasuredBytes + heapBytes(command) : 0;
    if (this.#unmeasuredBytes <= UNMEASURED_SHARE * this.limitBytes) return;
    this.#unmeasuredBytes = 0;
    this.#heap.collect();
  }

  #isAbove(bytes: number): boolean {
    if (this.liveBytes > bytes && this.#clock.monotonicMs() - this.#collectedMs >= COLLECT_EVERY_MS) {
      // `liveBytes` may predate a purge, because V8 collects only when more memory is allocated.
      this.#heap.collect();
      this.#collectedMs = this.#clock.monotonicMs();
      this.#isLogged = false;
    }
    return this.liveBytes > bytes;
  }

  #refuseWrite(): never {
    const problem = `the server is nearly out of memory: ${this.#usage()}. Purge jobs, run \`steppe system gc\`, or ${this.#raise()}`;
    if (!this.#isLogged) this.#logger.error({}, `refusing writes that add to the state, because ${problem}`);
    this.#isLogged = true;
    this.refusals.write += 1;
    throw new HeapRefusal("refused", problem);
  }

  #refused(work: HeapWork): SteppeError {
    const [kind, what, advice] = WORK[work];
    const problem = `the server has too little memory to ${what}: ${this.#usage()}. ${advice}, or ${this.#raise()}`;
    const nowMs = this.#clock.monotonicMs();
    if (nowMs - this.#warnedMs >= COLLECT_EVERY_MS) {
      this.#warnedMs = nowMs;
      this.#logger.warn({}, `refusing a request, because ${problem}`);
    }
    this.refusals[kind] += 1;
    // Like an expired index, after which consumers start afresh. They would retry any other error for ever.
    return new HeapRefusal(work === "replay" ? "invalid" : "refused", problem);
  }

  #raise(): string {
    return `raise ${this.#heap.limitedBy ?? "the limit with NODE_OPTIONS=--max-old-space-size=<MB>"}`;
  }

  #usage(): string {
    return `${mebibytes(this.liveBytes)} of its heap of ${mebibytes(this.limitBytes)} are in use`;
  }
}

function mebibytes(bytes: number): string {
  return `${Math.round(bytes / 2 ** 20)} MiB`;
}
