// Parses the permanent latencies between regions, in the syntax that flags, scenario files and the library share.
import { didYouMean } from "@steppe/model/did-you-mean";
import { VALUE_TYPES } from "../faults/parameters.ts";

/** The one-way latency from one region to another, in milliseconds. */
export type Latency = (from: string, to: string) => number;

/**
 * Parses `40ms`, `us:eu=40ms,us:ap=80ms`, or a mix in which a value without regions applies to all other pairs. With
 * `regions`, it also throws for an unknown name.
 */
export function parseLatency(text: string, regions?: readonly string[]): Latency {
  const byPair = new Map<string, number>();
  for (const item of String(text).split(",")) {
    const [, one, other, value = ""] = /^\s*(?:([^:=]+):([^:=]+)=)?(.*?)\s*$/s.exec(item) ?? [];
    const ms = VALUE_TYPES.latency.parse(value);
    if (!VALUE_TYPES.latency.accepts(ms)) {
      throw new Error(
        `latency must be a list such as 40ms or us:eu=40ms,us:ap=80ms, each at most 1m, got ${JSON.stringify(item)}`,
      );
    }
    const pair = one === undefined || other === undefined ? [] : [one, other];
    const unknown = pair.find((name) => regions?.includes(name) === false);
    if (unknown !== undefined)
      throw new Error(
        `latency names the unknown region ${unknown}: expected one of ${regions?.join(", ")}${didYouMean(unknown, regions ?? [])}`,
      );
    if (one !== undefined && one === other)
      throw new Error(`latency applies between two regions, got ${JSON.stringify(item)}`);
    if (byPair.has(keyOf(pair))) throw new Error(`latency is given twice for ${pair.join(":") || "all pairs"}`);
    byPair.set(keyOf(pair), ms as number);
  }
  return (from, to) => (from === to ? 0 : (byPair.get(keyOf([from, to])) ?? byPair.get("") ?? 0));
}

function keyOf(pair: readonly string[]): string {
  return pair.toSorted().join(":");
}
