// Which regions are lost, from this region's own records and the reports of the others. Pure.

import { MILLISECOND } from "@steppe/model";
import type { RegionRecord } from "@steppe/proto";
import type { Peer } from "./peers.ts";

/**
 * When a partition heals, its links come back one by one, and each region still has old votes against the others. So a
 * region that was unreachable itself is believed only for as long as it has been back, up to this time.
 */
const SETTLE_MS = 5_000;

/** What one region knows of all. */
export interface Outlook {
  readonly region: string;
  /** Unix nanoseconds. */
  readonly now: number;
  /** From this region's log. */
  readonly records: ReadonlyMap<string, RegionRecord>;
  /** All other known regions. */
  readonly peers: ReadonlyMap<string, Peer>;
  /** How many regions are a majority of the known ones. */
  readonly majority: number;
}

/** A region that hears too few others may be the one that is cut off. Only an operator can tell it otherwise. */
export function mayDecide(outlook: Outlook): boolean {
  const heard = [...outlook.peers.values()].filter(({ report }) => report !== undefined).length;
  return heard + 1 >= outlook.majority || [...outlook.peers.keys()].some((name) => isFailed(outlook, name));
}

/** Whether an operator declared the region lost, here or in a region that is heard. */
export function isFailed({ records, peers }: Outlook, region: string): boolean {
  if (records.get(region)?.Failed) return true;
  return [...peers.values()].some(({ report }) => report?.Regions.some((it) => it.Region === region && it.Failed));
}

/** For how long a majority has not reached the region; undefined if there is no such majority. */
export function unreachableForMs({ now, records, peers, majority }: Outlook, region: string): number | undefined {
  const own = records.get(region);
  const votes = own?.Unreachable ? [(now - own.Since) / MILLISECOND] : [];
  for (const [voter, { report }] of peers) {
    const vote = report?.Regions.find((it) => it.Region === region && it.Unreachable);
    const contact = records.get(voter);
    if (report === undefined || vote === undefined || contact?.Unreachable) continue;
    const backForMs = (now - (contact?.Since ?? 0)) / MILLISECOND;
    votes.push(Math.min((report.Now - vote.Since) / MILLISECOND, backForMs < SETTLE_MS ? backForMs : Infinity));
  }
  return votes.sort((a, b) => b - a)[majority - 1];
}

export function majorityOf(regions: number): number {
  return Math.floor(regions / 2) + 1;
}
