// The measured round trip to one server, which every timeout towards that server follows.
//
// 1. Timeouts are chosen for a good link. On a longer one, each grows by the same `slackMs`.
// 2. The slack follows the latest sample alone. No sample is shorter than the link, so one shows that the link has
//    turned poor, and one that the server's last pause is over.
// 3. The slack ends when it has been waited out in vain. A server that is gone then fails calls as fast as on a good link.
//
// A smoothed estimate, as in TCP, would remember a server's pause for many seconds, and delay the detection of a dead
// one. The cost of rule 2 is that a server that hangs right after a slow ping is noticed late, and that a good link
// that jumps to 800 ms can look dead for a few seconds. Leases use none of this.
import type { Clock } from "@steppe/model";

/** The fixed timeouts are ample for round trips up to this, with lost packets. */
const GOOD_MS = 100;
/**
 * TCP delivers in order, and doubles its wait each time that it loses the same packet. With 5% loss each way, one
 * exchange in 100 takes four round trips, and one in 1,000 takes five.
 */
const SLACK_ROUND_TRIPS = 10;
/** Bounds how long a region that is gone can hold up a request. */
export const SLACK_MAX_MS = 10_000;
/** Without slack, pings detect a hung server within this time. */
const DETECTED_MS = 3_000;
const SAMPLES = 10;

export interface RoundTrip {
  /** The link's own round trip: the shortest recent sample, as load and loss only add time. Undefined without one. */
  readonly shortestMs: number | undefined;
  /** What to add to a timeout. */
  readonly slackMs: number;
}

export class RoundTripEstimator implements RoundTrip {
  readonly #clock: Pick<Clock, "monotonicMs">;
  #samples: readonly number[] = [];
  #slackMs = 0;
  #heardMs = 0;

  constructor(clock: Pick<Clock, "monotonicMs">) {
    this.#clock = clock;
  }

  get shortestMs(): number | undefined {
    return this.#samples.length === 0 ? undefined : Math.min(...this.#samples);
  }

  get slackMs(): number {
    if (this.#slackMs > 0 && this.#clock.monotonicMs() - this.#heardMs > DETECTED_MS + this.#slackMs) this.#slackMs = 0;
    return this.#slackMs;
  }

  /** A ping was answered after `ms`. */
  pinged(ms: number): void {
    this.#samples = [...this.#samples, ms].slice(-SAMPLES);
    this.#slackMs = slackFor(ms);
    this.heard();
  }

  /** A handshake took `ms`. A quick one says nothing, because a proxy nearby may have answered it. */
  shookHands(ms: number): void {
    if (ms <= GOOD_MS) return;
    this.#slackMs = slackFor(ms);
    this.heard();
  }

  /** The server has shown that it is alive, so the slack lasts. */
  heard(): void {
    this.#heardMs = this.#clock.monotonicMs();
  }
}

function slackFor(roundTripMs: number): number {
  return Math.min(SLACK_MAX_MS, SLACK_ROUND_TRIPS * Math.max(0, roundTripMs - GOOD_MS));
}
