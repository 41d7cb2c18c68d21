import { formatDuration, type Logger, SECOND } from "@steppe/model";

/** A wall clock that differs from its region's time by more is reported. */
export const SKEW_MAX_MS = 2000;

/** `skewMs` is positive for a clock that is ahead. Undefined if the clock is right. */
export function describeSkew(machine: string, skewMs: number): string | undefined {
  if (Math.abs(skewMs) <= SKEW_MAX_MS) return undefined;
  const amount = formatDuration(Math.round(Math.abs(skewMs) / 1000) * SECOND);
  return `the clock of ${machine} is ${amount} ${skewMs > 0 ? "ahead of" : "behind"} the region's time`;
}

/** Logs one line when this machine's wall clock goes wrong, and one when it is right again. */
export class SkewWatch {
  /** The wall clock minus the region's time, as last observed. */
  skewMs = 0;
  readonly #machine: string;
  readonly #logger: Logger;

  /** `machine` is a phrase such as "server one.eu". */
  constructor(machine: string, logger: Logger) {
    this.#machine = machine;
    this.#logger = logger;
  }

  get warning(): string | undefined {
    return describeSkew(this.#machine, this.skewMs);
  }

  observe(skewMs: number): void {
    const before = this.warning;
    this.skewMs = skewMs;
    const { warning } = this;
    if (before === undefined && warning !== undefined) this.#logger.warn({ skewMs: Math.round(skewMs) }, warning);
    if (before !== undefined && warning === undefined) this.#logger.info({}, "the clock agrees with the region's time");
  }
}
