import type { Clock } from "@steppe/model";
import { LogGapError } from "../log.ts";
import type { StreamState } from "./jetstream-api.ts";

export interface GapContext {
  readonly clock: Clock;
  readonly stream: string;
  readonly created: string;
  readonly base: number;
}

/**
 * How long records must appear to be missing before they count as lost. A newly elected stream leader may respond
 * before it has applied all committed records.
 */
const LOSS_GRACE_MS = 5000;

/** Distinguishes lost records from transient gaps. Each method throws `LogGapError` once a loss is confirmed. */
export class GapDetector {
  readonly #context: GapContext;
  #suspectedSince: number | undefined;
  #hole: number | undefined;
  #holeSeen = 0;

  constructor(context: GapContext) {
    this.#context = context;
  }

  /** Whether the stream can be read from index `next`. On false, the caller should retry shortly. */
  seemsWhole(state: Pick<StreamState, "created" | "sealed" | "firstSeq" | "lastSeq">, next: number): boolean {
    const { base, created, stream } = this.#context;
    if (state.created !== created) throw new LogGapError(`stream ${stream} was deleted and recreated`);
    if (state.sealed) throw new LogGapError("the region has switched to a different log");
    const [first, last] = [base + state.firstSeq, base + state.lastSeq];
    if (first > next) throw new LogGapError(`log entry ${next} was compacted; the oldest remaining entry is ${first}`);
    if (last + 1 >= next) {
      this.#suspectedSince = undefined;
      return true;
    }
    this.#suspectLoss(`the log ends at ${last}, before ${next - 1}: its newest entries were lost`);
    return false;
  }

  vanished(): void {
    this.#suspectLoss(`stream ${this.#context.stream} no longer exists`);
  }

  /** Notes that a consumer delivered index `to` instead of `next`. The third skip at one index confirms a gap. */
  skipped(next: number, to: number | undefined): void {
    if (to === undefined) return;
    this.#holeSeen = this.#hole === next ? this.#holeSeen + 1 : 1;
    this.#hole = next;
    if (this.#holeSeen >= 3) throw new LogGapError(`entries ${next} to ${to - 1} are missing from the log`);
  }

  #suspectLoss(what: string): void {
    const now = this.#context.clock.monotonicMs();
    this.#suspectedSince ??= now;
    if (now - this.#suspectedSince >= LOSS_GRACE_MS) throw new LogGapError(what);
  }
}
