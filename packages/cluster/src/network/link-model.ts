// What the rules and the standing latencies do to each packet. Pure: the caller supplies time and randomness.
import { concerns, type PacketQuality, type Rule } from "../links/rules.ts";
import { type Latency, parseLatency } from "./latency.ts";

/** One direction between two machines. An end has no ID if it is outside every region. */
export interface Link {
  readonly from: string | undefined;
  readonly to: string | undefined;
  /** For one of Steppe's own connections, to which `cut` and `slow` apply too. */
  readonly isControl: boolean;
}

export interface Conditions {
  readonly rules: readonly Rule[];
  /** As in `ClusterOptions`. */
  readonly latency: string | undefined;
}

type Quality = Pick<PacketQuality, "latencyMs" | "loss" | "rate"> & Partial<PacketQuality>;

/** Like a router, a bandwidth limit drops what does not fit its buffer, which holds this much traffic and one full packet. */
const BACKLOG_MAX_MS = 200;
const PACKET_BYTES_MAX = 1500;
/**
 * BBR keeps four to six packets in flight on a slow link. In a smaller buffer it loses its retransmissions too, and leaves the link
 * idle until a timeout. So the buffer for tasks holds this much, if that takes no longer than a second to send.
 * The half packet leaves room for small packets behind a burst of full ones.
 */
const TASK_BACKLOG = { bytes: 5.5 * PACKET_BYTES_MAX, maxMs: 1000 };

export class LinkModel {
  readonly #rules: readonly Rule[];
  /** For a rule with the same region at both ends, which covers both directions: the copy for one of them. */
  readonly #reversed: readonly Rule[];
  readonly #standing: Latency;
  readonly #random: () => number;
  readonly #qualities = new Map<string, readonly Quality[] | "cut">();
  /**
   * When each bandwidth limit has sent all that it accepted. Steppe's own connections are limited apart from the tasks,
   * since even idle regions exchange some kB a second.
   */
  readonly #idleAtMs = { control: new Map<Quality, number>(), tasks: new Map<Quality, number>() };

  constructor({ rules, latency = "0" }: Conditions, random: () => number = Math.random) {
    // A copy for each rule, so that the two directions of a fault do not share a bandwidth limit.
    this.#rules = rules.map((rule) => structuredClone(rule));
    this.#reversed = this.#rules.map((rule) => (rule.from === rule.to ? structuredClone(rule) : rule));
    this.#standing = parseLatency(latency);
    this.#random = random;
  }

  isImpaired(link: Link): boolean {
    const qualities = this.#qualitiesOf(link);
    return qualities === "cut" || qualities.length > 0;
  }

  hasRateLimit(link: Link): boolean {
    const qualities = this.#qualitiesOf(link);
    return qualities !== "cut" && qualities.some(({ rate }) => Number.isFinite(rate));
  }

  /** The longest that a packet travels, apart from bandwidth limits. Undefined if the link is cut. */
  latencyMaxMs(link: Link): number | undefined {
    const qualities = this.#qualitiesOf(link);
    return qualities === "cut" ? undefined : qualities.reduce((sum, it) => sum + it.latencyMs + (it.jitterMs ?? 0), 0);
  }

  /** When a packet that is sent now arrives. Undefined if it is dropped. */
  arrivalMs(link: Link, bytes: number, nowMs: number): number | undefined {
    const qualities = this.#qualitiesOf(link);
    if (qualities === "cut") return undefined;
    const idleAtMs = link.isControl ? this.#idleAtMs.control : this.#idleAtMs.tasks;
    let sentMs = nowMs;
    let delayMs = 0;
    for (const quality of qualities) {
      const { latencyMs, jitterMs = 0, loss, rate } = quality;
      if (this.#random() < loss) return undefined;
      delayMs += latencyMs + jitterMs * (2 * this.#random() - 1);
      if (!Number.isFinite(rate)) continue;
      const startMs = Math.max(sentMs, idleAtMs.get(quality) ?? 0);
      const spareMs = (1000 * Math.max(0, PACKET_BYTES_MAX - bytes)) / rate;
      if (startMs - sentMs > backlogMaxMs(link, rate) + spareMs) return undefined;
      sentMs = startMs + (1000 * bytes) / rate;
      idleAtMs.set(quality, sentMs);
    }
    return sentMs + Math.max(0, delayMs);
  }

  #qualitiesOf(link: Link): readonly Quality[] | "cut" {
    const key = keyOf(link);
    const qualities = this.#qualities.get(key) ?? this.#combine(link);
    this.#qualities.set(key, qualities);
    return qualities;
  }

  /** Any cut wins. The standing latency, every `degrade` and the last `slow` add up. */
  #combine({ from, to, isControl }: Link): readonly Quality[] | "cut" {
    if (from === undefined || to === undefined || from === to) return [];
    const all = from < to ? this.#rules : this.#reversed;
    const rules = all.filter((rule) => (rule.reachesTasks || isControl) && concerns(rule, from, to));
    if (rules.some(({ quality }) => quality === "cut")) return "cut";
    const slow = rules.findLast(({ reachesTasks }) => !reachesTasks);
    const applied = rules.filter((rule) => rule.reachesTasks || rule === slow).map(({ quality }) => quality as Quality);
    const latencyMs = this.#standing(regionOf(from), regionOf(to));
    return latencyMs > 0 ? [...applied, { latencyMs, loss: 0, rate: Number.POSITIVE_INFINITY }] : applied;
  }
}

export function keyOf({ from, to, isControl }: Link): string {
  return `${from}\n${to}\n${isControl}`;
}

function backlogMaxMs({ isControl }: Link, rate: number): number {
  if (isControl) return BACKLOG_MAX_MS;
  return Math.max(BACKLOG_MAX_MS, Math.min(TASK_BACKLOG.maxMs, (1000 * TASK_BACKLOG.bytes) / rate));
}

function regionOf(id: string): string {
  return id.slice(0, id.indexOf("/"));
}
