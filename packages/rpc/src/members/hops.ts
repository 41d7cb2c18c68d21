// The order in which routes to another region are tried. Pure.
//
// 1. A relay is a server of a third region that offers, by gossip, to relay to the regions to which it is connected.
// 2. Only an open connection counts as a working link. Member gossip dials every server repeatedly, and pings close a
//    silent connection within 3 s. So no request has to wait for a bad link, and no request is needed to discover that
//    a link has healed.
// 3. If no relay is connected, the target region's servers are tried in the order given.
// 4. The nearest region's relays are preferred. A blocking query that moves to a relay waits only for its remaining
//    time, and an open stream stays on its relay after the direct link has healed.
import type { RegionServer } from "./directory.ts";

/** A server to call. It is a relay if `region` differs from the request's target region. */
export interface Hop extends RegionServer {
  readonly region: string;
}

export interface Links {
  isConnected(hop: Hop): boolean;
  /** The servers that offer to relay to the target region, in order of preference. */
  relays(): readonly Hop[];
}

/**
 * Yields the target region's connected servers, then the connected relays (servers of third regions), then the servers
 * that have to be dialled. Lazy, because an attempt that fails takes seconds, during which other connections may close.
 * `servers` may grow meanwhile.
 */
export function* hopsOf(servers: readonly Hop[], { isConnected, relays }: Links): Generator<Hop, void> {
  const unconnected: Hop[] = [];
  for (const server of servers) {
    if (isConnected(server) || !relays().some(isConnected)) yield server;
    else unconnected.push(server);
  }
  for (const relay of relays()) if (isConnected(relay)) yield relay;
  yield* unconnected;
}

/** The member tag `relay`: the regions to which a server offers to relay. */
export function formatRelayTag(regions: readonly string[]): string {
  return regions.map(encodeURIComponent).join(" ");
}

export function offersRelay(tag: string | undefined, region: string): boolean {
  return tag?.split(" ").includes(encodeURIComponent(region)) ?? false;
}
