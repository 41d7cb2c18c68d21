// A region's time stays near the true time, whatever one wall clock says.
import { MILLISECOND } from "@steppe/model";
import { Entry } from "@steppe/proto";
import { logSupports, type State } from "@steppe/state";
import type { Kernel } from "../kernel/kernel.ts";
import { START_NS } from "../kernel/life.ts";

/** Beyond the skews and small jumps that all clocks of a run may share, and far below the error of a wrong clock. */
const ERROR_MAX_MS = 600_000;

export class TimeJudge {
  readonly #kernel: Kernel;
  readonly #fail: (text: string) => void;
  /** The index of the first entry that asked for a step. Before it, the region has no time but its wall clocks. */
  #firstStep = Number.POSITIVE_INFINITY;
  #isExcused = false;

  constructor(kernel: Kernel, fail: (text: string) => void) {
    this.#kernel = kernel;
    this.#fail = fail;
  }

  /** Undefined if the time is right. */
  errorOf({ time }: State): string | undefined {
    const errorMs = (time - START_NS) / MILLISECOND - this.#kernel.nowMs;
    return Math.abs(errorMs) > ERROR_MAX_MS ? `the region's time is off by ${Math.round(errorMs)} ms` : undefined;
  }

  /** `state` has just applied the entry. */
  applied(state: State, payload: Uint8Array): void {
    // A log that lost its records may have lost that entry.
    if (state.index <= this.#firstStep) this.#firstStep = Number.POSITIVE_INFINITY;
    const error = this.errorOf(state);
    if (error === undefined && Number.isFinite(this.#firstStep)) return;
    const steps = Entry.decode(payload).Commands.flatMap(({ Kind }) => (Kind?.$case === "StepTime" ? Kind.value : []));
    const hasTime = logSupports(state.logVersion, "regionTime") && Number.isFinite(this.#firstStep);
    if (steps.length > 0) this.#firstStep = Math.min(this.#firstStep, state.index);
    if (error === undefined) return;
    // Exempt: a server that starts alone cannot tell a fast clock from downtime. The time must still recover.
    this.#isExcused ||= !hasTime || steps.some(({ DownUntil }) => DownUntil > 0);
    if (!this.#isExcused) this.#fail(`after entry ${state.index}, ${error}`);
  }
}
