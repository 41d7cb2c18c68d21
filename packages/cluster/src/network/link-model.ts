// Computes each packet's delay or loss from the fault rules and the permanent latencies between regions. Pure: the
// caller supplies time and randomness.
import { concerns, type PacketQuality, type Rule } from "../links/rules.ts";
import { type Latency, parseLatency } from "./latency.ts";

/** One direction between two machines. An end has no ID if it is outside every region. */
export interface Link {
  readonly from: string | undefined;
  readonly to: string | undefined;
  /**
   * Whether the link carries connections between Steppe's processes, rather than tasks. The faults `cut` and `slow`
   * apply only to such links.
   */
  readonly isControl: boolean;
}

export interface Conditions {
  readonly rules: readonly Rule[];
  /** The permanent latencies between regions, such as `40ms` or `us:eu=40ms`. */
  readonly latency: string | undefined;
}

type Quality = Pick<PacketQuality, "latencyMs" | "loss" | "rate"> & Partial<PacketQuality>;

/** Like a router, a bandwidth limit buffers this much sending time plus one full packet, and drops the excess. */
const BACKLOG_MAX_MS = 200;
const PACKET_BYTES_MAX = 1500;
/**
 * The minimum buffer for task traffic: `bytes`, capped at `maxMs` of sending time. TCP with BBR congestion control
 * keeps four to six packets in flight on a slow link. With a smaller buffer, TCP also loses its retransmissions, and
 * idles until a timeout. The half packet leaves room for small packets behind a burst of full ones.
 */
const TASK_BACKLOG = { bytes: 5.5 * PACKET_BYTES_MAX, maxMs: 1000 };

export class LinkModel {
  readonly #rules: readonly Rule[];
  /**
   * The rules for links whose sender's ID sorts after the receiver's; `#rules` serves the opposite direction. A rule
   * with `from === to` covers both directions, so it is cloned here to give each direction its own bandwidth limit.
   */
  readonly #reversed: readonly Rule[];
  readonly #standing: Latency;
  readonly #random: () => number;
  readonly #qualities = new Map<string, readonly Quality[] | "cut">();
  /**
   * The time at which each bandwidth limit's queue becomes empty. Steppe's own connections and tasks have separate
   * queues, since even idle regions exchange a few kB per second.
   */
  readonly #idleAtMs = { control: new Map<Quality, number>(), tasks: new Map<Quality, number>() };

  constructor({ rules, latency = "0" }: Conditions, random: () => number = Math.random) {
    // Clone each rule, because bandwidth is tracked per `quality` object, which the rules for the two directions of a
    // fault may share.
    this.#rules = rules.map((rule) => structuredClone(rule));
    this.#reversed = this.#rules.map((rule) => (rule.from === rule.to ? structuredClone(rule) : rule));
    this.#standing = parseLatency(latency);
    this.#random = random;
  }

  isImpaired(link: Link): boolean {
    const qualities = this.#qualitiesOf(link);
    return qualities === "cut" || qualities.length > 0;
  }

  /** Whether it matters into how many packets the data is divided. */
  countsPackets(link: Link): boolean {
    const qualities = this.#qualitiesOf(link);
    return qualities !== "cut" && qualities.some(({ rate, loss }) => Number.isFinite(rate) || loss > 0);
  }

  /** A packet's maximum delay, ignoring bandwidth limits. Undefined if the link is cut. */
  latencyMaxMs(link: Link): number | undefined {
    const qualities = this.#qualitiesOf(link);
    return qualities === "cut" ? undefined : qualities.reduce((sum, it) => sum + it.latencyMs + (it.jitterMs ?? 0), 0);
  }

  /** The arrival time of a packet that is sent now. Undefined if the packet is dropped. */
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

  /**
   * A cut overrides all other rules. Otherwise the permanent latency between the regions, every `degrade` fault and the
   * last `slow` fault add up.
   */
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
