/**
 * Connectivity and latency between named places: machines, and each region's NATS cluster ("eu-nats").
 *
 * A message over a cut link is either lost, or buffered and retransmitted when the link heals, as in TCP. Late messages
 * are as much a fault as lost messages.
 */
import type { Kernel } from "../kernel/kernel.ts";
import type { SeededRandom } from "../kernel/random.ts";

export interface Weather {
  /** The minimum and maximum one-way latency within a region. */
  readonly delayMs: readonly [number, number];
  /** The minimum and maximum one-way latency between regions. */
  readonly farMs: readonly [number, number];
}

export const FAIR: Weather = { delayMs: [0.1, 1.5], farMs: [20, 60] };

/** A temporary fault that drops or delays messages. */
export interface Disturbance {
  readonly loss: number;
  /** The probability that a message is delayed, by up to `lateMs`. */
  readonly late: number;
  readonly lateMs: number;
}

type Way = (from: string, to: string) => boolean;

export class Network {
  readonly #kernel: Kernel;
  readonly #random: SeededRandom;
  readonly #weather: Weather;
  readonly #regionOf: (place: string) => string;
  readonly #cuts: Set<Way> = new Set();
  readonly #disturbances: Set<Disturbance> = new Set();
  readonly #kept: { readonly from: string; readonly to: string; readonly send: () => void }[] = [];

  constructor(kernel: Kernel, random: SeededRandom, regionOf: (place: string) => string, weather: Weather = FAIR) {
    this.#kernel = kernel;
    this.#random = random;
    this.#regionOf = regionOf;
    this.#weather = weather;
  }

  /** Cuts every link for which `way` returns true, until the returned function is called. */
  cut(way: Way): () => void {
    this.#cuts.add(way);
    return () => {
      this.#cuts.delete(way);
      this.#sendKept();
    };
  }

  disturb(disturbance: Disturbance): () => void {
    this.#disturbances.add(disturbance);
    return () => this.#disturbances.delete(disturbance);
  }

  isOpen(from: string, to: string): boolean {
    if (from === to) return true;
    for (const cut of this.#cuts) if (cut(from, to)) return false;
    return true;
  }

  /**
   * Calls `arrive` with the arrival time, unless the message is lost. `kept` is the probability that a message over a
   * cut link is retransmitted later: 1 for a reliable connection. `mayBeLost` lets a `Disturbance` drop the message.
   */
  send(from: string, to: string, kind: { kept: number; mayBeLost: boolean }, arrive: (atMs: number) => void): void {
    if (!this.isOpen(from, to)) {
      if (this.#random.chance(kind.kept)) {
        this.#kept.push({ from, to, send: () => this.send(from, to, kind, arrive) });
      }
      return;
    }
    let delayMs = this.#delay(from, to);
    for (const { loss, late, lateMs } of this.#disturbances) {
      if (kind.mayBeLost && this.#random.chance(loss)) return;
      if (this.#random.chance(late)) delayMs += this.#random.between(0, lateMs);
    }
    arrive(this.#kernel.nowMs + delayMs);
  }

  #delay(from: string, to: string): number {
    if (from === to) return 0.05;
    const near = this.#regionOf(from) === this.#regionOf(to);
    const [least, most] = near ? this.#weather.delayMs : this.#weather.farMs;
    return this.#random.between(least, most);
  }

  #sendKept(): void {
    for (const { send } of this.#kept.splice(0)) send();
  }
}
